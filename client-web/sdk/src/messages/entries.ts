/** The loop of `Rookery.entries`: reads from the timeline what is there, and from the history what is before it. */
import type { Client } from "../client.js";
import type { Clock } from "../runtime/platform.js";
import type { Requests } from "../connection/requests.js";
import { Refusal } from "../protocol/refusal.js";
import type { Timeline } from "./timeline.js";
import { TRANSIENT_CODES, type Entry, type Id, type PageOfLog, type Seq } from "../protocol/wire.js";

/** Wait before a page is requested again, if the server does not say how long. */
const AGAIN_MS = 1_000;
/** Wait before a missing key is looked for again. */
const KEY_AGAIN_MS = 3_000;
/** A longer timeline is forgotten if only loops read its room: a bot may run for months. */
const TIMELINE_ENTRIES = 2_000;

/** The place after an entry, for `Rookery.entries`. Store it as it is: it also detects a log that a restore has replaced. */
export const positionOf = ({ seq, at }: Pick<Entry, "seq" | "at">): string => `${seq}-${at}`;

/** Entries that a loop can't give. */
export interface EntriesGap {
  /** `missing`: they are removed, or the user may not read them. `reset`: the log has begun anew, or was restored from a backup. */
  code: "missing" | "reset";
  /** The position of the loop. */
  after: Seq;
  /** The position from which it can go on. */
  upto: Seq;
}

export interface EntriesOptions {
  /** Ends the loop without an error, also while it waits. */
  signal?: AbortSignal;
  /** With this, the loop goes on behind a gap. Without, it throws a `Refusal` with the gap's code. */
  onGap?(gap: EntriesGap): void;
  /** With a sequence number as `after`: the `at` of that entry, which a position from `positionOf` includes. */
  check?: number | undefined;
}

/** What a loop needs of the client. */
export interface EntriesSources {
  client: Client;
  clock: Clock;
  requests: Requests;
  /** The rooms that the application has opened. */
  opened: ReadonlySet<Id>;
  /** Decrypts entries of the loop's room whose keys were missing. */
  decryptAgain(entries: Entry[]): Promise<Entry[]>;
}

/** The loops of each client. */
const running = new WeakMap<Client, Set<Reader>>();

/** See `Rookery.entries`. */
export async function* readEntries(
  sources: EntriesSources,
  room: Id,
  position: string | Seq | undefined,
  options: EntriesOptions,
): AsyncGenerator<Entry, void> {
  const [after, check] =
    typeof position === "string" ? (/^(\d+)-(\d+)$/.exec(position)?.slice(1).map(Number) ?? [NaN]) : [position, options.check];
  const { client, opened } = sources;
  if (!/^[0-9a-f]{32}$/.test(room)) throw new Refusal("invalid", `not the id of a room: ${room}`, 0);
  if (after !== undefined && !(Number.isSafeInteger(after) && after >= 0)) throw new Refusal("invalid", `not a position: ${position}`, 0);
  if (client.connection.state === "offline") throw new Refusal("stopped", "the client is not started", 0);
  const readers = running.get(client) ?? new Set();
  const reader = new Reader(sources, room, after, { ...options, check });
  running.set(client, readers.add(reader));
  try {
    for (let entry = await reader.next(); entry; entry = await reader.next()) yield entry;
  } finally {
    reader.stop();
    readers.delete(reader);
    if (!opened.has(room) && ![...readers].some((other) => other.room === room)) client.timelines.close(room);
  }
}

class Reader {
  /** The last entry that was given; undefined until the room is open, if the loop begins at its end. */
  #position: Seq | undefined;
  /** The rest of a page of the history. */
  #page: Entry[] = [];
  /** Whether the server has said that the first position exists. */
  #isChecked = false;
  /** The check value of the first position, until it is compared. */
  #check: number | undefined;
  /** Where the log has begun anew. */
  #resetAt: Seq | null = null;
  #incarnation: number | null = null;
  #failure: unknown = null;
  #isStopped = false;
  #wake = () => {};
  #offs: (() => void)[];

  constructor(
    private readonly sources: EntriesSources,
    readonly room: Id,
    after: Seq | undefined,
    private readonly options: EntriesOptions,
  ) {
    const { client } = sources;
    const { timelines } = client;
    const wake = () => this.#wake();
    this.#position = after;
    this.#check = after ? options.check : undefined;
    this.#incarnation = timelines.get(room).incarnation;
    this.#offs = [
      timelines.on("timeline", (event) => event.room === room && this.#changed(event.timeline)),
      timelines.on("reset", (event) => {
        if (event.room === room) ({ base: this.#resetAt, incarnation: this.#incarnation } = timelines.get(room));
      }),
      timelines.on(
        "closed",
        (event) => event.room === room && this.#fail(new Refusal(event.code, `the room can't be read: ${event.code}`, 0)),
      ),
      // A room that is forgotten has no event of its own.
      client.on("rooms", wake),
      () => options.signal?.removeEventListener("abort", wake),
    ];
    options.signal?.addEventListener("abort", wake);
    client.once("state", () => this.#isStopped).catch((error: unknown) => this.#fail(error));
  }

  /** The next entry; null if the signal is aborted. */
  async next(): Promise<Entry | null> {
    const { timelines } = this.sources.client;
    while (!this.options.signal?.aborted) {
      if (this.#failure) throw this.#failure;
      if (this.#resetAt !== null) this.#skip("reset", this.#resetAt);
      if (!this.#canWaitClosed()) timelines.open(this.room);
      const timeline = timelines.get(this.room);
      const isCurrent = timeline.live || timelines.isParked(this.room);
      if (isCurrent) this.#position ??= timeline.head;
      const position = this.#position ?? Infinity;
      if (isCurrent && this.#check !== undefined) {
        await this.#compare(position, timeline);
        continue;
      }
      const entry = this.#page.shift() ?? (isCurrent ? timeline.entries[position - timeline.base] : undefined);
      if (entry?.encryption === "waiting" && !entry.masked) {
        await this.#awaitKey(entry);
        continue;
      }
      if (entry) {
        this.#position = entry.seq;
        return entry;
      }
      const isOutside = position < timeline.base || (position > timeline.head && !this.#isChecked);
      await (isCurrent && isOutside ? this.#read(position, timeline) : this.#pause());
    }
    return null;
  }

  stop(): void {
    this.#isStopped = true;
    for (const off of this.#offs) off();
  }

  /** A room without new entries displaces no other: the list says when its head moves. */
  #canWaitClosed(): boolean {
    const { client } = this.sources;
    const listed = client.room(this.room);
    return client.timelines.isFull && !!listed?.role && listed.durability === "durable" && listed.head === this.#position;
  }

  /** Tries once more to decrypt the next entry. Later ones wait for it. */
  async #awaitKey(entry: Entry): Promise<void> {
    const [now] = await this.sources.decryptAgain([entry]);
    this.#page.unshift(now!);
    if (now!.encryption === "waiting") await this.#pause(KEY_AGAIN_MS);
  }

  /** Requests a page. Returns nothing, after a wait, if the request has to be repeated. */
  async #request(after: Seq, limit: number | undefined, { incarnation }: Timeline): Promise<PageOfLog | void> {
    let page: PageOfLog;
    try {
      page = await this.sources.requests.history(this.room, { after }, limit);
    } catch (error) {
      const { code, retryAfterMs = AGAIN_MS } = error as Refusal;
      if (!TRANSIENT_CODES.has(code) && code !== "unreachable" && code !== "internal") throw error;
      return this.#pause(retryAfterMs);
    }
    // The timeline hears of a new log in a moment.
    return page.incarnation !== incarnation || this.#resetAt !== null ? this.#pause(AGAIN_MS) : page;
  }

  /** Compares the check value with the entry at `position`, if that entry can be read. */
  async #compare(position: Seq, timeline: Timeline): Promise<void> {
    const page = await this.#request(position - 1, 1, timeline);
    if (!page) return;
    if (page.entries.some(({ seq, at }) => seq === position && at !== this.#check)) this.#skip("reset", page.head);
    this.#check = undefined;
  }

  /** Reads the page behind `position`. */
  async #read(position: Seq, timeline: Timeline): Promise<void> {
    const page = await this.#request(position, this.sources.client.connection.welcome?.limits.page_entries, timeline);
    if (!page) return;
    this.#isChecked = true;
    if (position > page.head) return this.#skip("reset", page.head);
    const before = page.entries[0] ? page.entries[0].seq - 1 : Math.max(position, timeline.base);
    // 0 stands for the oldest entry that can be read.
    if (before > position && position > 0) this.#skip("missing", before);
    this.#position = before;
    this.#page = [...page.entries];
  }

  #skip(code: EntriesGap["code"], upto: Seq): void {
    const after = this.#position;
    this.#resetAt = null;
    this.#check = undefined;
    this.#page = [];
    if (after === undefined) return;
    this.#position = upto;
    if (this.options.onGap) return this.options.onGap({ code, after, upto });
    const what = code === "missing" ? `the entries ${after + 1} to ${upto} can't be read` : "the room's log has begun anew";
    throw new Refusal(code, `${what}: go on after ${upto}`, 0);
  }

  #changed({ entries, incarnation, base, live }: Timeline): void {
    const {
      client: { timelines },
      opened,
    } = this.sources;
    // A timeline that was forgotten reports no reset.
    if (live && incarnation !== (this.#incarnation ??= incarnation))
      [this.#resetAt, this.#incarnation] = [this.#resetAt ?? base, incarnation];
    // `next` opens the room again. Later, so that other listeners get the timelines in order.
    if (live && entries.length > TIMELINE_ENTRIES)
      queueMicrotask(() => {
        if (opened.has(this.room) || timelines.get(this.room).entries.length <= TIMELINE_ENTRIES) return;
        timelines.close(this.room);
        timelines.forget(this.room);
      });
    this.#wake();
  }

  #fail(error: unknown): void {
    this.#failure ??= error;
    this.#wake();
  }

  /** Waits for any change; or for `ms`, unless the loop ends. */
  async #pause(ms?: number): Promise<void> {
    const { clock } = this.sources;
    const isOver = () => this.#failure || this.options.signal?.aborted;
    if (isOver()) return;
    let timer: unknown;
    await new Promise<void>((resolve) => {
      this.#wake = () => (ms === undefined || isOver()) && resolve();
      if (ms !== undefined) timer = clock.setTimeout(resolve, ms);
    });
    clock.clearTimeout(timer);
  }
}
