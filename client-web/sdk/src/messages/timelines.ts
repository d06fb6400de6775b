/** Runs the timelines of all rooms: opens and closes rooms, fills holes, loads older entries. */
import type { Connection } from "../connection/connection.js";
import { Emitter } from "../runtime/emitter.js";
import type { Platform } from "../runtime/platform.js";
import type { Requests } from "../connection/requests.js";
import { Refusal } from "../protocol/refusal.js";
import { snapshots } from "../runtime/snapshots.js";
import { Rotation } from "./rotation.js";
import { emptyTimeline, hasOlder, lastSeq, reduceTimeline, type Timeline, type TimelineInput, type TimelineOutput } from "./timeline.js";
import {
  DEFAULT_LIMITS,
  TRANSIENT_CODES,
  type Entry,
  type ErrorCode,
  type Id,
  type PageOfLog,
  type Resume,
  type Seq,
  type ServerFrame,
} from "../protocol/wire.js";

/** Entries of one page when scrolling back. */
const OLDER_ENTRIES = 50;
/** Wait before a refused request is repeated, if the server does not say how long. */
const AGAIN_MS = 1_000;

export interface TimelinesEvents {
  timeline: { room: Id; timeline: Timeline };
  /** Received entries, from the live stream (`live`) or from a page. */
  entries: { room: Id; entries: readonly Entry[]; live: boolean };
  /** The server has closed the room, or refused to open it. */
  closed: { room: Id; code: ErrorCode };
  reset: { room: Id };
  skipped: { room: Id; after: Seq; upto: Seq };
  discontinuity: { room: Id; after: Seq; next: Seq };
}

/** See the top of this file. */
export class Timelines extends Emitter<TimelinesEvents> {
  #timelines = new Map<Id, Timeline>();
  #empty = snapshots<Timeline>();
  #rotation = new Rotation();
  /** Rooms that the last `identify` has resumed. */
  #resumed = new Set<Id>();
  #opening = new Set<Id>();
  /** Rooms that were closed and opened again while an `open` was unanswered: the `close` ends what that one begins. */
  #reopened = new Set<Id>();
  /** Rooms that are being closed: the server refuses to open them before it has answered. */
  #closing = new Map<Id, Promise<unknown>>();
  #paging = new Map<Id, Promise<boolean>>();

  constructor(
    private readonly platform: Platform,
    private readonly connection: Connection,
    private readonly requests: Requests,
  ) {
    super();
    connection.on("ready", () => this.#ready());
    connection.on("down", () => {
      this.#closing.clear();
      this.#opening.clear();
      this.#reopened.clear();
      for (const room of this.#timelines.keys()) this.#put(room, { type: "disconnected" });
    });
  }

  get(room: Id): Timeline {
    return this.#timelines.get(room) ?? this.#empty(room, emptyTimeline(room));
  }

  isOpen(room: Id): boolean {
    return this.#rotation.has(room);
  }

  /** Whether an open room has given its place on the connection to another one. It is not `live`, and resumes when it has new entries. */
  isParked(room: Id): boolean {
    return this.#rotation.isParked(room);
  }

  /** Whether opening another room parks one. */
  get isFull(): boolean {
    return this.#wanted.size + this.#closing.size >= this.#places;
  }

  /** Resumes a parked room, unless its timeline ends at this head. */
  followHead(room: Id, head?: Seq): void {
    if (this.isParked(room) && head !== lastSeq(this.get(room))) this.#enqueue(room);
  }

  /** Receives all entries of the room, over all reconnects, until `close`. */
  open(room: Id): void {
    if (!this.isOpen(room)) this.#enqueue(room);
  }

  close(room: Id): void {
    if (!this.#rotation.delete(room)) return;
    this.#put(room, { type: "disconnected" });
    if (this.connection.state === "ready") this.#tellClosed(room);
  }

  forget(room: Id): void {
    this.#rotation.delete(room);
    this.#timelines.delete(room);
    this.#rotate();
  }

  /** Forgets all rooms. */
  clear(): void {
    this.#rotation = new Rotation();
    this.#timelines.clear();
  }

  /** Replaces a timeline, such as by one in which more entries are decrypted. */
  set(room: Id, timeline: Timeline): void {
    this.#timelines.set(room, timeline);
    this.emit("timeline", { room, timeline });
  }

  /** The positions in the open rooms. */
  resume(): Record<Id, Resume> {
    const known = [...this.#wanted].filter((room) => this.get(room).incarnation !== null);
    this.#resumed = new Set(known);
    return Object.fromEntries(known.map((room) => [room, { ...this.#position(room), open: true } as Resume]));
  }

  /** Loads a page of older entries. Returns whether there may be more. */
  older(room: Id): Promise<boolean> {
    const running = this.#paging.get(room) ?? this.#older(room).finally(() => this.#paging.delete(room));
    this.#paging.set(room, running);
    return running;
  }

  heard(frame: ServerFrame): void {
    switch (frame.type) {
      case "opened":
      case "gap":
      case "reset":
        return this.#put(frame.room, frame);
      case "entries":
        this.#rotation.used(frame.room);
        // Before the timeline changes, so that an own message leaves `pending` before it appears there.
        this.emit("entries", { room: frame.room, entries: frame.entries, live: true });
        return this.#put(frame.room, frame);
      case "closed":
        if (frame.code !== undefined) this.#lost(frame.room, frame.code);
    }
  }

  /** Opens and closes the rooms that have changed since `identify` was sent. */
  #ready(): void {
    for (const room of this.#wanted) if (!this.#resumed.has(room)) void this.#ask(room);
    for (const room of this.#resumed) if (!this.#wanted.has(room)) this.#tellClosed(room);
    this.#rotate();
  }

  /** The rooms that should be open on the server. */
  get #wanted(): ReadonlySet<Id> {
    return this.#rotation.active;
  }

  get #places(): number {
    return (this.connection.welcome?.limits ?? DEFAULT_LIMITS).open_rooms;
  }

  #enqueue(room: Id): void {
    this.#rotation.add(room);
    this.#rotate();
  }

  #rotate(): void {
    const isReady = this.connection.state === "ready";
    const { open, park } = this.#rotation.turn(this.#places, this.#closing.size, (room) => {
      const timeline = this.get(room);
      return isReady && timeline.live && lastSeq(timeline) >= timeline.head;
    });
    // All of them first: listeners may open rooms, and must find these places taken.
    for (const room of park) this.#tellClosed(room);
    for (const room of park) void this.#parked(room);
    for (const room of open) {
      if (this.#opening.has(room)) this.#reopened.add(room);
      else if (isReady) void this.#ask(room);
    }
  }

  /** An entry that is added while its room closes may be neither delivered nor announced, so this asks for the head afterwards. */
  async #parked(room: Id): Promise<void> {
    this.#put(room, { type: "disconnected" });
    await this.#closing.get(room);
    const page = await this.requests.history(room, undefined, 1).catch(() => null);
    this.followHead(room, page?.head);
  }

  #tellClosed(room: Id): void {
    const closing = this.requests
      .ask((id) => ({ type: "close", id, room }))
      .catch(() => {})
      .finally(() => {
        if (this.#closing.get(room) === closing) this.#closing.delete(room);
        this.#rotate();
      });
    this.#closing.set(room, closing);
  }

  async #older(room: Id): Promise<boolean> {
    const timeline = this.get(room);
    if (!hasOlder(timeline)) return false;
    const page = await this.requests.history(room, { before: timeline.base + 1 }, OLDER_ENTRIES);
    this.#paged(room, page, false);
    // An empty page means that the user may read nothing older, whatever `first` says.
    return page.entries.length > 0 && hasOlder(this.get(room));
  }

  async #ask(room: Id): Promise<void> {
    if (this.#opening.has(room)) return;
    this.#opening.add(room);
    try {
      do await this.#closing.get(room);
      while (this.#closing.has(room));
      this.#reopened.delete(room);
      if (this.#wanted.has(room)) await this.requests.ask((id) => ({ type: "open", id, room, ...this.#position(room) }));
    } catch (error) {
      // After a broken connection, the next one opens the room again. A late answer may have opened it already.
      const isOutdated = this.get(room).live || this.#reopened.has(room);
      if (error instanceof Refusal && error.code !== "unreachable" && !isOutdated) this.#refused(room, error.code, error.retryAfterMs);
    } finally {
      this.#opening.delete(room);
    }
    if (this.#reopened.delete(room)) await this.#ask(room);
  }

  #position(room: Id): { after?: Seq; incarnation?: number; check?: number } {
    const timeline = this.get(room);
    if (timeline.incarnation === null) return {};
    // An ephemeral room has a new incarnation after every restart.
    const last = timeline.durability === "durable" && timeline.entries.at(-1);
    return { after: lastSeq(timeline), incarnation: timeline.incarnation, ...(last && { check: last.at }) };
  }

  #refused(room: Id, code: ErrorCode, retryAfterMs?: number): void {
    if (!TRANSIENT_CODES.has(code) && code !== "internal") return this.#lost(room, code);
    this.#later(retryAfterMs, () => {
      if (this.#wanted.has(room) && !this.get(room).live) void this.#ask(room);
    });
  }

  #lost(room: Id, code: ErrorCode): void {
    // The room got its place before `welcome` named a lower limit.
    if (code === "too_many" && this.#wanted.size + this.#closing.size > this.#places) return this.#enqueue(room);
    this.#rotation.delete(room);
    this.#put(room, { type: "closed" });
    this.emit("closed", { room, code });
  }

  #paged(room: Id, page: PageOfLog, fill: boolean): void {
    this.#put(room, { type: "page", page, fill });
    this.emit("entries", { room, entries: page.entries, live: false });
  }

  #put(room: Id, input: TimelineInput): void {
    const [timeline, outputs] = reduceTimeline(this.get(room), input);
    this.#timelines.set(room, timeline);
    for (const output of outputs) this.#perform(room, output);
    this.emit("timeline", { room, timeline });
    // The room may be idle or gone now.
    if (input.type !== "disconnected") this.#rotate();
  }

  #perform(room: Id, output: TimelineOutput): void {
    switch (output.type) {
      case "fill":
        return void this.#fill(room, output.after, output.upto);
      case "reset":
        return this.emit("reset", { room });
      default: {
        const { type, ...range } = output;
        return this.emit(type, { room, ...range });
      }
    }
  }

  async #fill(room: Id, after: Seq, upto: Seq): Promise<void> {
    const most = this.connection.welcome?.limits.page_entries ?? OLDER_ENTRIES;
    try {
      const page = await this.requests.history(room, { after }, Math.min(most, upto - after));
      this.#paged(room, page, true);
    } catch (error) {
      // Disconnecting has removed the hole: the resume continues behind the last entry before it.
      const again = error instanceof Refusal && error.code !== "unreachable";
      if (again)
        this.#later(error.retryAfterMs, () => {
          if (this.get(room).hole?.after === after) void this.#fill(room, after, upto);
        });
    }
  }

  #later(ms: number | undefined, run: () => void): void {
    this.platform.clock.setTimeout(run, ms ?? AGAIN_MS);
  }
}
