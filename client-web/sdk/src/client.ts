/** The client as its own parts see it. They depend on this interface instead of the class in `rookery.ts`, which imports them. */
import type { Auth } from "./auth/auth.js";
import type { LiveSession, SignedOutReason } from "./auth/authtypes.js";
import type { Connection, ConnectionState } from "./connection/connection.js";
import type { Emitter } from "./runtime/emitter.js";
import type { Message } from "./messages/messages.js";
import type { PendingMessage } from "./sending/pendinglist.js";
import type { People } from "./people.js";
import type { List, MyRoom, RoomFilter } from "./rest/resources.js";
import type { Rest } from "./rest/rest.js";
import type { ListedRoom } from "./rooms/roomlist.js";
import type { Timeline } from "./messages/timeline.js";
import type { Timelines } from "./messages/timelines.js";
import type { Entry, ErrorCode, Head, Id, PresenceStatus, Seq, ThreadHead } from "./protocol/wire.js";
import type { View } from "./view.js";

export interface RookeryEvents {
  /** `retryAt`: the time of day of the next attempt, by the local clock. */
  state: { state: ConnectionState; retryAt?: number; reason?: string };
  session: LiveSession;
  signed_out: { reason: SignedOutReason };
  /** The list of rooms, or `roomTotals`, has changed. */
  rooms: ListedRoom[];
  /** Rooms that have new entries, or are new to the user. `rooms` has them afterwards, unless the client lists only opened rooms. */
  heads: Head[];
  /** The messages of a room as users see them: stored ones, then those that are being sent. */
  messages: { room: Id; messages: readonly Message[] };
  /**
   * New messages of other users in any room. If many arrive at once in a room that is not open, the event has only the last ones.
   */
  news: { room: Id; entries: Entry[] };
  /** The log of a room. */
  timeline: { room: Id; timeline: Timeline };
  /** The messages of a room that are not in its timeline yet. */
  pending: { room: Id; pending: PendingMessage[] };
  sent: { local: string; room: Id; seq?: Seq };
  closed: { room: Id; code: ErrorCode };
  reset: { room: Id };
  /** Too many entries were missed to load them all. Read them with `loadOlder`. */
  skipped: { room: Id; after: Seq; upto: Seq };
  /** What is new in threads that the user follows. */
  threads: ThreadHead[];
  status: { status: PresenceStatus };
  /** The user's preferences have changed on some device: `rest.preferences` has them. */
  preferences: void;
  /** An error in the server or in this client, for logs. */
  fault: { what: string; detail: unknown };
}

/** Lets a part announce the client's events. */
export interface Events {
  emit<Name extends keyof RookeryEvents>(name: Name, event: RookeryEvents[Name]): void;
  hasListeners(name: keyof RookeryEvents): boolean;
}

/** `Rookery` documents these members. */
export interface Client extends Pick<Emitter<RookeryEvents>, "on" | "once"> {
  readonly auth: Auth;
  readonly rest: Rest;
  readonly people: People;
  readonly connection: Connection;
  readonly timelines: Timelines;
  readonly view: View;
  readonly me: Id;
  readonly rooms: ListedRoom[];
  readonly hasMoreRooms: boolean;
  findRooms(filter: RoomFilter): Promise<List<MyRoom>>;
  room(room: Id): ListedRoom | undefined;
  learnRoom(room: MyRoom): void;
  forgetRoom(room: Id): void;
  loadRooms(): Promise<void>;
  timeline(room: Id): Timeline;
  isEncrypted(room: Id): Promise<boolean>;
  start(): Promise<void>;
  restore(user: Id): Promise<void>;
  forgetUser(user: Id): Promise<void>;
}
