/** The JSON objects of the REST API for users, rooms and messages. */
import type { WithOwnData } from "../protocol/owndata.js";
import type { Durability, Entry, HistoryAccess, Id, Millis, Role, RoomPermissions, RoomTotals, Seq, Visibility } from "../protocol/wire.js";

/** A user's status text. */
export interface StatusText {
  text: string;
  /** When it expires. Missing: it stays until the user changes it. */
  until?: Millis;
}
/** The public profile of a user. Only a backend's users have own data, and lists of members omit it. */
export interface Profile extends WithOwnData<"user"> {
  id: Id;
  name: string;
  display_name: string;
  colour: string;
  /** The id of the user's picture; `rookery.avatarUrl(avatar)` is its URL. */
  avatar?: string;
  /** The user's job title. Only `rest.user`, `rest.me` and `rest.changeMe` return this field and the next. */
  title?: string;
  /** An IANA name, such as `Europe/Berlin`. */
  time_zone?: string;
  /** The account is disabled: the user can't sign in, and reads nothing. */
  disabled?: boolean;
  /** The account is suspended: the user reads nothing until their identity provider signs them in again. */
  suspended?: boolean;
  /** The account is a program. Missing for human users. */
  bot?: true;
  /** The bot's owner. Only `rest.user` returns this field. */
  owner?: Id;
  /** The bot of a webhook or command: only the server writes its messages. Only `rest.user` and `rest.users` return this field. */
  room_bot?: boolean;
  /** The account knows only its own rooms, and the people in them. */
  guest?: true;
  /** The user of a backend. Their `name` is generated, and not meant to be shown. */
  external?: true;
  /** The URL of the picture that a backend has named for its user. */
  picture?: string;
  /** The account of a backend itself, which writes its system messages. */
  system?: true;
  /** Null for none. Some responses omit this field, such as lists of members. */
  status?: StatusText | null;
}
/** The user's own profile. */
export interface OwnProfile extends Profile {
  full_name?: string;
  email?: string;
  created_at: Millis;
  permissions: Permissions;
}
/** What the user may do on this server. */
export interface Permissions {
  /** `limited`: only the activity log and reports. Missing for users who are not administrators. */
  administration?: "full" | "limited";
  /** Whether the user may create invitation links to the server. */
  invite: boolean;
  create_rooms: boolean;
  create_bots: boolean;
  /** The account has to set up a second factor. Otherwise the session expires at its next refresh. */
  needs_second_factor?: boolean;
  /** For administrators: none of them has saved the server's settings yet. */
  needs_setup?: boolean;
}
/** The name and look that the administrators have given the server. */
export interface ServerInfo {
  name?: string;
  /** As `#rrggbb`. */
  colour?: string;
  /** The id of a square picture; `rookery.avatarUrl(logo)` is its URL. */
  logo?: string;
  /** An administrator has named a meeting service: `GET /v1/call-service`. */
  calls?: boolean;
}
/** The user's e-mail address. It is used only after the user has confirmed it by the link in a mail. */
export interface EmailState {
  email?: string;
  confirmed: boolean;
  /** The mails about unread messages that the user has chosen. Missing if the server sends none. */
  digest?: DigestChoice;
}
/** Mails about unread mentions and direct messages: none, with the names of the rooms, or also with the messages. */
export type DigestChoice = "off" | "rooms" | "messages";
/** A signed-in device. */
export interface Device {
  device: Id;
  label: string;
  created_at: Millis;
  last_used_at: Millis;
  current: boolean;
  /** It has to sign in again, and keeps its encryption keys until then. */
  expired?: boolean;
}
/** Only a backend's rooms have own data. */
export interface Room extends WithOwnData<"room"> {
  id: Id;
  name?: string | null;
  topic?: string | null;
  visibility: Visibility;
  durability: Durability;
  history: HistoryAccess;
  slow_mode_s: number;
  created_at: Millis;
  created_by: Id;
  member_count?: number | null;
  /** The id of the room's picture; `rookery.avatarUrl(avatar)` is its URL. */
  avatar?: string;
  /** It is encrypted end to end, permanently. Missing otherwise. */
  encrypted?: boolean;
  /** The room is read-only. Missing or false otherwise. */
  archived?: boolean;
  /** Missing or empty if all have their defaults. */
  permissions?: RoomPermissions;
  /** The product's own id, if a backend has created the room. */
  external_id?: string;
}
/** A room, with the user's membership. `role` is null without one. */
export interface MyRoom extends Room {
  role: Role | null;
  /** `invited`: the user may join; the room is in the list until then. Missing in responses that are not about a membership. */
  state?: "joined" | "invited" | "banned" | "none";
  head?: Seq;
  unread?: number;
  /** How many of the unread messages mention the user. Missing if none does. */
  mentions?: number;
  read_seq?: Seq;
  last?: Entry | null;
  /** The other user of a direct room. */
  peer?: Profile | null;
  /** The other people in a group conversation. Only such rooms have this field. */
  people?: Profile[];
  /** Who has invited the user, until they join. */
  invited_by?: Profile;
}
/** Selects rooms of the user. All given fields have to match. */
export interface RoomFilter {
  /** A part of the room's name, or of the names of the other people in a conversation. */
  q?: string;
  unread?: true;
  /** An unread message mentions the user. */
  mentioned?: true;
  archived?: boolean;
  invited?: boolean;
  /** Direct rooms and group conversations. */
  direct?: boolean;
  encrypted?: boolean;
  /** At most 100. */
  ids?: readonly Id[];
  /** The previous page's `next`. */
  cursor?: string | null | undefined;
  /** At most 100. */
  limit?: number;
}
/** Rooms by latest activity. The numbers are about all rooms of the user, and are missing with the filter `ids`. */
export interface RoomPage extends List<MyRoom> {
  totals?: RoomTotals;
  invitations?: number;
  encrypted?: number;
}
export interface Member {
  user: Profile;
  role: Role;
  state: "joined" | "invited" | "banned";
  /** Only visible to administrators and to the member. */
  muted_until?: Millis | null;
  /** A user's bot whose owner is not a member. Only visible to administrators, and to all members of a group conversation. */
  without_owner?: boolean;
  /** In a search by `names`: the name that stands for this member. */
  matched?: string;
  /** The entry that led to this state. */
  since_seq: Seq;
}
export interface Invite {
  id: Id;
  created_by: Id;
  created_at: Millis;
  expires_at: Millis;
  max_uses?: number | null;
  uses: number;
}
/** A new invitation. No other response contains its secret. */
export interface NewInvite extends Invite {
  secret: string;
  url: string;
}
/** A new invitation link to the server. No other response contains its URL. */
export interface NewServerInvite {
  id: Id;
  url: string;
  expires_at: Millis;
  /** Missing: any number of people may use it. */
  max_uses?: number;
}
export interface InvitePreview {
  room: { id: Id; name?: string | null; topic?: string | null; member_count?: number | null };
  expires_at: Millis;
  /** Who has created the link. */
  invited_by?: Profile;
}
/** A message that somebody has reported. */
export interface MessageReport {
  room: Id;
  seq: Seq;
  /** Its words at the time of the report, even if it was edited or deleted since. Cards, the sender's name and file names have their own lines. */
  text: string;
  /** The message is encrypted. The server has decrypted it with the reporter's keys, and checked the author's signatures. */
  verified?: true;
  /** If it is `verified`: the reported versions before `text`, oldest first. */
  earlier_texts?: string[];
  author: Profile;
  reporter: Profile;
  at: Millis;
  /** In the reporter's words; may be empty. */
  reason: string;
  /** When it is deleted. */
  expires_at: Millis;
}
/** How many replies a thread has. */
export interface ThreadSummary {
  /** Its first message. */
  root: Seq;
  replies: number;
  last_seq: Seq;
}
/** A thread with a page of its replies, oldest first. */
export interface ThreadPage {
  root: Entry;
  entries: Entry[];
  replies: number;
  /** Whether the user is notified of new replies. */
  following: boolean;
  read_seq: Seq;
  /** The `after` of the next page. */
  next?: Seq | null;
}
/** A thread that the user follows. */
export interface FollowedThread {
  room: Id;
  root: Entry;
  replies: number;
  unread: number;
  last: Entry;
  read_seq: Seq;
  /** The unread replies that mention the user by name, and that only the thread shows. Missing if there are none. */
  mention_seqs?: Seq[];
}
/** A message that mentions the user, or a reply or reaction to a message of the user. */
export interface InboxItem {
  kind: "mention" | "reply" | "reaction";
  room: Id;
  entry: Entry;
  /** The user's message that a `reply` or `reaction` is about. */
  target?: Entry;
  /** Whether it is new: by its own state, or else by the read mark of its room or thread. */
  unread: boolean;
}
/** An inbox item with a state of its own, which counts instead of the read mark. It expires after 30 days. */
export interface InboxState {
  /** `mention` includes mentions of everybody. `message`: any other message that was named in `done` or `unread`. */
  kind: InboxItem["kind"] | "message";
  room: Id;
  entry: Entry;
  target?: Entry;
  unread: boolean;
}
/** Changes the states of a room's inbox items. The fields apply in this order, and none moves a read mark. */
export interface InboxChange {
  /** The items of the room and its threads that were kept new are done, up to this position. */
  done_upto?: Seq;
  /** The mentions and replies with `after < seq <= upto` in the room, or in `thread`, stay new wherever the read mark moves, unless they are done. */
  keep?: { after: Seq; upto: Seq; thread?: Seq };
  /** At most 100. */
  done?: Seq[];
  /** At most 100. */
  unread?: Seq[];
}
/** Hours without notifications, every day. */
export interface QuietHours {
  /** Such as `22:00`, in the user's time. */
  from: string;
  /** If this is earlier than `from`, they end on the next day. */
  until: string;
  /** The user's time minus UTC, in minutes. It changes with daylight saving time. */
  utc_offset: number;
  /** An IANA name, such as `Europe/Berlin`. With it, the hours follow daylight saving time. */
  time_zone?: string;
}
/** Whole days without notifications, every week. */
export interface QuietDays {
  days: ("mon" | "tue" | "wed" | "thu" | "fri" | "sat" | "sun")[];
  /** An IANA name, such as `Europe/Berlin`. */
  time_zone: string;
}
/** What the user wants to be notified of in a room. */
export interface RoomNotifications {
  /** Null for the default: `all` in direct rooms and group conversations, `mentions` in other rooms. */
  level: "all" | "mentions" | "nothing" | null;
  /** No notifications before this time. Null: the room is not muted. */
  muted_until: Millis | null;
}
/** What the user wants to be notified of, on all devices. */
export interface NotificationSettings {
  /** Null for none. */
  quiet_hours: QuietHours | null;
  /** Null for none. */
  quiet_days: QuietDays | null;
  /** No notifications before this time. Null once it has passed. */
  paused_until: Millis | null;
  /** Whether notifications contain the text of the message. */
  show_text: boolean;
  /** The rooms for which the user has chosen something. */
  rooms: (RoomNotifications & { room: Id })[];
}
/** A browser that gets notifications by Web Push. */
export interface PushTarget {
  id: string;
  endpoint: string;
  created_at: Millis;
}
/** A part of a text; `hit`: this part matches the search. */
export interface TextPart {
  text: string;
  hit?: boolean;
}
/** A message that a search has found. */
export interface FoundMessage {
  room: Id;
  seq: Seq;
  at: Millis;
  from: Id;
  /** The message that began the thread, if this is a reply in one. */
  thread?: Seq;
  edited?: boolean;
  /** Its text, or a part of it around the first hit. */
  text: TextPart[];
  /** The names of its files. */
  files: TextPart[][];
}
export interface FoundMessages extends List<FoundMessage> {
  /** Whether all messages are indexed. If not, some may be missing. */
  complete: boolean;
  /** With the option `public`, which also searches the public rooms that the user has not joined: those among this page's hits. */
  rooms?: Room[];
}
/** Values that applications store for a user on the server, by name. */
export interface Preferences {
  values: Record<string, unknown>;
}
export interface List<T> {
  items: T[];
  next?: string | null;
}

/** Sends a request and returns the JSON of the response. */
export type Ask = <T>(method: string, path: string, body?: unknown) => Promise<T>;
