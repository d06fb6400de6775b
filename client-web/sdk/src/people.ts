/** Profiles, presence and typing of other users. */
import { Authors } from "./authors.js";
import { BlockList } from "./blocklist.js";
import type { Connection } from "./connection/connection.js";
import { defined } from "./runtime/defined.js";
import { Emitter } from "./runtime/emitter.js";
import type { Platform } from "./runtime/platform.js";
import { Refreshes } from "./rooms/refreshes.js";
import type { Profile } from "./rest/resources.js";
import type { Rest } from "./rest/rest.js";
import { isEqual, snapshots } from "./runtime/snapshots.js";
import type { Id, ServerFrame, UserPresence } from "./protocol/wire.js";

/** How long somebody counts as typing: the server does not say when they stop. */
export const TYPING_MS = 5_000;
/** Most profiles of one request. */
const PROFILES_AT_ONCE = 100;
/** People rename themselves: a profile that is used after this time is requested again, unless its user is watched. */
const FRESH_MS = 5 * 60_000;
/** A profile that has come this short a time before its user is watched is not requested again. */
const JUST_LOADED_MS = 1_000;
/** Users who have to be watched again within this time share a frame. */
const WATCH_AGAIN_MS = 250;

export interface PeopleEvents {
  /** Profiles that are new or have changed. */
  profiles: Profile[];
  presence: UserPresence[];
  typing: { room: Id; users: Id[] };
  /** More users are watched than the server allows. */
  too_many: { limit: number };
}

/** Lists of members omit whether a bot belongs to a user or to a room, and own data, so such a profile still has to be requested. */
const isIncomplete = ({ bot, owner, room_bot, system, external, status }: Profile): boolean =>
  external || system ? status === undefined : !!bot && !owner && !room_bot;

/** See the top of this file. */
export class People extends Emitter<PeopleEvents> {
  readonly blocked: BlockList;
  #profiles = new Map<Id, Profile>();
  /** When each profile was requested, or part of another answer. */
  #askedAt = new Map<Id, number>();
  #wished = new Set<Id>();
  /** Watched users whose profiles could not be loaded. */
  #failed = new Set<Id>();
  #refreshes: Refreshes;
  #authors: Authors;
  #presence = new Map<Id, UserPresence>();
  #watched = new Map<Id, number>();
  #typing = new Map<string, { room: Id; user: Id; timer: unknown }>();
  #typists = snapshots<Id[]>();
  /** Users to watch again. */
  #doubted = new Set<Id>();

  constructor(
    private readonly platform: Platform,
    private readonly connection: Connection,
    private readonly rest: Rest,
  ) {
    super();
    this.#refreshes = new Refreshes(platform, connection);
    this.#authors = new Authors(platform.clock, connection);
    this.blocked = new BlockList(connection);
    this.blocked.on("changed", () => {
      for (const { room, user } of this.#typing.values()) if (this.blocked.has(user)) this.#stopped(room, user);
    });
    connection.on("ready", () => this.#watchAll());
    // Without a connection, presence is unknown.
    connection.on("down", () => this.#forgetLive());
  }

  /** The profile of a user, if it is loaded. Requests it if it is missing or old; the event `profiles` follows. */
  profile(user: Id): Profile | undefined {
    const askedAt = this.#askedAt.get(user);
    if (askedAt === undefined || (this.platform.clock.now() - askedAt >= FRESH_MS && !this.#isAnnounced(user))) this.#wish(user);
    else if (this.#authors.isNew(user) && !this.#watched.has(user)) this.#wish(user);
    return this.#profiles.get(user);
  }

  /** Whether a user has written in a room since it was opened. Then `profile` keeps their profile current without `watch`, at a lower cost. */
  isAuthor(user: Id): boolean {
    return this.#authors.has(user);
  }

  /** Requests a profile now. The event `profiles` follows if it has changed. */
  async refresh(user: Id): Promise<void> {
    this.learn([await this.rest.user(user)]);
  }

  /** Adds profiles that were part of another answer. */
  learn(told: Profile[]): void {
    const profiles = told.map((profile) => this.#complete(profile));
    const news = profiles.filter((profile) => !isEqual(this.#profiles.get(profile.id), profile));
    for (const profile of news) this.#profiles.set(profile.id, profile);
    for (const profile of profiles) if (!isIncomplete(profile)) this.#askedAt.set(profile.id, this.platform.clock.now());
    if (news.length) this.emit("profiles", news);
  }

  /** Requests the watched profiles that may have changed without a connection. The client calls this when it has those of its list of rooms. */
  catchUp(): void {
    for (const user of this.#outdated(this.#first())) this.#wish(user);
  }

  /** With the known values of the fields that some responses omit. */
  #complete(profile: Profile): Profile {
    const { status, owner, room_bot, data, trusted } = this.#profiles.get(profile.id) ?? {};
    // A response with `status` is complete: own data that it lacks was removed.
    return { ...defined({ status, owner, room_bot }), ...(profile.status === undefined && defined({ data, trusted })), ...profile };
  }

  presence(user: Id): UserPresence | undefined {
    return this.#presence.get(user);
  }

  /**
   * Receives the presence of these users, and changes of their profiles, until the returned function is called. Users beyond the server's
   * limit `watched_users` wait for a free place, and the client emits a `fault`.
   */
  watch(users: Id[]): () => void {
    const fresh = users.filter((user) => !this.#watched.has(user));
    for (const user of users) this.#watched.set(user, (this.#watched.get(user) ?? 0) + 1);
    const room = Math.max(0, this.#most() - (this.#watched.size - fresh.length));
    this.#tell("watch", fresh.slice(0, room));
    if (fresh.length > room) this.emit("too_many", { limit: this.#most() });
    for (const user of this.#outdated(fresh)) this.#wish(user);
    let watching = true;
    return () => {
      if (watching) this.#unwatch(users);
      watching = false;
    };
  }

  /**
   * Asks again for the presence of a watched user who may have been hidden, or of all such users. The server hides people without a
   * common room, and does not say when there is one. The client calls this when it hears of new members.
   */
  watchAgain(user?: Id): void {
    if (!this.#doubted.size) this.platform.clock.setTimeout(() => this.#watchDoubted(), WATCH_AGAIN_MS);
    for (const one of user ? [user] : this.#watched.keys()) this.#doubted.add(one);
  }

  /** Who is typing. The same array until the event `typing`. */
  typing(room: Id): Id[] {
    return this.#typists(
      room,
      [...this.#typing.values()].filter((one) => one.room === room).map((one) => one.user),
    );
  }

  /** Forgets the blocks and all profiles: what they show depends on who has asked. */
  clear(): void {
    this.#profiles.clear();
    this.#askedAt.clear();
    this.#failed.clear();
    this.blocked.clear();
  }

  heard(frame: ServerFrame): void {
    this.blocked.heard(frame);
    this.#authors.heard(frame);
    if (frame.type === "presence") {
      for (const one of frame.users) if (!isEqual(this.#presence.get(one.user), one)) this.#presence.set(one.user, one);
      this.emit("presence", frame.users);
    } else if (frame.type === "typing") this.#typed(frame.room, frame.user);
    else if (frame.type === "changed") for (const user of frame.profiles ?? []) this.#wish(user);
    // Perhaps the answer to `watch`, which has no `id`.
    else if (frame.type === "error" && frame.retry_after_ms && !frame.id && !frame.room) this.watchAgain();
    // Whoever has sent a message has stopped typing.
    else if (frame.type === "entries") for (const entry of frame.entries) this.#stopped(frame.room, entry.from);
  }

  #most(): number {
    return this.connection.welcome?.limits.watched_users ?? 500;
  }

  /** The watched users, as many as the server takes. */
  #first(): Id[] {
    return [...this.#watched.keys()].slice(0, this.#most());
  }

  /** Whether the server announces changes of this user's profile. */
  #isAnnounced(user: Id): boolean {
    return this.#watched.has(user) ? this.#watched.size <= this.#most() : this.#authors.has(user);
  }

  #watchAll(): void {
    const users = this.#first();
    this.#tell("watch", users);
    if (this.#watched.size > users.length) this.emit("too_many", { limit: this.#most() });
    for (const user of this.#failed) this.#wish(user);
    this.#failed.clear();
  }

  #tell(type: "watch" | "unwatch", users: Id[]): void {
    if (users.length) this.connection.send({ type, users });
  }

  #watchDoubted(): void {
    const users = this.#first().filter((user) => {
      const { status = "offline", last_seen } = this.#presence.get(user) ?? {};
      return this.#doubted.has(user) && status === "offline" && !last_seen;
    });
    this.#doubted.clear();
    this.#tell("watch", users);
  }

  /** Those whose profiles may have changed while they were not watched. */
  #outdated(users: Id[]): Id[] {
    const now = this.platform.clock.now();
    return users.filter((user) => now - (this.#askedAt.get(user) ?? now) >= JUST_LOADED_MS);
  }

  #unwatch(users: Id[]): void {
    const gone: Id[] = [];
    const told = new Set(this.#first());
    for (const user of users) {
      const left = this.#watched.get(user)! - 1;
      if (left > 0) this.#watched.set(user, left);
      else if (this.#watched.delete(user) && told.has(user)) gone.push(user);
    }
    this.#tell("unwatch", gone);
    // Users beyond the server's limit get the free places.
    this.#tell(
      "watch",
      this.#first().filter((user) => !told.has(user)),
    );
  }

  #forgetLive(): void {
    const seen = [...this.#presence.keys()].map((user): UserPresence => ({ user, status: "offline" }));
    this.#presence.clear();
    if (seen.length) this.emit("presence", seen);
    for (const { room, user } of this.#typing.values()) this.#stopped(room, user);
  }

  #typed(room: Id, user: Id): void {
    if (this.blocked.has(user)) return;
    const key = `${room} ${user}`;
    this.platform.clock.clearTimeout(this.#typing.get(key)?.timer);
    const timer = this.platform.clock.setTimeout(() => this.#stopped(room, user), TYPING_MS);
    this.#typing.set(key, { room, user, timer });
    this.emit("typing", { room, users: this.typing(room) });
  }

  #stopped(room: Id, user: Id): void {
    const key = `${room} ${user}`;
    this.platform.clock.clearTimeout(this.#typing.get(key)?.timer);
    if (this.#typing.delete(key)) this.emit("typing", { room, users: this.typing(room) });
  }

  #wish(user: Id): void {
    if (this.#wished.size === 0) this.platform.clock.setTimeout(() => void this.#askWished(), 0);
    this.#wished.add(user);
  }

  async #askWished(): Promise<void> {
    const ids = [...this.#wished].slice(0, PROFILES_AT_ONCE);
    if (!ids.length) return;
    const now = this.platform.clock.now();
    for (const id of ids) {
      this.#wished.delete(id);
      this.#askedAt.set(id, now);
    }
    try {
      const authors = await this.#authors.request(ids.filter((id) => !this.#watched.has(id)));
      const others = ids.filter((id) => !authors.some((author) => author.id === id));
      this.learn(authors);
      if (others.length) this.learn((await this.rest.users(others)).items);
    } catch {
      // The next call of `profile` requests it again.
      for (const id of ids) this.#askedAt.delete(id);
      for (const id of ids) if (this.#watched.has(id)) this.#failed.add(id);
      if (this.#failed.size) this.#refreshes.run("profiles", () => this.#askFailed());
    }
    if (this.#wished.size) void this.#askWished();
  }

  async #askFailed(): Promise<void> {
    while (this.#failed.size) {
      const ids = [...this.#failed].slice(0, PROFILES_AT_ONCE);
      this.learn((await this.rest.users(ids)).items);
      for (const id of ids) this.#failed.delete(id);
    }
  }
}
