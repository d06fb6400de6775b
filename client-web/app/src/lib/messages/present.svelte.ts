/**
 * The messages that are shown outside a message list, as they are now. A list that the server has sent only says which messages to show:
 * each view reads them here. Those that may have changed are requested when they are shown, with one request for each room.
 */
import { applyChange, isMessage, Refusal, textOf, type Entry, type Id, type Rest, type Seq } from "@rookery/sdk";
import { untrack } from "svelte";
import { maskErased } from "../../../../sdk/src/protocol/erasure.js";

/** Most messages of one request. */
const AT_ONCE = 100;
/** Time between two requests for a room, so that scrolling makes few. */
const EVERY_MS = 200;
/** Pauses after failures in a row. After the last one, the next connection asks again. */
const AGAIN_MS = [2_000, 10_000, 30_000];
/** New messages of a room are kept until it has so many. Further ones are requested if they are shown. */
const MOST_UNASKED = 500;

/** Adds messages from a response. */
export type Learn = (room: Id, entries: readonly (Entry | undefined)[]) => void;

export interface Surroundings {
  rest: Pick<Rest, "messages">;
  /** The newest entry of a room, according to the room list. */
  head(room: Id): Seq | undefined;
  isErased(user: Id): boolean;
  isBlocked(user: Id): boolean;
}

class RoomMessages {
  /** Null for those that the user can't read. */
  readonly known = new Map<Seq, Entry | null>();
  /** What is current, or about to be: a request that is in flight has its own array. Any other message is requested when it is shown. */
  readonly states = new Map<Seq, "current" | "wanted" | Seq[]>();
  /** When a message of the room may have changed last, by `PresentMessages.mark`, and by the room's log. */
  changedAt = 0;
  changedSeq: Seq = 0;
  /** The user was a member, and is not any more. */
  isLost = false;
  failures = 0;
  timer: ReturnType<typeof setTimeout> | undefined;

  /** `position`: all changes up to this entry were heard. */
  constructor(public position: Seq | undefined) {}
}

/** See the top of this file. */
export class PresentMessages {
  readonly #rooms = new Map<Id, RoomMessages>();
  /** Views depend on this instead of the maps, to which they add while they are rendered. */
  #version = $state(0);
  #mark = 0;
  /** When all rooms were doubted last. */
  #doubtedAt = 0;
  /** The calls of `loading` that run. */
  readonly #lists = new Set<Promise<unknown>>();

  constructor(private readonly around: Surroundings) {}

  /** Changes whenever a message may have changed. */
  get version(): number {
    return this.#version;
  }

  /** The present moment, for `changedSince`. */
  get mark(): number {
    return this.#mark;
  }

  /** Undefined until it is loaded; null if the user can't read it, or has blocked its author. */
  get(room: Id, seq: Seq): Entry | null | undefined {
    const messages = this.#of(room);
    if (!messages.states.has(seq)) {
      messages.states.set(seq, "wanted");
      messages.timer ??= setTimeout(() => void this.#load(room, messages));
    }
    return this.known(room, seq);
  }

  /** The present form of a message from a list, which stands in until that is loaded. Null if the user can't read it any more. */
  now(room: Id, listed: Entry): Entry | null {
    this.get(room, listed.seq);
    return this.lastKnown(room, listed);
  }

  /** For a view that has less than the entry: as `get` if the message may have changed since `mark`, and otherwise undefined. */
  changedSince(mark: number, room: Id, seq: Seq): Entry | null | undefined {
    void this.#version;
    return this.#changedAt(room) > mark ? this.get(room, seq) : undefined;
  }

  /** As `get`, without a request. */
  known(room: Id, seq: Seq): Entry | null | undefined {
    void this.#version;
    const entry = this.#rooms.get(room)?.known.get(seq);
    return entry && this.#asShown(entry);
  }

  /** As `now`, without a request. */
  lastKnown(room: Id, listed: Entry): Entry | null {
    const known = this.known(room, listed.seq);
    if (known !== undefined) return known;
    return this.#rooms.get(room)?.isLost ? null : this.#asShown(listed);
  }

  /** Runs the requests for a list. Its messages need no request of their own, unless their room changes meanwhile. */
  loading<T>(request: (learn: Learn) => Promise<T>): Promise<T> {
    const mark = this.#mark;
    const done = request((room, entries) => void (this.#changedAt(room) <= mark && this.learn(room, entries)));
    const settled: Promise<unknown> = done.catch(() => {}).then(() => this.#lists.delete(settled));
    this.#lists.add(settled);
    return done;
  }

  /** Adds messages that came with a page. The caller passes the entries after that page to `heard`. */
  learn(room: Id, entries: readonly (Entry | undefined)[]): void {
    const { known, states } = this.#of(room);
    for (const entry of entries) {
      if (!entry || !isMessage(entry)) continue;
      known.set(entry.seq, entry);
      states.set(entry.seq, "current");
    }
    this.#changed();
  }

  /** Adds new messages as they were sent. Those that may be cut, or have been changed since, are left out. */
  learnNews(room: Id, entries: readonly Entry[]): void {
    const { known, changedSeq } = this.#of(room);
    const whole = entries.filter((entry) => entry.seq > changedSeq && !textOf(entry).endsWith("…"));
    if (whole.length && known.size < MOST_UNASKED) this.learn(room, whole);
  }

  /** Adds a message of the last visit, which is shown until it is loaded. */
  restore(room: Id, seq: Seq, entry: Entry | null): void {
    this.#of(room).known.set(seq, entry);
    this.#changed();
  }

  /** Follows the entries of a room. `arePreviews`: they may be cut, so an edit only says what to request. */
  heard(room: Id, entries: readonly Entry[], arePreviews = false): void {
    const [messages, first, last] = [this.#of(room), entries[0], entries.at(-1)];
    if (!first || !last) return;
    const { position = 0 } = messages;
    this.reached(room, first.seq - 1);
    messages.position = Math.max(position, last.seq);
    for (const entry of entries) {
      if (entry.kind === "edit" || entry.kind === "deletion") this.#apply(messages, entry, arePreviews);
    }
  }

  /** A room has entries up to `head`. If some were not heard, any of its messages may have changed. */
  reached(room: Id, head: Seq): void {
    const messages = this.#of(room);
    if (head <= (messages.position ?? 0)) return;
    messages.position = messages.changedSeq = head;
    this.doubt(room);
  }

  /** The messages of a room, or of all, may have changed unheard. What is known is shown until it is loaded again. */
  doubt(room?: Id): void {
    if (room === undefined) this.#doubtedAt = ++this.#mark;
    else this.#of(room).changedAt = ++this.#mark;
    for (const messages of room === undefined ? this.#rooms.values() : [this.#of(room)]) {
      messages.states.clear();
      // A new connection ends the pause after a failure.
      if (room === undefined && messages.failures) {
        clearTimeout(messages.timer);
        [messages.failures, messages.timer] = [0, undefined];
      }
    }
    this.#changed();
  }

  /** The log of a room has begun anew, so its positions mean other messages. */
  reset(room: Id): void {
    const messages = this.#of(room);
    messages.known.clear();
    messages.position = messages.changedSeq = 0;
    this.doubt(room);
  }

  /** The user has joined or left a room. After leaving, its messages are shown only if the server still returns them. */
  setMember(room: Id, isMember: boolean): void {
    const messages = this.#of(room);
    if (!isMember) messages.known.clear();
    messages.isLost = !isMember;
    this.doubt(room);
  }

  #of(room: Id): RoomMessages {
    const messages = this.#rooms.get(room) ?? new RoomMessages(this.around.head(room));
    this.#rooms.set(room, messages);
    return messages;
  }

  #changedAt(room: Id): number {
    return Math.max(this.#doubtedAt, this.#rooms.get(room)?.changedAt ?? 0);
  }

  #changed(): void {
    untrack(() => this.#version++);
  }

  /** No entry announces an erasure: only the author's profile shows it. */
  #asShown(entry: Entry): Entry | null {
    if (this.around.isBlocked(entry.from)) return null;
    return this.around.isErased(entry.from) ? maskErased(entry) : entry;
  }

  #apply(messages: RoomMessages, change: Entry, isPreview: boolean): void {
    const { known, states } = messages;
    const target = change.target ?? 0;
    const [message, isDeletion] = [known.get(target), change.kind === "deletion"];
    const isApplied = !!message && (isDeletion || !isPreview);
    if (isApplied) known.set(target, applyChange(message, change));
    // The response to a request that is in flight may be older.
    if (!isApplied || states.get(target) !== "current") states.delete(target);
    // Perhaps it deletes an edit, which brings back an earlier text.
    if (isDeletion && !message) for (const [seq, entry] of known) if (entry?.edited_at && seq < target) states.delete(seq);
    [messages.changedAt, messages.changedSeq] = [++this.#mark, Math.max(messages.changedSeq, change.seq)];
    this.#changed();
  }

  async #load(room: Id, messages: RoomMessages): Promise<void> {
    // After a reconnect, the lists bring most of what is wanted.
    await Promise.all(this.#lists);
    const { known, states } = messages;
    const seqs = [...states].flatMap(([seq, state]) => (state === "wanted" ? seq : [])).slice(0, AT_ONCE);
    if (!seqs.length) return void (messages.timer = undefined);
    for (const seq of seqs) states.set(seq, seqs);
    const items = await this.around.rest.messages(room, seqs).then(
      ({ items }) => items,
      (error: unknown) => (isDenied(error) ? [] : null),
    );
    const pause = items ? EVERY_MS : AGAIN_MS[messages.failures];
    messages.failures = items ? 0 : messages.failures + 1;
    for (const seq of seqs.filter((one) => states.get(one) === seqs)) {
      if (items) known.set(seq, items.find((entry) => entry.seq === seq) ?? null);
      if (pause) states.set(seq, items ? "current" : "wanted");
    }
    if (items) this.#changed();
    clearTimeout(messages.timer);
    messages.timer = setTimeout(() => void this.#load(room, messages), pause ?? EVERY_MS);
  }
}

const isDenied = (error: unknown): boolean => error instanceof Refusal && (error.status === 403 || error.status === 404);
