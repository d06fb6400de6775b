/**
 * The frames of the protocol as types. `decode.ts` checks them at run time, and tests compare both with the examples in
 * `protocol/fixtures/`, which the server's tests use, too.
 */
import type { ERROR_CODES } from "./errorcodes.js";

/** 32 lowercase hexadecimal digits. */
export type Id = string;
/** Sequence number of an entry in its room: 1, 2, 3, … without holes. As a position, 0 is the beginning of the log. */
export type Seq = number;
/** Milliseconds since the Unix epoch, by the server's clock. */
export type Millis = number;

/** The WebSocket subprotocol for JSON in text frames. */
export const SUBPROTOCOL = "rookery.v1.json";

/** The kinds that this version knows. Entries of other kinds are passed on unchanged. */
export type Kind = "message" | "reply" | "edit" | "deletion" | "reaction" | "membership" | "room" | (string & {});
/** A JSON object. */
export type Body = Record<string, unknown>;

/** One entry of a room's log. */
export interface Entry {
  seq: Seq;
  at: Millis;
  from: Id;
  kind: Kind;
  /** The earlier entry that a reply, edit, deletion or reaction is about. */
  target?: Seq;
  /** Missing if `masked` says why. */
  body?: Body;
  masked?: "deleted" | "erased";
  /** Only in answers that have a message as it is now, such as pins: when its body was last replaced. */
  edited_at?: Millis;
  /** The sender's writer and number. Only the sender receives them, and only in entries that are read from the log. */
  writer?: Id;
  n?: number;
  /** Set by this client on what people have written in an encrypted room. */
  encryption?: EntryEncryption;
  /** The body as the server has it. Only present if this device can't read the entry; the text of such a message is a lock. */
  sealed?: Body;
}

/**
 * `decrypted`: its author is proven · `out_of_place`: the same, but the author saw other messages before it · `waiting`: its key is yet
 * to come · `withheld`: from before the user was let in · `rejected`: forged, moved, repeated, damaged or not encrypted.
 */
export type EntryEncryption = "decrypted" | "out_of_place" | "waiting" | "withheld" | "rejected";

export type Role = "member" | "admin" | "owner";
export type Visibility = "public" | "private" | "direct";
export type HistoryAccess = "all" | "since_joined";
export type Durability = "durable" | "ephemeral";
export type PresenceStatus = "online" | "away" | "dnd" | "invisible" | "offline";

/** The body of a `membership` entry. */
export interface MembershipChange {
  user: Id;
  change: "joined" | "invited" | "left" | "kicked" | "banned" | "unbanned" | "muted" | "unmuted" | "role" | "blocked" | "unblocked";
  role?: Role;
  until?: Millis;
  invite?: Id;
  /** An administrator of the server has done this, who needs no rights in the room. */
  by_administrator?: boolean;
  /** The earlier messages that the new member has not read count as unread. */
  unread?: boolean;
}

/** Who may do something in a room. Its administrators and owners always may. */
export type RoomPermission = "default" | "members" | "admins";
/** The server omits the values that are `default`. */
export interface RoomPermissions {
  /** By default, members. With `admins`, members still react, edit their messages, and reply in threads without `also_in_room`. */
  post?: RoomPermission;
  /** By default, administrators. */
  pin?: RoomPermission;
  /** By default, administrators. Only they create invitation links. */
  invite?: RoomPermission;
  /** By default, members in rooms of up to 20 people. */
  mention_all?: RoomPermission;
}

/** The body of a `room` entry: the settings that have changed. */
export interface RoomChange {
  created?: boolean;
  deleted?: boolean;
  name?: string;
  topic?: string;
  visibility?: Visibility;
  history?: HistoryAccess;
  slow_mode_s?: number;
  /** Null if the room has no picture any more. */
  avatar?: string | null;
  archived?: boolean;
  /** Replaces all earlier permissions. */
  permissions?: RoomPermissions;
}

/** Why a request or message was refused. Later versions may add codes. */
export type ErrorCode = (typeof ERROR_CODES)[number] | (string & {});
/** Codes after which the same request may succeed later. */
export const TRANSIENT_CODES: ReadonlySet<ErrorCode> = new Set(["rate_limited", "overloaded", "unavailable"]);

/** The limits of the server, from `welcome`. */
export interface Limits {
  frame_bytes: number;
  body_bytes: number;
  open_rooms: number;
  window_sends: number;
  window_bytes: number;
  page_entries: number;
  watched_users: number;
}

/** How often something may happen: on average, and at once. */
export interface Rate {
  per_second: number;
  burst: number;
}

/** The rate limits of the server, from `welcome`. Beyond them, it answers `rate_limited` and says how long to wait. */
export interface Rates {
  /** All frames of one connection. */
  frames: Rate;
  /** Messages of one user, over all connections. */
  sends: Rate;
  opens: Rate;
  history: Rate;
  pings: Rate;
}

/** The default limits, used until `welcome` arrives. */
export const DEFAULT_LIMITS: Limits = {
  frame_bytes: 64 * 1024,
  body_bytes: 16 * 1024,
  open_rooms: 50,
  window_sends: 32,
  window_bytes: 256 * 1024,
  page_entries: 200,
  watched_users: 500,
};

/** The position of the client in one room. */
export interface Resume {
  after: Seq;
  open: boolean;
  incarnation?: number;
  /** `at` of the entry `after`. If the log has another entry there, because a backup was restored, the server answers with `reset`. */
  check?: number;
}

export type HistoryFrom = { before: Seq } | { after: Seq } | { around: Seq };

/** The first frame of a connection. */
interface Identify {
  type: "identify";
  id?: number;
  token?: string;
  ticket?: string;
  client?: string;
  resume?: Record<Id, Resume>;
  changes?: boolean;
  drafts?: boolean;
  receipts?: boolean;
  /** Asks for `latest` frames. */
  latest?: boolean;
  /** Asks for `totals` instead of the first `heads`, if the user has more than 100 rooms. */
  totals?: boolean;
  /** Asks for short `latest` frames of large rooms. */
  previews?: boolean;
  /** Asks for the frames of unfinished messages. */
  streamed?: boolean;
  view?: ViewRequest | undefined;
}

/** Which lists a view has: so many rooms, inbox items and followed threads, and the user's own data. */
export interface ViewRequest {
  rooms?: number;
  inbox?: number;
  threads?: number;
  /** A snapshot leaves out the threads that are read. */
  only_unread_threads?: boolean;
  drafts?: boolean;
  later?: boolean;
  settings?: boolean;
  /** The client keeps inbox items new by itself. Otherwise `read` finishes the items that its mark passes. */
  keeps?: boolean;
  /** The tags of the items that the client has. */
  known?: string[];
}

/** Frames of the client. */
export type ClientFrame =
  | Identify
  /** Asks for the `profiles` of at most 20 users of an open room. */
  | { type: "authors"; id: number; room: Id; users: Id[] }
  /** `check`: the check value of the position, as in `Resume`. */
  | { type: "open"; id: number; room: Id; after?: Seq; incarnation?: number; check?: number }
  | { type: "close"; id: number; room: Id }
  | SendFrame
  | { type: "history"; id: number; room: Id; from?: HistoryFrom; limit?: number }
  | ({ type: "view" } & ViewRequest)
  | { type: "read"; room: Id; seq: Seq }
  | { type: "typing"; room: Id }
  | { type: "watch"; users: Id[] }
  | { type: "unwatch"; users: Id[] }
  | { type: "status"; status: PresenceStatus }
  | { type: "refresh"; id: number; token: string }
  | { type: "ping"; id?: number };

/** Sends a message. Room, writer and `n` identify it: a repeat gets the same answer, and is not stored again. */
export interface SendFrame {
  type: "send";
  room: Id;
  writer: Id;
  n: number;
  kind: Kind;
  target?: Seq;
  body: Body;
  /** The last entry that the author had been shown. The message moves their read mark only if no other user's message follows that entry. */
  seen?: Seq;
  traceparent?: string;
}

export interface Welcome {
  type: "welcome";
  id?: number;
  version: number;
  user: Id;
  device: Id;
  session: Id;
  server_time: Millis;
  expires_at: Millis;
  heartbeat_ms: number;
  limits: Limits;
  rates: Rates;
  /** The connection has the view that it has asked for. */
  view?: boolean;
}
export interface Opened {
  type: "opened";
  id?: number;
  room: Id;
  incarnation: number;
  durability: Durability;
  head: Seq;
  after: Seq;
  role: Role;
}
export interface Closed {
  type: "closed";
  id?: number;
  room: Id;
  code?: ErrorCode;
}
export interface Entries {
  type: "entries";
  room: Id;
  incarnation: number;
  entries: Entry[];
}
export interface Gap {
  type: "gap";
  room: Id;
  after: Seq;
  upto: Seq;
}
export interface Reset {
  type: "reset";
  room: Id;
  head: Seq;
  incarnation: number;
}
/** `mentions`: how many of the unread messages mention the user; missing if none does. */
export interface Head {
  room: Id;
  head: Seq;
  unread: number;
  mentions?: number;
}
/** What is new in a thread that the user follows: the newest reply, or how far another device has read it. */
export interface ThreadHead {
  room: Id;
  root: Seq;
  head?: Seq;
  read?: Seq;
}
/** `rooms` is empty in a frame about threads. */
export interface Heads {
  type: "heads";
  rooms: Head[];
  threads?: ThreadHead[];
}
/**
 * The new entries of a room that is not open, before the `heads` frame that announces them. They are consecutive, and end at
 * or after that head. They may overlap earlier entries or leave a gap, and the server may omit the frame.
 */
export interface Latest {
  type: "latest";
  room: Id;
  entries: Entry[];
}
/** Sums over all rooms that the user has joined, including muted and archived ones. */
export interface RoomTotals {
  rooms: number;
  unread_rooms: number;
  unread: number;
  mentions: number;
}
export interface Totals extends RoomTotals {
  type: "totals";
}
export interface Ack {
  type: "ack";
  room: Id;
  writer: Id;
  n: number;
  seq: Seq;
  at: Millis;
}
export interface Refused {
  type: "refused";
  room: Id;
  writer: Id;
  n: number;
  code: ErrorCode;
  message: string;
  /** Nothing was or will be stored under this `n`, and the next message may use it. */
  definite: boolean;
  expected?: number;
  seq?: Seq;
  retry_after_ms?: number;
}
/** A page of the log, in a frame or from REST. */
export interface PageOfLog {
  room: Id;
  incarnation: number;
  head: Seq;
  first: Seq;
  entries: Entry[];
}
export interface Page extends PageOfLog {
  type: "page";
  id?: number;
}
export interface ReadMark {
  type: "read_mark";
  room: Id;
  seq: Seq;
  unread: number;
  mentions?: number;
}
/** Another member has read a room up to `seq`. */
export interface Receipt {
  user: Id;
  seq: Seq;
}
export interface UserPresence {
  user: Id;
  status: PresenceStatus;
  last_seen?: Millis;
}
/** What has to be loaded again: the profiles of watched users or the user's own, and the user's preferences. */
export interface Changed {
  type: "changed";
  profiles?: Id[];
  preferences?: boolean;
  /** Also the user's drafts and followed threads, because a server has failed that may have changed them. */
  all?: boolean;
}
/** Changes of the items that a client has asked for with `view`. They apply in the order of the fields. */
export interface ViewChanges {
  type: "view";
  outdated?: string[];
  remove?: string[];
  items?: Record<string, unknown>;
  updates?: Record<string, Body>;
  tags?: Record<string, string>;
  complete?: boolean;
}
/** An unfinished message with its text so far. Only clients that use `@rookery/sdk/streamed` receive this frame and the next two. */
export interface StreamedWhole {
  type: "streamed";
  room: Id;
  id: Id;
  /** Rises when another writer starts again. Within one version, the text only grows. */
  version: number;
  from: Id;
  at: Millis;
  target?: Seq;
  /** The user who may stop it, besides the room's administrators. */
  asked_by?: Id;
  body: Body;
  status?: string;
}
/** Appends `text`, and replaces or removes the status. */
export interface StreamedText {
  type: "streamed_text";
  room: Id;
  id: Id;
  text: string;
  status?: string;
}
/** `seq`: its entry; missing if the message was discarded. */
export interface StreamedEnd {
  type: "streamed_end";
  room: Id;
  id: Id;
  seq?: Seq;
}
export interface Goodbye {
  type: "goodbye";
  code: number;
  reason: string;
  reconnect: boolean;
  after_ms: number;
}
export interface ErrorFrame {
  type: "error";
  id?: number;
  code: ErrorCode;
  message: string;
  room?: Id;
  retry_after_ms?: number;
}

/** Frames of the server. */
export type ServerFrame =
  | Welcome
  | Opened
  | Closed
  | Entries
  | Gap
  | Reset
  | Heads
  | Ack
  | Refused
  | Page
  | ReadMark
  | Changed
  | Latest
  | Totals
  | StreamedWhole
  | StreamedText
  | StreamedEnd
  /** Each user is a `Profile`. */
  | { type: "profiles"; id: number; users: { id: Id }[] }
  | ViewChanges
  /** All users whom the user has blocked. */
  | { type: "blocks"; users: Id[] }
  | { type: "typing"; room: Id; user: Id }
  | { type: "receipt"; room: Id; user: Id; seq: Seq }
  /** Without a `version`, the draft was deleted. */
  | { type: "draft"; room: Id; thread?: Seq; version?: string }
  | { type: "presence"; users: UserPresence[] }
  | { type: "status"; status: PresenceStatus }
  | { type: "refreshed"; id: number; expires_at: Millis }
  | { type: "pong"; id?: number; server_time: Millis }
  | Goodbye
  | ErrorFrame;
