/**
 * Requests the profiles of users who write in an open room, over the connection. All readers want them at the same moment, and the server
 * looks each up once. It then announces their changes for as long as the room is open.
 */
import type { Connection } from "./connection/connection.js";
import { Requests } from "./connection/requests.js";
import type { Id, Seq, ServerFrame } from "./protocol/wire.js";
import type { Profile } from "./rest/resources.js";
import { withStatus } from "./rest/rest.js";
import type { Clock } from "./runtime/platform.js";

/** Most users of one `authors` frame. */
const AUTHORS_AT_ONCE = 20;

/** See the top of this file. */
export class Authors {
  /** The head at which each open room was opened. */
  #heads = new Map<Id, Seq>();
  /** Those who have written or typed since then. */
  #authors = new Map<Id, { room: Id; isAsked?: true }>();
  #requests: Requests;

  constructor(clock: Clock, connection: Connection) {
    this.#requests = new Requests(clock, connection);
    connection.on("down", () => {
      this.#heads.clear();
      this.#authors.clear();
    });
  }

  has(user: Id): boolean {
    return this.#authors.has(user);
  }

  /** Whether this is an author whom `request` has not named yet. */
  isNew(user: Id): boolean {
    return this.has(user) && !this.#authors.get(user)!.isAsked;
  }

  heard(frame: ServerFrame): void {
    this.#requests.heard(frame);
    if (frame.type === "opened") this.#heads.set(frame.room, frame.head);
    if (frame.type === "typing") this.#wrote(frame.room, frame.user, Infinity);
    if (frame.type === "entries") for (const { from, seq } of frame.entries) this.#wrote(frame.room, from, seq);
    if (frame.type === "closed" && this.#heads.delete(frame.room)) {
      for (const [user, { room }] of this.#authors) if (room === frame.room) this.#authors.delete(user);
    }
  }

  /** The profiles of the new authors among these users. Those whom the server leaves out no longer count as authors. */
  async request(wanted: Id[]): Promise<Profile[]> {
    const fresh = wanted.filter((user) => this.isNew(user));
    const room = this.#authors.get(fresh[0]!)?.room;
    if (!room) return [];
    const users = fresh.filter((user) => this.#authors.get(user)!.room === room).slice(0, AUTHORS_AT_ONCE);
    for (const user of users) this.#authors.set(user, { room, isAsked: true });
    const others = this.request(fresh);
    const frame = await this.#requests.ask((id) => ({ type: "authors", id, room, users })).catch(() => {});
    const profiles = frame?.type === "profiles" ? (frame.users as Profile[]).map(withStatus) : [];
    for (const user of users) if (!profiles.some(({ id }) => id === user)) this.#authors.delete(user);
    return [...profiles, ...(await others)];
  }

  #wrote(room: Id, user: Id, seq: Seq): void {
    if (seq > (this.#heads.get(room) ?? Infinity) && !this.#authors.has(user)) this.#authors.set(user, { room });
  }
}
