/** The JSON objects of the backend's API. Fields that a change leaves out keep their values. */
import type { TimelinePage } from "../messages/pages.js";
import type { Profile } from "../rest/resources.js";
import type { WithOwnData } from "../protocol/owndata.js";
import type { Body, Id, Kind, Millis, Role, Seq } from "../protocol/wire.js";
import type { TextStream } from "../writing/source.js";
import type { Card } from "./cards.js";
import type { NewFile, StoredFile } from "./files.js";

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
  /** The user is a program. Clients label it, and it has no `unread` events and no read receipts. */
  bot?: boolean;
}
export interface BackendUser extends WithOwnData<"user"> {
  id: string;
  /** The id that clients see. */
  user_id: Id;
  name: string;
  picture?: string;
  disabled: boolean;
  bot?: boolean;
}
export interface UnreadRoom {
  room: string;
  unread: number;
  mentions: number;
}

export interface BackendRoomChange extends WithOwnData<"room"> {
  name?: string;
  topic?: string;
  /** At most 100 users to add. New ones are created. */
  members?: readonly ExternalId[];
  /** Removes your users who are not among `members`. Staff stay. */
  only_members?: boolean;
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
  /** The user name of a member of the staff. */
  staff?: string;
  /** This agent can't work for the backend any more. */
  disabled?: boolean;
  bot?: boolean;
}
export interface MemberChange {
  role?: "member" | "admin";
  /** The earlier messages are unread for a new member. */
  unread?: boolean;
}
/** An account of the server that an administrator has allowed this backend to add to its rooms. */
export interface StaffMember {
  /** The user name. */
  name: string;
  display_name: string;
  user_id: Id;
}

export interface BackendSettings {
  /** For how long a message stays unread before an `unread` event reports it. */
  unread_after_s: number;
  /** Members see how far the others have read, in rooms of up to 20 users. */
  read_receipts: boolean;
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
  /** New files are uploaded first. Stored files must have been uploaded with the same `from`. */
  files?: readonly (NewFile | StoredFile)[];
  /** Only without `from`. The text is shown above them. */
  cards?: readonly Card[];
  /** `false` leaves the read mark of `from` where it is, as an automatic reply should. */
  markRead?: boolean;
}
/** `trusted` can change in system messages, and in messages that were sent with it. */
export interface MessageChange extends WithOwnData<"message"> {
  text?: string;
  /** Replaces all files. Upload new ones with the author as `from`. */
  files?: readonly StoredFile[];
  cards?: readonly Card[];
}
/** A text is sent by the system. */
export type Answer = string | ({ text: string } & Omit<SendOptions, "id" | "reply_to" | "thread">);
/** An answer that readers see while it grows. */
export type StreamedAnswer = TextStream | ({ text: TextStream } & Omit<SendOptions, "id" | "reply_to" | "thread">);

/** Its items name users by the ids that clients see. The profiles of this backend's users have its own ids, too. */
export interface BackendMessages extends TimelinePage {
  users: (Profile & { external_id?: string })[];
}

/** An entry in one of the backend's rooms, a message that a user has not read, a report, block or erasure, or a room that has lost its last agent. */
export interface BackendEvent {
  /** The same whenever this event is delivered: use it as an idempotency key. */
  id: string;
  /** Ignore types that you don't know. */
  type: Kind | "unread" | "report" | "block" | "unblock" | "erasure" | "unattended";
  /** Empty for `block`, `unblock` and `erasure`, whose `seq` is 0. */
  room: string;
  seq: Seq;
  at: Millis;
  /** Null for the system, and for accounts that are not this backend's. */
  from: string | null;
  from_id: Id;
  /** The author's user name, if the author is staff. */
  from_staff?: string;
  system: boolean;
  /** The backend has sent this message as an answer, in the name of a user. */
  answer?: boolean;
  target?: Seq;
  /** The text of the body; empty if there is none. */
  text: string;
  /** Missing if `masked` says why. */
  body?: Body & WithOwnData<"message">;
  masked?: "deleted" | "erased";
  /** Whom a `membership` or `unread` event is about, or who has reported or blocked. */
  user?: string | null;
  /** Instead of `user`, for staff: the user name. */
  staff?: string;
  /** The author of the reported message, or the blocked user. */
  other?: string | null;
  /** Instead of `other`, for staff: the user name. */
  other_staff?: string;
  /** In `erasure` and `unattended`: the account's id on the server. Your own id and the user name are erased with it. */
  user_id?: string;
  /** Why the message was reported. */
  reason?: string;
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

export interface MessageHookOptions {
  secret?: string;
  /** For how long the server waits for the verdict: 100 to 3,000. Default: 1,500. */
  timeout_ms?: number;
  /** What happens to a message if the hook fails or is late. Default: `reject`. */
  on_failure?: "reject" | "accept";
}
export interface MessageHook extends Required<MessageHookOptions> {
  url: string;
  last_error?: string;
  last_failed_at?: Millis;
}
/** A backend's credentials for Firebase Cloud Messaging, without the private key. */
export interface FcmCredentials {
  project_id: string;
  client_email: string;
  private_key_id?: string;
  created_at: Millis;
  /** Why a notification has failed lately, if one has since they were set. */
  last_error?: string;
  last_failed_at?: Millis;
}
/** What a user wants to send. It is not stored yet, and may never be. */
export interface ProposedMessage {
  /** The same in each request for this message. */
  id: string;
  type: "message" | "reply" | "edit" | "reaction";
  room: string;
  from: string;
  text: string;
  target?: Seq;
  body: Body & WithOwnData<"message">;
}
/** The JSON of a message hook's response. The sender sees `reason`. `body` replaces the whole body. */
export type MessageVerdict =
  | { action: "accept" }
  | ({ action: "replace"; text?: string; body?: Body; reason?: string } & Pick<WithOwnData<"message">, "data">)
  | { action: "reject"; reason?: string };
