/**
 * The decrypted messages that the search on this device covers. They are only in memory. What it requests depends on the rooms that are
 * searched, and never on a query's words or hits.
 */
import { Refusal, type Entry, type Id, type Millis, type PageOfLog, type Profile, type Rookery, type Seq } from "@rookery/sdk";
import { RoomIndex } from "./roomindex.js";

/** Estimated memory of all rooms: about 50,000 short messages. When it is full, the oldest messages are dropped. */
const MOST_BYTES = 32 * 2 ** 20;
/** Entries of a request. The page does not respond while they are decrypted. */
const PAGE = 100;
/** A room with more new entries than these is read anew from its end. */
const MOST_MISSED = 10 * PAGE;
/** Wait after a request that exceeded the rate limit, if the server does not say how long. */
const AGAIN_MS = 1_000;
const ATTEMPTS = 5;

/** How much of some rooms is searched. */
export interface Coverage {
  /** The messages that are searched, and those among the loaded ones that this device can't decrypt. */
  messages: number;
  unreadable: number;
  /** The time from which it has all messages; null if there are no older ones. Infinite while it has nothing of a room. */
  since: Millis | null;
  /** The part of the rooms' entries that it has, from 0 to 1. */
  progress: number;
}

export interface IndexOptions {
  /** Consecutive entries of a room that the page has anyway. */
  loaded(room: Id): readonly Entry[];
  /** Called when messages have left the index, or may have to. */
  onForget(): void;
  mostBytes?: number;
}

/** Its asynchronous methods must not overlap. */
export class DeviceIndex {
  readonly #rooms = new Map<Id, RoomIndex>();
  /** The rooms that were searched when the index last had no space for them. */
  #tooLarge: readonly Id[] | null = null;
  /** The users whose accounts were last seen enabled. */
  readonly #enabled = new Set<Id>();

  constructor(
    private readonly client: Rookery,
    private readonly options: IndexOptions,
  ) {
    client.on("rooms", () => this.#forgetWhere((room) => !client.room(room)?.role));
    client.on("reset", ({ room }) => this.forget(room));
    client.on("signed_out", () => this.#forgetWhere(() => true));
    client.people.on("profiles", (profiles) => profiles.forEach((profile) => this.#noteProfile(profile)));
  }

  room(room: Id): RoomIndex | undefined {
    return this.#rooms.get(room);
  }

  forget(room: Id): void {
    this.#forgetWhere((id) => id === room);
  }

  /** Whether there is no space for older messages of these rooms. */
  isFull(rooms: readonly Id[]): boolean {
    return !!this.#tooLarge?.every((room) => rooms.includes(room));
  }

  coverage(rooms: readonly Id[]): Coverage {
    let [messages, unreadable, since, read, total] = [0, 0, -Infinity, 0, 0];
    for (const room of rooms) {
      const index = this.#rooms.get(room) ?? new RoomIndex(this.#head(room));
      const readable = index.messages.filter((message) => index.versionOf(message)).length;
      messages += readable;
      unreadable += index.messages.length - readable;
      read += index.last - index.base;
      total += index.last - Math.min(index.first - 1, index.base);
      if (index.hasOlder) since = Math.max(since, index.since);
    }
    return { messages, unreadable, since: since === -Infinity ? null : since, progress: total ? read / total : 1 };
  }

  /** Takes the entries that the page has, and requests those that were added since the last search, with their edits and deletions. */
  async update(rooms: readonly Id[]): Promise<void> {
    for (const room of rooms) {
      const [head, loaded] = [this.#head(room), this.options.loaded(room)];
      if (head - (this.#rooms.get(room)?.last ?? head) > MOST_MISSED) this.#rooms.delete(room);
      const end = loaded.at(-1)?.seq ?? -1;
      if (end >= head && !this.#rooms.has(room)) this.#rooms.set(room, new RoomIndex(end));
      if (!this.isFull(rooms)) this.#rooms.get(room)?.add(loaded);
    }
    for (const room of rooms) await this.#catchUp(room);
    this.#makeSpace(rooms);
    for (const room of rooms) this.#requestAuthors(room);
  }

  /**
   * Requests one page: the newest of a room that has less, or with `goesBack` the next older one of the room that reaches back least.
   * Returns false if there is nothing to request.
   */
  async extend(rooms: readonly Id[], goesBack: boolean): Promise<boolean> {
    const open = rooms
      .filter((room) => this.client.room(room)?.role)
      .map((room) => ({ room, index: this.#rooms.get(room) ?? new RoomIndex(this.#head(room)) }))
      .filter(({ index }) => index.hasOlder && (goesBack || index.last - index.base < PAGE));
    if (!open.length || this.isFull(rooms)) return false;
    const { room, index } = open.reduce((one, other) => (other.index.since > one.index.since ? other : one));
    this.#rooms.set(room, index);
    const page = await this.#request(room, { before: index.base + 1 });
    index.first = index.add(page.entries) ? page.first : index.base + 1;
    index.trim(page.first - 1);
    this.#makeSpace(rooms);
    this.#requestAuthors(room);
    return true;
  }

  async #catchUp(room: Id): Promise<void> {
    const [index, head] = [this.#rooms.get(room), this.#head(room)];
    while (index && index.last < head) {
      const page = await this.#request(room, { after: index.last });
      // Retention has removed entries that it lacks, or the log has begun anew.
      if (!index.add(page.entries)) return void this.#rooms.delete(room);
      index.trim((index.first = page.first) - 1);
    }
  }

  /** All of them, because requests for the authors of the hits would tell the server who has used the words. */
  #requestAuthors(room: Id): void {
    for (const author of this.#rooms.get(room)?.authors ?? []) {
      const profile = this.client.people.profile(author);
      if (profile) this.#noteProfile(profile);
    }
  }

  /** An erasure adds no entry. Its only sign is that the profile becomes disabled. */
  #noteProfile({ id, disabled }: Profile): void {
    if (!disabled) this.#enabled.add(id);
    else if (this.#enabled.delete(id)) this.#forgetWhere((_, { authors }) => authors.has(id));
  }

  #head(room: Id): Seq {
    return this.client.room(room)?.head ?? 0;
  }

  async #request(room: Id, from: { before: Seq } | { after: Seq }): Promise<PageOfLog> {
    for (let attempt = 1; ; attempt++) {
      try {
        return await this.client.rest.entries(room, from, PAGE);
      } catch (error) {
        if (!(error instanceof Refusal) || error.code !== "rate_limited" || attempt === ATTEMPTS) throw error;
        await new Promise((resolve) => setTimeout(resolve, error.retryAfterMs ?? AGAIN_MS));
      }
    }
  }

  /** Drops the rooms that are not searched now, and then the oldest messages of the largest room. */
  #makeSpace(searched: readonly Id[]): void {
    const { mostBytes = MOST_BYTES } = this.options;
    while ([...this.#rooms.values()].reduce((sum, { bytes }) => sum + bytes, 0) > mostBytes) {
      const other = [...this.#rooms.keys()].find((room) => !searched.includes(room));
      if (other) this.#rooms.delete(other);
      else {
        const largest = [...this.#rooms.values()].reduce((one, next) => (next.bytes > one.bytes ? next : one));
        largest.trim(Math.min(largest.base + PAGE, largest.last));
      }
      this.#tooLarge = other ? null : searched;
    }
  }

  #forgetWhere(isGone: (room: Id, index: RoomIndex) => boolean): void {
    const gone = [...this.#rooms].filter(([room, index]) => isGone(room, index));
    if (!gone.length) return;
    for (const [room] of gone) this.#rooms.delete(room);
    this.#tooLarge = null;
    this.options.onForget();
  }
}
