/**
 * Keeps the list of rooms and their newest entries in storage, for a start without a network. Apart from unconfirmed read marks, this is
 * only a cache, of one user. It is one record, so that its parts always fit together.
 */
import { blocksOf } from "../blocks/index.js";
import type { Client } from "../client.js";
import { maskDeleted } from "../messages/fold.js";
import { lastSeq, type Timeline } from "../messages/timeline.js";
import type { Entry, Id, Millis, PageOfLog, Seq } from "../protocol/wire.js";
import type { OwnProfile, Profile } from "../rest/resources.js";
import type { ListedRoom } from "../rooms/roomlist.js";
import { timeOfDay, type Clock } from "../runtime/platform.js";
import type { Records } from "./records.js";

const RECORD = "history";
/** Rooms of the list that are kept: those with the latest activity. */
const ROOMS = 100;
/** Rooms whose entries are kept: those that were open last. */
const TIMELINES = 20;
/** Entries that are kept of each: the newest. */
const ENTRIES = 100;
/** Most characters of JSON of all entries, and of the list. Android can't read a row of more than 2 MB. */
const PART_LENGTH = 250_000;
/** What the server has not confirmed for this long is dropped, because it may have been deleted there. */
const MAX_AGE_MS = 30 * 86_400_000;
/** Changes within this time share a write. */
const SAVE_MS = 2_000;

interface SavedTimeline {
  timeline: Timeline;
  /** When the room was last open on a connection. */
  at: Millis;
}

/** The record. It contains no token. */
export interface Snapshot {
  at: Millis;
  user: OwnProfile;
  device: Id;
  rooms: ListedRoom[];
  timelines: SavedTimeline[];
  profiles: Profile[];
  /** The timelines have the entries of these users, too. Records of earlier versions have only `blocked`. */
  blockedIds?: Id[];
  /** Their profiles, if the app uses `blocksOf`. */
  blocked?: Profile[];
  /** The read marks that the server has not confirmed, by room. */
  reads?: Record<Id, Seq>;
}

/** Ephemeral and encrypted rooms promise that their texts are not stored in the clear. */
const mayKeepTexts = (room: ListedRoom | undefined): boolean => !!room?.role && room.durability === "durable" && !room.encrypted;

const authorsOf = (entries: readonly Entry[]): Id[] => [...new Set(entries.map(({ from }) => from))];

/** Returns a function that takes items from the start of each list, until `PART_LENGTH` is used up. */
function budget(): <T>(items: readonly T[]) => T[] {
  let left = PART_LENGTH;
  return (items) => items.filter((item) => (left -= JSON.stringify(item).length) >= 0);
}

/** Replaces the entries of a timeline with their versions in a page, and drops those that the user can't read any more. */
function withPage(timeline: Timeline, page: PageOfLog): Timeline {
  const current = new Map(page.entries.map((entry) => [entry.seq, entry]));
  const entries = timeline.entries.filter(({ seq }) => seq >= page.first).map((entry) => current.get(entry.seq) ?? entry);
  // A deletion may have arrived while the page was in flight.
  return { ...timeline, first: page.first, base: lastSeq(timeline) - entries.length, entries: maskDeleted(entries, entries) };
}

/** See the top of this file. */
export class StoredHistory {
  /** The rooms with a timeline, and when each was last open on a connection. */
  #openAt = new Map<Id, Millis>();
  /** Timelines that came from storage, with the last of their stored entries, until the server has confirmed them. */
  #unchecked = new Map<Id, Seq>();
  #checking = new Set<Id>();
  /** Collected from events, because `people.profile` may start a request. */
  #profiles = new Map<Id, Profile>();
  #reads = new Map<Id, Seq>();
  /** The record that was read at the start, until a newer one is written. */
  #shown: Snapshot | null = null;
  #timer: unknown = null;

  /** `isCurrent`: whether the client's list of rooms is from the server. Before that, only read marks are written. */
  constructor(
    private readonly records: Records,
    private readonly clock: Clock,
    private readonly client: Client,
    private readonly isCurrent: () => boolean,
  ) {
    client.on("rooms", () => this.#changed());
    client.people.blocked.on("changed", () => this.#changed());
    client.on("timeline", ({ timeline }) => this.#timelineChanged(timeline));
    client.connection.on("frame", (frame) => {
      const isSettled = frame.type === "reset" || (frame.type === "read_mark" && frame.seq >= (this.#reads.get(frame.room) ?? 0));
      if (isSettled && this.#reads.delete(frame.room)) this.#changed();
    });
    client.people.on("profiles", (profiles) => {
      for (const profile of profiles) this.#profiles.set(profile.id, profile);
      this.#changed();
    });
  }

  /** Null if nothing is stored, or if storage fails. */
  async read(): Promise<Snapshot | null> {
    const snapshot = await this.records.inTurn(RECORD, () => this.records.read<Snapshot>(RECORD)).catch(() => null);
    const isFresh = ({ at }: { at: Millis }): boolean => timeOfDay(this.clock) - at < MAX_AGE_MS;
    return snapshot && { ...snapshot, rooms: isFresh(snapshot) ? snapshot.rooms : [], timelines: snapshot.timelines.filter(isFresh) };
  }

  /** Gives the client the stored profiles and timelines. When it opens one of these rooms, it resumes after the stored entries. */
  show(snapshot: Snapshot): void {
    const { profiles, timelines, blocked, blockedIds = blocked?.map(({ id }) => id) ?? [], reads = {} } = (this.#shown = snapshot);
    this.#reads = new Map(Object.entries(reads));
    if (blocked && this.client.people.blocked.preload) blocksOf(this.client).restore(blocked);
    this.client.people.blocked.set(blockedIds);
    this.client.people.learn(profiles);
    for (const { timeline, at } of timelines) {
      this.#openAt.set(timeline.room, at);
      this.#unchecked.set(timeline.room, lastSeq(timeline));
      this.client.timelines.set(timeline.room, timeline);
    }
  }

  /** The read marks that the server has not confirmed, by room. */
  get reads(): ReadonlyMap<Id, Seq> {
    return this.#reads;
  }

  /** Keeps a read mark until the server confirms it. */
  keepRead(room: Id, seq: Seq): void {
    this.#reads.set(room, seq);
    this.#changed();
  }

  /** Returns the read marks, and forgets them. */
  takeReads(): [Id, Seq][] {
    const reads = [...this.#reads];
    this.#reads.clear();
    return reads;
  }

  /** Writes the changes that are waiting. After a failure, the next change writes them. */
  flush(): void {
    if (this.#timer === null) return;
    this.clock.clearTimeout(this.#timer);
    this.#timer = null;
    const { session } = this.client.auth;
    if (!session) return;
    if (this.isCurrent()) this.#shown = null;
    else if (!this.#shown || !this.#reads.size) return;
    const text = JSON.stringify({
      ...(this.#shown ?? this.#snapshot(session.user, session.device)),
      reads: Object.fromEntries(this.#reads),
    });
    this.records.inTurn(RECORD, () => this.records.set(RECORD, text)).catch(() => {});
  }

  /** Deletes the record. */
  async clear(): Promise<void> {
    for (const known of [this.#openAt, this.#unchecked, this.#profiles, this.#reads]) known.clear();
    this.#shown = null;
    await this.records.inTurn(RECORD, () => this.records.remove(RECORD)).catch(() => {});
  }

  #changed(): void {
    this.#timer ??= this.clock.setTimeout(() => this.flush(), SAVE_MS);
  }

  #timelineChanged({ room, live }: Timeline): void {
    if (live && this.#unchecked.has(room)) void this.#check(room);
    else if (live) this.#openAt.set(room, timeOfDay(this.clock));
    this.#changed();
  }

  /** Reads stored entries and their authors again: erasure and retention change them without an entry that a resume would deliver. */
  async #check(room: Id): Promise<void> {
    if (this.#checking.has(room)) return;
    this.#checking.add(room);
    const { rest, people, timelines } = this.client;
    const { base, entries } = timelines.get(room);
    const end = Math.min(this.#unchecked.get(room)!, base + entries.length);
    try {
      for (let after = base; after < end;) {
        const page = await rest.entries(room, { after }, end - after);
        if (page.incarnation !== timelines.get(room).incarnation) break;
        timelines.set(room, withPage(timelines.get(room), page));
        after = page.entries.at(-1)?.seq ?? end;
      }
      if (entries.length) people.learn((await rest.users(authorsOf(entries.slice(0, ENTRIES)))).items);
      this.#unchecked.delete(room);
      this.#timelineChanged(timelines.get(room));
    } catch {
      // The next change of the timeline tries again, and every new connection brings one.
    }
    this.#checking.delete(room);
  }

  #snapshot(user: OwnProfile, device: Id): Snapshot {
    const timelines = this.#recentTimelines();
    const hasTimeline = ({ id }: ListedRoom): boolean => timelines.some(({ timeline }) => timeline.room === id);
    const all = this.client.rooms.map((room) => (mayKeepTexts(room) ? room : { ...room, last: null }));
    const rooms = budget()([...all.filter(hasTimeline), ...all.filter((room) => !hasTimeline(room))].slice(0, ROOMS));
    const authors = authorsOf([...rooms.flatMap(({ last }) => last ?? []), ...timelines.flatMap(({ timeline }) => timeline.entries)]);
    const profiles = budget()(authors.flatMap((author) => this.#profiles.get(author) ?? []));
    return {
      at: timeOfDay(this.clock),
      user,
      device,
      rooms,
      timelines,
      profiles,
      ...this.#blocked(new Set(authors)),
    };
  }

  /** The authors of stored entries come first, because the others may not fit. */
  #blocked(authors: ReadonlySet<Id>): Pick<Snapshot, "blockedIds" | "blocked"> {
    const { ids, preload } = this.client.people.blocked;
    const fitting = <T extends { id: Id }>(users: readonly T[]): T[] =>
      budget()([...users.filter(({ id }) => authors.has(id)), ...users.filter(({ id }) => !authors.has(id))]);
    return {
      blockedIds: fitting([...ids].map((id) => ({ id }))).map(({ id }) => id),
      ...(preload && { blocked: fitting(blocksOf(this.client).users) }),
    };
  }

  #recentTimelines(): SavedTimeline[] {
    const take = budget();
    const recent = [...this.#openAt]
      .filter(([room]) => mayKeepTexts(this.client.room(room)))
      .sort(([, a], [, b]) => b - a)
      .slice(0, TIMELINES);
    return recent.flatMap(([room, at]) => {
      const whole = this.client.timeline(room);
      const entries = take(whole.entries.slice(-ENTRIES).reverse()).reverse();
      const timeline = { ...whole, base: lastSeq(whole) - entries.length, entries, hole: null, ahead: [], live: false };
      return entries.length ? [{ timeline, at }] : [];
    });
  }
}
