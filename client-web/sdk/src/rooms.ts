/** Keeps the list of rooms up to date: loads it, follows frames and entries, requests last messages, and sends read marks. */
import { bodyOf } from "./bodies.js";
import type { Client, RookeryEvents } from "./client.js";
import { News } from "./news.js";
import type { Clock } from "./platform.js";
import type { Requests } from "./requests.js";
import type { MyRoom, Profile, Room } from "./resources.js";
import { withStatus } from "./rest.js";
import {
  applyEntries, applyHeads, applyOpened, applyProfiles, applyRead, applyReadMark, applyReset, deletesUnread, dropRoom, inOrder, isLineBefore,
  isLineOutdated, listRoom, unreadIn, withoutLine, withRole, type ListedRoom, type RoomMap, type Unread,
} from "./roomlist.js";
import { isEqual } from "./snapshots.js";
import type { TimelinesEvents } from "./timelines.js";
import { DEFAULT_LIMITS, RESUME_ROOMS, type Entry, type Head, type Id, type Resume, type Seq, type ServerFrame } from "./wire.js";

/** Interval between `read` frames, since every new message may move the read mark. */
const READS_EVERY_MS = 300;
/** Interval between two requests for last messages: five a second are far below the server's limit. */
const LAST_LINE_EVERY_MS = 200;
/** Last messages that are requested after connecting: the first screen shows no more rooms. */
const LAST_LINES_AT_START = 30;
/** Most bytes of positions in `identify`, where a token may take 4 KiB. A frame that is too large ends the connection for good. */
const RESUME_BYTES = DEFAULT_LIMITS.frame_bytes - 8 * 1024;
/** Entries that are searched for a last message. Behind more reactions and other entries than these, REST is asked for it. */
const LAST_LINE_ENTRIES = 10;

/** The other people whom the list of rooms names. */
const othersIn = ({ peer, people = [] }: MyRoom): Profile[] => (peer ? [withStatus(peer), ...people] : people);

type Emit = <Name extends "rooms" | "news">(name: Name, event: RookeryEvents[Name]) => void;

/** See the top of this file. */
export class Rooms {
  #rooms: RoomMap = new Map();
  #all: ListedRoom[] = [];
  #news = new News();
  /** Rooms whose last message has to be requested. */
  #stale = new Set<Id>();
  /** Open rooms in which unread messages were deleted, and not yet subtracted. */
  #miscounted = new Set<Id>();
  /** Rooms that are being requested again, and whether something has changed since the request. */
  #relearning = new Map<Id, boolean>();
  /** Read marks that wait to be sent. */
  #reads = new Map<Id, Seq>();
  /** Read marks that were sent and have no `read_mark` yet. They are retried after a reconnect or a temporary refusal. */
  #unconfirmed = new Map<Id, Seq>();
  #retryTimer: unknown;
  /** Rooms that were added since the list was last requested. */
  #learned = new Set<Id>();

  constructor(private readonly clock: Clock, private readonly client: Client, private readonly requests: Requests, private readonly emit: Emit) {
    const { connection, timelines, people } = client;
    connection.on("ready", () => {
      this.#retryReads();
      for (const room of withoutLine(this.#rooms).slice(0, LAST_LINES_AT_START)) this.#wantLastLine(room);
    });
    connection.on("down", () => this.#stale.clear());
    connection.on("frame", (frame) => this.#heard(frame));
    timelines.on("timeline", ({ room }) => this.#miscounted.delete(room) && this.#recount(room));
    timelines.on("entries", (event) => this.#entries(event));
    people.on("profiles", (profiles) => this.#set(applyProfiles(this.#rooms, profiles)));
  }

  /** Newest first. */
  get all(): ListedRoom[] {
    return this.#all;
  }

  get(room: Id): ListedRoom | undefined {
    return this.#rooms.get(room);
  }

  /** Adds a room from a REST answer, or removes it if the user has nothing to do with it. */
  learn(told: Room | MyRoom): void {
    const room = withRole(this.#rooms, told, this.client.me);
    this.client.people.learn(othersIn(room));
    this.client.people.watchAgain();
    this.#learned.add(room.id);
    this.#news.begin(room.id, room.head ?? 0);
    if (room.role || room.state === "invited") this.#set(listRoom(this.#rooms, room));
    else this.client.forgetRoom(room.id);
  }

  drop(room: Id): void {
    this.#set(dropRoom(this.#rooms, room));
  }

  /** Forgets all rooms. */
  clear(): void {
    this.#rooms = new Map();
    this.#all = [];
    this.#news.clear();
    this.#reads.clear();
    this.#unconfirmed.clear();
  }

  async load(): Promise<void> {
    const learned = new Set<Id>();
    this.#learned = learned;
    let rooms: RoomMap = new Map();
    let cursor: string | null | undefined;
    do {
      const page = await this.client.rest.rooms(cursor);
      for (const room of page.items) {
        this.#news.begin(room.id, room.head ?? 0);
        const known = this.#rooms.get(room.id);
        rooms = listRoom(known ? new Map(rooms).set(room.id, known) : rooms, room);
      }
      this.client.people.learn(page.items.flatMap(othersIn));
      cursor = page.next;
    } while (cursor);
    // Rooms that were joined while the list was being loaded are not in it.
    const entered = [...this.#rooms].filter(([id]) => learned.has(id) && !rooms.has(id));
    this.#set(new Map([...rooms, ...entered]));
  }

  markRead(room: Id, seq: Seq): void {
    if (seq <= Math.max(this.#reads.get(room) ?? 0, this.#rooms.get(room)?.read_seq ?? 0)) return;
    this.#set(applyRead(this.#rooms, room, seq, this.#unread(room, seq)));
    if (this.#reads.size === 0) this.clock.setTimeout(() => this.#tellReads(), READS_EVERY_MS);
    this.#reads.set(room, seq);
  }

  /**
   * Where to resume: the positions of open rooms from their timelines, and the heads of as many others as fit into a frame.
   */
  resume(): Record<Id, Resume> {
    const open = this.client.timelines.resume();
    const others = this.all.filter((room) => room.role && !this.client.timelines.isOpen(room.id));
    const resume = new Map<Id, Resume>(Object.entries(open));
    let bytes = JSON.stringify(open).length;
    for (const room of others) {
      const position = { after: room.head, open: false };
      bytes += JSON.stringify({ [room.id]: position }).length;
      if (resume.size === RESUME_ROOMS || bytes > RESUME_BYTES) break;
      resume.set(room.id, position);
    }
    return Object.fromEntries(resume);
  }

  #heard(frame: ServerFrame): void {
    switch (frame.type) {
      case "opened":
        if (frame.durability === "ephemeral" && frame.head < (this.#rooms.get(frame.room)?.head ?? 0)) this.#reset(frame.room, frame.head);
        // The server sends no `heads` for an open room, so nothing else would add it to the list.
        if (!this.#rooms.has(frame.room)) void this.#learnOf(frame.room);
        return this.#set(applyOpened(this.#rooms, frame.room, frame.role));
      case "heads": return this.#heads(frame.rooms);
      case "reset": return this.#reset(frame.room, frame.head);
      case "read_mark":
        if (frame.seq >= (this.#unconfirmed.get(frame.room) ?? 0)) this.#unconfirmed.delete(frame.room);
        return this.#set(applyReadMark(this.#rooms, frame, this.#unread(frame.room, frame.seq)));
      case "error":
        // It may refuse a `read`, which has no `id`.
        if (frame.retry_after_ms && !frame.id) {
          this.clock.clearTimeout(this.#retryTimer);
          this.#retryTimer = this.clock.setTimeout(() => this.#retryReads(), frame.retry_after_ms);
        }
    }
  }

  /** The log of a room has restarted. Messages after `seen` are reported as new. */
  #reset(room: Id, head: Seq, seen = head): void {
    this.#reads.delete(room);
    this.#unconfirmed.delete(room);
    this.#news.reset(room, seen);
    this.#set(applyReset(this.#rooms, room, head));
  }

  #entries({ room, entries, live }: TimelinesEvents["entries"]): void {
    this.#set(applyEntries(this.#rooms, room, entries, this.client.me, live));
    this.#tellNews(room, entries);
    const listed = this.#rooms.get(room);
    if (live && listed && deletesUnread(listed, entries)) this.#miscounted.add(room);
    // The people of a group conversation are its title.
    const isChanged = entries.some((entry) => (bodyOf(entry, "membership")?.user ?? this.client.me) !== this.client.me);
    if (live && isChanged && this.#rooms.get(room)?.people) void this.#learnAgain(room);
  }

  #retryReads(): void {
    for (const [room, seq] of this.#unconfirmed) if (this.#rooms.has(room) && !this.#reads.has(room)) this.#reads.set(room, seq);
    this.#unconfirmed.clear();
    this.#tellReads();
  }

  #tellReads(): void {
    for (const [room, seq] of this.#reads) {
      if (!this.client.connection.send({ type: "read", room, seq })) return;
      this.#reads.delete(room);
      const listed = this.#rooms.get(room);
      // A retry must not mark newer messages as read: it stops at this head, and skips ephemeral rooms, which reuse positions.
      if (listed?.durability === "durable") this.#unconfirmed.set(room, Math.min(seq, listed.head));
    }
  }

  #heads(heads: Head[]): void {
    const before = this.#rooms;
    this.#set(applyHeads(this.#rooms, heads));
    for (const { room } of heads) {
      const known = before.get(room);
      // A direct room counts as a common one when both have opened it or written in it.
      if (known?.peer) this.client.people.watchAgain(known.peer.id);
      // Who is invited may have become a member.
      if (!known?.role) void this.#learnOf(room);
      else if (isLineOutdated(known, this.#rooms.get(room) ?? known) && !this.client.timelines.isOpen(room)) this.#wantLastLine(room);
    }
  }

  /** Adds a room that the list lacks, such as one that the user was invited to, or has joined on another device. */
  async #learnOf(room: Id): Promise<void> {
    const told = await this.client.rest.room(room).catch(() => null);
    // The answer to an earlier request may arrive late.
    if (!told || (!told.role && this.#rooms.get(room)?.role)) return;
    // A new conversation begins with a message to the user; in another room, earlier ones are not new.
    this.#news.begin(room, (told.visibility === "direct" || told.people ? told.read_seq : told.head) ?? 0);
    this.learn(told);
    // Its unread messages are news.
    if (this.#rooms.has(room) && (!told.last || told.unread)) this.#wantLastLine(room);
  }

  /** One request for each room at a time, and one more for all that has changed meanwhile. */
  async #learnAgain(room: Id): Promise<void> {
    const isRunning = this.#relearning.has(room);
    this.#relearning.set(room, isRunning);
    if (isRunning) return;
    const told = await this.client.rest.room(room).catch(() => null);
    if (told && this.#rooms.has(room)) this.learn(told);
    const isOutdated = this.#relearning.get(room);
    this.#relearning.delete(room);
    if (isOutdated) await this.#learnAgain(room);
  }

  /** Counts the unread messages of an open room, or asks the server if some are not loaded. */
  #recount(room: Id): void {
    const seq = this.#rooms.get(room)?.read_seq ?? 0;
    const counted = this.#unread(room, seq);
    if (counted) this.#set(applyRead(this.#rooms, room, seq, counted));
    else void this.#learnAgain(room);
  }

  #wantLastLine(room: Id): void {
    if (this.#stale.size === 0) this.clock.setTimeout(() => void this.#readLastLine(), LAST_LINE_EVERY_MS);
    this.#stale.add(room);
  }

  /** Requests the last message of a room that is not open, for the list. One room at a time, to stay below the server's limit. */
  async #readLastLine(): Promise<void> {
    const [room] = this.#stale;
    if (room === undefined) return;
    this.#stale.delete(room);
    if (this.#stale.size) this.clock.setTimeout(() => void this.#readLastLine(), LAST_LINE_EVERY_MS);
    const shown = this.#rooms.get(room)?.last?.seq ?? 0;
    const page = await this.requests.history(room, undefined, LAST_LINE_ENTRIES).catch(() => null);
    if (!page) return;
    const now = this.#rooms.get(room);
    // Unlike a head in `heads`, which may be late, this one proves that the log has begun anew.
    if (now && page.head < shown) this.#reset(room, now.head, Math.min(now.read_seq, page.head));
    this.#set(applyEntries(this.#rooms, room, page.entries, this.client.me, false));
    this.#tellNews(room, page.entries);
    const listed = this.#rooms.get(room);
    if (listed && isLineBefore(listed, page)) await this.#learnAgain(room);
  }

  #tellNews(room: Id, entries: readonly Entry[]): void {
    for (const entry of entries) {
      const user = bodyOf(entry, "membership")?.user;
      if (user) this.client.people.watchAgain(user === this.client.me ? undefined : user);
    }
    const news = this.#news.among(room, entries, this.client.me);
    if (news.length) this.emit("news", { room, entries: news });
  }

  #unread(room: Id, seq: Seq): Unread | null {
    return unreadIn(this.client.timelines.get(room), seq, this.client.me);
  }

  #set(rooms: RoomMap): void {
    if (rooms === this.#rooms) return;
    const all = inOrder(rooms);
    if (!isEqual(all, this.#all)) [this.#rooms, this.#all] = [rooms, all];
    this.emit("rooms", this.all);
  }
}
