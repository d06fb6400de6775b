/** The JSON objects of the backend's API. Fields that a change leaves out keep their values. */
import type { TimelinePage } from "../messages/pages.js";
import type { Profile } from "../rest/resources.js";
import type { WithOwnData } from "../protocol/owndata.js";
import type { Body, Id, Kind, Millis, Role, Seq } from "../protocol/wire.js";
import type { TextStream } from "../writing/source.js";

/** The product's own id of a user, room or message: 1 to 255 bytes. 42 and "42" are the same; responses have the text. */
export type ExternalId = string | number | bigint;

export interface TokenOptions {
  /** The name that other users see. */
  name?: string | undefined;
  /** An http(s) URL, which clients load themselves. */
  picture?: string | undefined;
  /** In seconds, at most 3,600. Default: 600. */
  lifetime?: number;
}

export interface UserChange extends WithOwnData<"user"> {
  name?: string;
  picture?: string;
  /** The user can't sign in. */
  disabled?: boolean;
}
export interface BackendUser extends WithOwnData<"user"> {
  id: string;
  /** The id that clients see. */
  user_id: Id;
  name: string;
  picture?: string;
  disabled: boolean;
}
export interface UnreadRoom {
  room: string;
  unread: number;
  mentions: number;
}

export interface BackendRoomChange extends WithOwnData<"room"> {
  name?: string;
  topic?: string;
  /** At most 100 users to add. New ones are created, and nobody is removed. */
  members?: readonly ExternalId[];
  archived?: boolean;
}
export interface BackendRoom extends WithOwnData<"room"> {
  id: string;
  /** The id that clients see. */
  room_id: Id;
  name: string;
  topic: string | null;
  archived: boolean;
  created_at: Millis;
}
export interface BackendMember {
  /** Null for an account that is not this backend's. */
  user: string | null;
  user_id: Id;
  role: Role;
}

export interface SendOptions extends WithOwnData<"message"> {
  /** A room stores only the first message with this id. Default: a random one, so each call sends a new message. */
  id?: ExternalId;
  /** Default: the system. */
  from?: ExternalId;
  reply_to?: Seq;
  /** Puts the reply into the thread of `reply_to`. */
  thread?: boolean;
  mentions?: readonly ExternalId[];
}
/** `trusted` can change only in system messages. */
export interface MessageChange extends WithOwnData<"message"> {
  text?: string;
}
/** A text is sent by the system. */
export type Answer = string | ({ text: string } & Omit<SendOptions, "id" | "reply_to" | "thread">);
/** An answer that readers see while it grows. */
export type StreamedAnswer = TextStream | ({ text: TextStream } & Omit<SendOptions, "id" | "reply_to" | "thread">);

/** Its items name users by the ids that clients see. The profiles of this backend's users have its own ids, too. */
export interface BackendMessages extends TimelinePage {
  users: (Profile & { external_id?: string })[];
}

/** An entry in one of the backend's rooms, or a message that a user has not read. */
export interface BackendEvent {
  /** The same whenever this event is delivered: use it as an idempotency key. */
  id: string;
  /** Ignore types that you don't know. */
  type: Kind | "unread";
  room: string;
  seq: Seq;
  at: Millis;
  /** Null for the system, and for accounts that are not this backend's. */
  from: string | null;
  from_id: Id;
  system: boolean;
  /** The backend has sent this message as an answer, in the name of a user. */
  answer?: boolean;
  target?: Seq;
  /** The text of the body; empty if there is none. */
  text: string;
  /** Missing if `masked` says why. */
  body?: Body & WithOwnData<"message">;
  masked?: "deleted" | "erased";
  /** Whom a `membership` or `unread` event is about. */
  user?: string | null;
}
export interface EventBatch {
  events: BackendEvent[];
  /** The position after these events. */
  cursor: string;
  /** Events before these have expired, or the server was restored from a backup. */
  gap?: true;
}

export interface Webhook {
  url: string;
  /** For `verifyWebhook`. */
  secret: string;
  /** Failed deliveries since the last successful one. */
  failures: number;
  last_error?: string;
}
