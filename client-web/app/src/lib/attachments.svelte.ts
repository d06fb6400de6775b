/** The files that the user has chosen for the message in each writing field, and what the rooms allow. */
import { Refusal, type Body, type Id, type Seq, type UploadLimits } from "@rookery/sdk";
import { SvelteMap } from "svelte/reactivity";
import { account } from "./account.js";
import { chat } from "./chat.svelte.js";
import { deleteDraftFile, keepDraftFile, readDraftFiles, type DraftFile } from "./draftfiles.js";
import { limitName, problemOf } from "./files.js";
import { language, t } from "./language.svelte.js";
import { previews } from "./previews.svelte.js";
import { steadyNow } from "./steady.js";
import { browser } from "./storage.js";

export interface Attachment {
  id: string;
  file: File;
}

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
  readonly #limits = new Map<Id, { at: number; limits: UploadLimits }>();
  #isKnown = false;

  of(place: string): readonly Attachment[] {
    return this.#chosen.get(place) ?? [];
  }

  /** Brings back what was chosen before a reload, and follows what other tabs choose. */
  async begin(): Promise<void> {
    account.onchange((name, value) => {
      const change = name === CHANGE ? (value as Change | null) : null;
      if (change && "added" in change) void this.#restore();
      else if (change) this.#chosen.set(change.place, this.of(change.place).filter(({ id }) => !change.removed.includes(id)));
    });
    await this.#restore();
  }

  async #restore(): Promise<void> {
    const isNew = ({ id, place }: DraftFile) => !this.of(place).some((one) => one.id === id);
    for (const one of await readDraftFiles(chat.me!.id, isNew)) if (isNew(one)) this.#put(one.place, { id: one.id, file: one.file });
  }

  /** Learns once whether the server takes files. */
  async learn(room: Id): Promise<void> {
    if (this.#isKnown) return;
    this.#isKnown = true;
    await this.#limitsOf(room).catch(() => void (this.#isKnown = false));
  }

  /** Adds files to the message of a writing field. Returns what to say about those that can't be sent. */
  async add(room: Id, place: string, files: readonly File[]): Promise<string[]> {
    const late = new Promise<undefined>((resolve) => setTimeout(resolve, PATIENCE_MS));
    let limits: UploadLimits | null | undefined;
    try {
      limits = await Promise.race([this.#limitsOf(room), late]);
    } catch (error) {
      limits = this.#limits.get(room)?.limits;
      // It may take a while, such as an update of all servers, and the messages behind these files would wait.
      if (!limits && error instanceof Refusal && error.code === "unavailable") return [t.noFilesNow];
    }
    if (!this.areAllowed || limits === null) return [t.noFilesHere];
    const complaints: string[] = [];
    const now = Date.now();
    for (const [at, file] of files.entries()) {
      const chosen = this.of(place);
      const problem = limits ? problemOf(file, chosen.map((one) => one.file), limits) : file.size === 0 ? "empty" : null;
      if (problem) {
        const most = problem === "too_many" ? limits!.files : limitName(problem === "too_large" ? limits!.file_bytes : (limits?.left_bytes ?? 0), language.locale);
        complaints.push(t.fileProblems[problem](file.name, most));
        continue;
      }
      // Pages without encryption have no `randomUUID`.
      const id = crypto.getRandomValues(new Uint32Array(4)).join("-");
      this.#put(place, { id, file });
      void keepDraftFile({ id, user: chat.me!.id, place, at: now + at, file }).then(() => account.set(CHANGE, { added: id } satisfies Change));
    }
    return [...new Set(complaints)];
  }

  remove(place: string, id: string): void {
    this.#chosen.set(place, this.of(place).filter((one) => one.id !== id));
    previews.forget(id);
    this.#delete(place, [id]);
  }

  /** Queues the message of a writing field, with its files if there are some. */
  send(place: string, room: Id, body: Body, options: { target?: Seq }): void {
    const chosen = this.of(place);
    if (!chosen.length) return void chat.rookery.send(room, body, options);
    this.#chosen.delete(place);
    const local = chat.rookery.files.send(room, chosen.map(({ file }) => file), body, options);
    const { uploads = [] } = chat.rookery.pending(room).find((one) => one.local === local) ?? {};
    uploads.forEach(({ id }, at) => previews.share(chosen[at]!.id, id));
    this.#delete(place, chosen.map(({ id }) => id));
  }

  #delete(place: string, removed: string[]): void {
    void Promise.all(removed.map(deleteDraftFile)).then(() => account.set(CHANGE, { place, removed } satisfies Change));
  }

  #put(place: string, one: Attachment): void {
    void previews.make(one.id, async () => one.file);
    this.#chosen.set(place, [...this.of(place), one]);
  }

  /** Null if the room takes no files. */
  async #limitsOf(room: Id): Promise<UploadLimits | null> {
    const known = this.#limits.get(room);
    if (known && steadyNow() - known.at < LIMITS_MS) return known.limits;
    try {
      const limits = await chat.rookery.rest.uploadLimits(room);
      this.#limits.set(room, { at: steadyNow(), limits });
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
