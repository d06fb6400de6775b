/**
 * Keeps this browser's drafts and the server's the same. Each draft remembers the server's version from which it was written, so a change on
 * one side replaces the other, and changes on both sides are merged. One request runs at a time.
 *
 * The server's drafts come from the view. Only a draft that this browser may have saved after the view has read it is requested.
 */
import { Refusal, type Id, type Millis, type Rest, type Seq, type StoredDraft } from "@rookery/sdk";
import { BLANK, contentOf, isBlank, isSame, merged, type Content } from "./merge.js";
import { fieldAt, placeOf } from "./place.js";

/** A draft is saved after this pause in typing, so most short messages cost no request. */
export const PAUSE_MS = 5_000;
/** The tab that has saved a draft gets this time to store its version, before the view's change is compared with it. */
export const ECHO_MS = 1_000;
/** The wait after a failed request doubles from the first value to the second. */
export const [FIRST_RETRY_MS, LONGEST_RETRY_MS] = [1_000, 30_000];

/** A text whose request has had no response yet, so the server may have it. `after`: the room's newest entry at that time. */
export type Offer = Content & { after: Seq };

export interface Synced {
  /** The server's draft, as last seen. It stays after the text was sent, until the server has deleted its draft. */
  base?: (Content & { version: string; incarnation: number }) | undefined;
  offer?: Offer | undefined;
}

export type Local = Content & { synced?: Synced | undefined };

type Listed = Pick<Awaited<ReturnType<Rest["drafts"]["list"]>>, "items" | "incarnation">;

export interface Sources {
  requests: Rest["drafts"];
  /** The drafts of the view. */
  viewed(): Listed;
  /** The places that have a text or `synced`. */
  places(): string[];
  get(place: string): Local;
  put(place: string, change: Partial<Local> & { at?: Millis }): void;
  /** Whether the server may have this room's drafts. */
  mayStore(room: Id): Promise<boolean>;
  head(room: Id): Seq;
  /** Whether the user has sent this text as a message since it was offered. */
  wasSent(room: Id, offer: Offer): Promise<boolean>;
  /** The field now has the texts of two devices. */
  onmerge(place: string): void;
}

/** Whether the server has a draft as it is here. */
export const isSaved = (local: Local): boolean => isSame(local, local.synced?.base ?? BLANK);

/** Whether repeating a request is useless. */
const isFinal = (error: unknown): error is Refusal =>
  error instanceof Refusal && (error.code === "encrypted" || [400, 403, 404, 409, 410, 413, 422].includes(error.status));

export class DraftSync {
  #isOnline = false;
  #isRunning = false;
  /** The rooms whose drafts have to be taken from the view; undefined for all rooms. */
  readonly #toTake = new Set<Id | undefined>();
  /** For each place, the version that this browser had at a time that the view has reached. Null if that is unknown. */
  #reached = new Map<string, string | null | undefined>();
  /** The rooms whose drafts have to be requested; undefined for all rooms. */
  readonly #toLoad = new Set<Id | undefined>();
  readonly #toSave = new Set<string>();
  /** The timers of the places in which the user is typing. Their texts are not replaced meanwhile. */
  readonly #typing = new Map<string, ReturnType<typeof setTimeout>>();
  /** Those among them for which the server has another version. */
  readonly #outdated = new Set<string>();
  /** What the server does not take. It is offered again after a change, or by the next page. */
  readonly #refused = new Map<string, Content>();
  #retry: ReturnType<typeof setTimeout> | undefined;
  #failures = 0;
  /** From the last list, with which each connection begins. It changes when the server is restored from a backup. */
  #incarnation = 0;

  constructor(private readonly sources: Sources) {}

  /** The next snapshot is newer than all that has happened so far. */
  connecting(): void {
    this.#reached = new Map(this.sources.places().map((place) => [place, this.#versionAt(place)]));
    this.#toLoad.clear();
  }

  /** The view has a new snapshot. */
  connected(): void {
    this.#isOnline = true;
    this.#toTake.add(undefined);
    this.wake();
  }

  /** The network may be back, although the connection has never ended. Requests only what is still to do. */
  wake(): void {
    this.#failures = 0;
    void this.#run();
  }

  disconnected(): void {
    this.#isOnline = false;
    clearTimeout(this.#retry);
  }

  /** The user has changed a draft. Another tab saves its own changes, unless it is closed before. */
  changed(place: string, isInOtherTab = false): void {
    clearTimeout(this.#typing.get(place));
    // Other devices must not offer a sent text any longer than necessary.
    if (!isInOtherTab && isBlank(this.sources.get(place))) return this.#paused(place);
    this.#typing.set(
      place,
      setTimeout(() => this.#paused(place), isInOtherTab ? 2 * PAUSE_MS : PAUSE_MS),
    );
  }

  /** The user has left the field, so saving does not wait for a pause. */
  flush(): void {
    for (const place of [...this.#typing.keys()]) this.#paused(place);
  }

  /** The view has another draft in a room. */
  announced(room: Id): void {
    setTimeout(() => {
      this.#toTake.add(room);
      // After a failure, the next attempt takes it.
      if (!this.#failures) void this.#run();
    }, ECHO_MS);
  }

  #paused(place: string): void {
    clearTimeout(this.#typing.get(place));
    this.#typing.delete(place);
    if (this.#outdated.delete(place)) this.#toTake.add(fieldAt(place).room);
    this.#toSave.add(place);
    void this.#run();
  }

  #versionAt(place: string): string | undefined {
    return this.sources.get(place).synced?.base?.version;
  }

  #baseOf({ body, version }: StoredDraft): Synced["base"] {
    return { ...contentOf(body), version, incarnation: this.#incarnation };
  }

  async #run(): Promise<void> {
    if (this.#isRunning) return;
    this.#isRunning = true;
    clearTimeout(this.#retry);
    try {
      while (this.#isOnline && (this.#toLoad.size || this.#toTake.size || this.#toSave.size)) {
        const [[loaded], [taken], [place]] = [this.#toLoad, this.#toTake, this.#toSave];
        await (this.#toLoad.size ? this.#load(loaded) : this.#toTake.size ? this.#take(taken) : this.#save(place!));
      }
      this.#failures = 0;
    } catch (error) {
      // The list shows whether the failed request has had an effect.
      this.#toLoad.add(undefined);
      const asked = (error instanceof Refusal && error.retryAfterMs) || 0;
      const wait = Math.max(asked, Math.min(LONGEST_RETRY_MS, FIRST_RETRY_MS * 2 ** this.#failures++));
      if (this.#isOnline) this.#retry = setTimeout(() => void this.#run(), wait);
    } finally {
      this.#isRunning = false;
    }
  }

  async #load(room: Id | undefined): Promise<void> {
    this.#toLoad.delete(room);
    const before = new Map(this.sources.places().map((place) => [place, this.#versionAt(place)]));
    for (const [place, stored] of this.#byPlace(await this.sources.requests.list(room), room)) {
      await this.#receive(place, stored, before.get(place));
      if (this.#versionAt(place) !== before.get(place)) this.#reached.set(place, null);
    }
  }

  async #take(room: Id | undefined): Promise<void> {
    this.#toTake.delete(room);
    for (const [place, stored] of this.#byPlace(this.sources.viewed(), room)) {
      const note = () => this.#versionAt(place) === stored?.version && this.#reached.set(place, stored?.version);
      note();
      await this.#receive(place, stored, this.#reached.get(place));
      note();
    }
  }

  /** The server's draft for each place of a room, or of all rooms, that has a draft here or there. */
  #byPlace({ items, incarnation }: Listed, room: Id | undefined): [string, StoredDraft | undefined][] {
    this.#incarnation = incarnation;
    const stored = new Map(items.map((draft) => [placeOf(draft), draft]));
    const places = [...new Set([...this.sources.places(), ...stored.keys()])];
    return places.filter((place) => !room || fieldAt(place).room === room).map((place) => [place, stored.get(place)]);
  }

  /** `before`: the version that the place had when the server's draft was read. */
  async #receive(place: string, stored: StoredDraft | undefined, before: string | null | undefined): Promise<void> {
    const { sources } = this;
    const { room } = fieldAt(place);
    const { base, offer } = sources.get(place).synced ?? {};
    const isGone = !stored && !!(base ?? offer) && !isBlank(sources.get(place));
    // The server also deletes the drafts of a room that was encrypted or left. This browser then has the only copy.
    const wasDropped = isGone && !(await sources.mayStore(room));
    const wasOfferTaken =
      !!offer && (stored ? isSame(contentOf(stored.body), offer) : isGone && !wasDropped && (await sources.wasSent(room, offer)));
    if (!this.#isOnline) return;
    // This or another tab has been faster, and may have seen a newer version.
    if (this.#versionAt(place) !== before) return void (this.#versionAt(place) !== stored?.version && this.#toLoad.add(room));
    this.#toSave.add(place);
    const wasRestored = !!base && base.incarnation !== this.#incarnation;
    if (stored?.version === before && !offer && !wasRestored) return;
    if (this.#typing.has(place)) return void this.#outdated.add(place);

    // After a restore, a missing or different draft may be an older state, which must not replace this one.
    const known = wasRestored && stored?.version !== before ? BLANK : base;
    const [own, other, common] = [sources.get(place), stored ? contentOf(stored.body) : BLANK, (wasOfferTaken ? offer : known) ?? BLANK];
    const synced = stored && { base: this.#baseOf(stored) };
    if (wasDropped || isSame(other, common) || isSame(other, own)) return sources.put(place, { synced });
    const { text, reply } = isSame(own, common) ? other : merged(own, other, common);
    sources.put(place, { text, reply, synced, ...(stored && { at: stored.updated_at }) });
    if (text !== own.text && text !== other.text && !isBlank(own)) sources.onmerge(place);
  }

  async #save(place: string): Promise<void> {
    this.#toSave.delete(place);
    const { sources } = this;
    const field = fieldAt(place);
    const { text, reply, synced: { base } = {} } = sources.get(place);
    const content = { text, reply };
    const refused = this.#refused.get(place);
    if (this.#typing.has(place) || isSame(content, base ?? BLANK) || (refused && isSame(content, refused))) return;
    this.#refused.delete(place);
    this.#reached.set(place, null);
    try {
      if (isBlank(content)) {
        await sources.requests.delete(field.room, base!.version, field.thread);
        return sources.put(place, { synced: undefined });
      }
      if (!(await sources.mayStore(field.room))) return void this.#refused.set(place, content);
      sources.put(place, { synced: { base, offer: { ...content, after: sources.head(field.room) } } });
      const stored = await sources.requests.save(field.room, {
        ...(field.thread && { thread: field.thread }),
        body: content,
        ...(base && { base: base.version }),
      });
      sources.put(place, { synced: { base: this.#baseOf(stored) } });
    } catch (error) {
      if (!isFinal(error)) throw error;
      sources.put(place, { synced: base && { base } });
      if (error.code === "conflict") await this.#load(field.room);
      if (this.#versionAt(place) === base?.version && !this.#outdated.has(place)) this.#refused.set(place, content);
    }
  }
}
