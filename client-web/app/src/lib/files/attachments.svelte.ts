/** The files that the user has chosen for the message in each writing field, and what the rooms allow. */
import { Refusal, type Body, type Id, type Seq, type UploadLimits } from "@rookery/sdk";
import { SvelteMap } from "svelte/reactivity";
import { account } from "../storage/account.js";
import { chat } from "../chat.svelte.js";
import { deleteDraftFile, keepDraftFile, readDraftFiles, type DraftFile } from "../../drafts/files.js";
import { whyNoEncryptedFiles } from "./filereasons.js";
import { limitName, problemOf } from "./files.js";
import { withoutLocation, type Cleaned } from "./location.js";
import { language, t } from "../settings/language.svelte.js";
import { previews } from "./previews.svelte.js";
import { steadyNow } from "../time/steady.js";
import { browser } from "../storage/storage.js";

export interface Attachment extends Cleaned {
  id: string;
}

type Described = Pick<File, "name" | "type" | "size">;

/** Remembers a server that takes no files, so that the button is not shown for a moment each time. */
const WITHOUT = "without_files";
/** Tells other tabs of the last change of the files. */
const CHANGE = "attachments";
type Change = { added: string } | { place: string; removed: string[] };
/** What is left of the space changes with every file. */
const LIMITS_MS = 60_000;
/** Longest wait for the limits. Without an answer, the server decides about the file when it is there. */
const PATIENCE_MS = 2_000;

class Attachments {
  /** Whether the server takes files at all. */
  areAllowed = $state(browser.text(WITHOUT) === null);
  readonly #chosen = new SvelteMap<string, readonly Attachment[]>();
  readonly #limits = new Map<Id, { at: number; isEncrypted: boolean; limits: UploadLimits }>();
  #isKnown = false;
  /** One choice after the other, so that the limits count the files that are still being cleaned. */
  #adding: Promise<unknown> = Promise.resolve();

  /** The places that have files. */
  get places(): string[] {
    return [...this.#chosen.keys()].filter((place) => this.of(place).length > 0);
  }

  of(place: string): readonly Attachment[] {
    return this.#chosen.get(place) ?? [];
  }

  /** Brings back what was chosen before a reload, and follows what other tabs choose. */
  async begin(): Promise<void> {
    account.onchange((name, value) => {
      const change = name === CHANGE ? (value as Change | null) : null;
      if (change && "added" in change) void this.#restore();
      else if (change)
        this.#chosen.set(
          change.place,
          this.of(change.place).filter(({ id }) => !change.removed.includes(id)),
        );
    });
    await this.#restore();
  }

  async #restore(): Promise<void> {
    const isNew = ({ id, place }: DraftFile) => !this.of(place).some((one) => one.id === id);
    for (const one of await readDraftFiles(chat.me!.id, isNew)) {
      const cleaned = await withoutLocation(one.file);
      if (isNew(one)) this.#put(one.place, { id: one.id, ...cleaned });
    }
  }

  /** Learns once whether the server takes files. */
  async learn(room: Id): Promise<void> {
    if (this.#isKnown) return;
    this.#isKnown = true;
    await this.#limitsOf(room).catch(() => void (this.#isKnown = false));
  }

  /** Adds files to the message of a writing field. Returns what to say about those that can't be sent. */
  add(room: Id, place: string, files: readonly File[]): Promise<string[]> {
    const added = this.#adding.then(() => this.#add(room, place, files));
    this.#adding = added.catch(() => {});
    return added;
  }

  async #add(room: Id, place: string, files: readonly File[]): Promise<string[]> {
    const { allowed, complaints } = await this.check(room, files, () => this.of(place).map(({ file }) => file));
    const cleaned = await Promise.all(allowed.map(withoutLocation));
    const now = Date.now();
    for (const [at, { file, mayHaveLocation }] of cleaned.entries()) {
      // Pages without encryption have no `randomUUID`.
      const id = crypto.getRandomValues(new Uint32Array(4)).join("-");
      this.#put(place, { id, file, mayHaveLocation });
      void keepDraftFile({ id, user: chat.me!.id, place, at: now + at, file }).then(() =>
        account.set(CHANGE, { added: id } satisfies Change),
      );
    }
    return complaints;
  }

  /** The files that a room takes in one message with the `others`, and what to say about the rest. */
  async check<T extends Described>(
    room: Id,
    files: readonly T[],
    others: () => Described[],
  ): Promise<{ allowed: T[]; complaints: string[] }> {
    const limits = await this.#limitsOrRefusal(room);
    if (typeof limits === "string") return { allowed: [], complaints: [limits] };
    const [allowed, complaints] = [[] as T[], new Set<string>()];
    for (const file of files) {
      const problem = limits ? problemOf(file, [...others(), ...allowed], limits) : file.size === 0 ? "empty" : null;
      if (!problem) {
        allowed.push(file);
        continue;
      }
      const most =
        problem === "too_many"
          ? limits!.files
          : limitName(problem === "too_large" ? limits!.file_bytes : (limits?.left_bytes ?? 0), language.locale);
      complaints.add(t.fileProblems[problem](file.name, most));
    }
    return { allowed, complaints: [...complaints] };
  }

  remove(place: string, id: string): void {
    this.#chosen.set(
      place,
      this.of(place).filter((one) => one.id !== id),
    );
    previews.forget(id);
    this.#delete(place, [id]);
  }

  /** Queues the message of a writing field, with its files if there are some. Returns its `local` id. */
  send(place: string, room: Id, body: Body, options: { target?: Seq }): string {
    const chosen = this.of(place);
    if (!chosen.length) return chat.rookery.send(room, body, options);
    this.#chosen.delete(place);
    const local = chat.rookery.files.send(
      room,
      chosen.map(({ file }) => file),
      body,
      options,
    );
    const { uploads = [] } = chat.rookery.pending(room).find((one) => one.local === local) ?? {};
    uploads.forEach(({ id }, at) => previews.share(chosen[at]!.id, id));
    this.#delete(
      place,
      chosen.map(({ id }) => id),
    );
    return local;
  }

  #delete(place: string, removed: string[]): void {
    void Promise.all(removed.map(deleteDraftFile)).then(() => account.set(CHANGE, { place, removed } satisfies Change));
  }

  #put(place: string, one: Attachment): void {
    void previews.make(one.id, async () => one.file);
    this.#chosen.set(place, [...this.of(place), one]);
  }

  /** A text if the room takes no files, and undefined if the server has not answered. */
  async #limitsOrRefusal(room: Id): Promise<UploadLimits | string | undefined> {
    const late = new Promise<undefined>((resolve) => setTimeout(resolve, PATIENCE_MS));
    let limits: UploadLimits | null | undefined;
    try {
      limits = await Promise.race([this.#limitsOf(room), late]);
    } catch (error) {
      const code = error instanceof Refusal ? error.code : "";
      const refusal = chat.room(room)?.encrypted && whyNoEncryptedFiles(code);
      if (refusal) return refusal;
      limits = this.#limits.get(room)?.limits;
      // It may take a while, and the messages behind these files would wait.
      if (!limits && code === "unavailable") return t.noFilesNow;
    }
    return !this.areAllowed || limits === null ? t.noFilesHere : limits;
  }

  /** Null if the room takes no files. */
  async #limitsOf(room: Id): Promise<UploadLimits | null> {
    const [known, isEncrypted] = [this.#limits.get(room), !!chat.room(room)?.encrypted];
    if (known?.isEncrypted === isEncrypted && steadyNow() - known.at < LIMITS_MS) return known.limits;
    try {
      const limits = await chat.rookery.rest[isEncrypted ? "encryptedUploadLimits" : "uploadLimits"](room);
      this.#limits.set(room, { at: steadyNow(), isEncrypted, limits });
      this.#allow(true);
      return limits;
    } catch (error) {
      if (!(error instanceof Refusal) || error.status !== 404) throw error;
      this.#allow(false);
      return null;
    }
  }

  #allow(areAllowed: boolean): void {
    this.areAllowed = areAllowed;
    browser.set(WITHOUT, areAllowed ? null : true);
  }
}

export const attachments = new Attachments();
