/** The REST API, with one method for each route. A failed request throws a `Refusal`. */
import { dayOffsets } from "./days.js";
import { checkPage } from "../protocol/decode.js";
import type { FileInfo, FileLinkList, FilePlace, UploadLimits } from "../files/fileinfo.js";
import { botRequests, botTokenRequests, commandRequests, incomingHookRequests, outgoingHookRequests } from "./integrations.js";
import type { TimelinePage, TimelineQuery } from "../messages/pages.js";
import type { DataOf } from "../protocol/owndata.js";
import type {
  Ask,
  Device,
  DigestChoice,
  EmailState,
  FollowedThread,
  FoundMessages,
  InboxChange,
  InboxItem,
  InboxState,
  Invite,
  InvitePreview,
  List,
  Member,
  MessageReport,
  MyRoom,
  NewInvite,
  NewServerInvite,
  NotificationSettings,
  OwnProfile,
  Preferences,
  Profile,
  PushTarget,
  QuietDays,
  QuietHours,
  Room,
  RoomNotifications,
  StatusText,
  ThreadPage,
  ThreadSummary,
  RoomFilter,
  RoomPage,
} from "./resources.js";
import { draftRequests } from "./drafts.js";
import { scheduledRequests } from "./scheduled.js";
import type {
  Body,
  Durability,
  Entry,
  HistoryAccess,
  HistoryFrom,
  Id,
  Kind,
  Millis,
  PageOfLog,
  Receipt,
  Role,
  RoomPermissions,
  Seq,
} from "../protocol/wire.js";

type Query = Record<string, string | number | boolean | readonly string[] | undefined | null>;

function query(values: Query): string {
  const given = Object.entries(values).filter(([, value]) => value !== undefined && value !== null);
  return given.length ? `?${new URLSearchParams(given as string[][])}` : "";
}

/** Sets `status` to null in a profile whose response omits an empty status. */
export const withStatus = (profile: Profile): Profile => ({ status: null, ...profile });

/** See the top of this file. */
export class Rest {
  readonly bots;
  readonly botTokens;
  readonly incomingHooks;
  readonly outgoingHooks;
  readonly commands;
  readonly scheduled;
  readonly drafts;

  constructor(private readonly ask: Ask) {
    this.bots = botRequests(ask);
    this.botTokens = botTokenRequests(ask);
    this.incomingHooks = incomingHookRequests(ask);
    this.outgoingHooks = outgoingHookRequests(ask);
    this.commands = commandRequests(ask);
    this.scheduled = scheduledRequests(ask);
    this.drafts = draftRequests(ask);
  }

  me = () => this.ask<OwnProfile>("GET", "/v1/me");
  /** An empty `title` or `time_zone` removes it. */
  changeMe = (change: { display_name?: string; full_name?: string; colour?: string; title?: string; time_zone?: string }) =>
    this.ask<OwnProfile>("PATCH", "/v1/me", change);
  /** Replaces the own data of a backend's user. */
  setMyData = (data: DataOf<"user">) => this.ask<void>("PUT", "/v1/me/data", { data });
  changePassword = (old_password: string, new_password: string) => this.ask<void>("PUT", "/v1/me/password", { old_password, new_password });
  /** An empty text clears the status. */
  setStatusText = (status: StatusText) => this.ask<void>("PUT", "/v1/me/status", status);
  /** Refused with `not_found` by servers that send no mail. */
  email = () => this.ask<EmailState>("GET", "/v1/me/email");
  /**
   * Mails a link to the address. Opening the link replaces the current address; an empty text removes it.
   * Another address than the current one needs the password, or a confirmation by `@rookery/sdk/signin`.
   */
  changeEmail = (email: string, password?: string) => this.ask<EmailState>("PUT", "/v1/me/email", { email, ...(password && { password }) });
  /** Chooses mails about unread messages. Needs a confirmed address. */
  changeDigest = (digest: DigestChoice) => this.ask<void>("PUT", "/v1/me/digest", { digest });
  devices = () => this.ask<List<Device>>("GET", "/v1/sessions");
  signOutDevice = (device: Id) => this.ask<void>("DELETE", `/v1/sessions/${device}`);
  /** A picture of at most 5 MiB. `rookery.setAvatar` changes the session, too. */
  setAvatar = (picture: Blob) => this.ask<{ avatar: string }>("PUT", "/v1/me/avatar", picture);
  removeAvatar = () => this.ask<void>("DELETE", "/v1/me/avatar");
  signOutEverywhere = () => this.ask<void>("DELETE", "/v1/sessions");
  ticket = () => this.ask<{ ticket: string; expires_at: Millis }>("POST", "/v1/tickets", {});

  preferences = () => this.ask<Preferences>("GET", "/v1/me/preferences");
  /** Sets some preferences, and removes those whose value is null. Returns all preferences. */
  changePreferences = (values: Preferences["values"]) => this.ask<Preferences>("PATCH", "/v1/me/preferences", { values });
  notifications = () => this.ask<NotificationSettings>("GET", "/v1/me/notifications");
  /** Replaces the settings that apply to all rooms. */
  setNotifications = (settings: { quiet_hours: QuietHours | null; show_text: boolean }) =>
    this.ask<void>("PUT", "/v1/me/notifications", settings);
  roomNotifications = (room: Id) => this.ask<RoomNotifications>("GET", `/v1/rooms/${room}/notifications`);
  /** `paused_until: 0` ends the pause, and empty `days` remove the quiet days. Causes the event `preferences`. */
  changeNotifications = (change: { paused_until?: Millis; quiet_days?: QuietDays }) =>
    this.ask<void>("PATCH", "/v1/me/notifications", change);
  setRoomNotifications = (room: Id, settings: RoomNotifications) => this.ask<void>("PUT", `/v1/rooms/${room}/notifications`, settings);
  /** The key with which a browser subscribes, null if the server sends no notifications; and the subscriptions of this device. */
  push = () => this.ask<{ public_key: string | null; items: PushTarget[] }>("GET", "/v1/me/push");
  /** Accepts the result of `PushSubscription.toJSON()`. */
  subscribePush = (subscription: { endpoint?: string; keys?: Record<string, string> }) =>
    this.ask<PushTarget>("PUT", "/v1/me/push", subscription);
  unsubscribePush = (id: string) => this.ask<void>("DELETE", `/v1/me/push/${id}`);

  user = (user: Id) => this.ask<Profile>("GET", `/v1/users/${user}`).then(withStatus);
  users = async (ids: Id[]): Promise<List<Profile>> => {
    const { items } = await this.ask<List<Profile>>("POST", "/v1/users/query", { ids });
    return { items: items.map(withStatus) };
  };
  blocks = () => this.ask<List<Profile>>("GET", "/v1/me/blocks");
  block = (user: Id) => this.ask<void>("PUT", `/v1/me/blocks/${user}`);
  unblock = (user: Id) => this.ask<void>("DELETE", `/v1/me/blocks/${user}`);
  findUsers = (prefix: string, limit = 10) => this.ask<List<Profile>>("GET", `/v1/users${query({ prefix, limit })}`);
  /** All users, page by page. `cursor` is the previous page's `next`. */
  listUsers = (cursor?: string | null, limit = 50) => this.ask<List<Profile>>("GET", `/v1/users${query({ limit, cursor })}`);
  /** The rooms that the signed-in user shares with `user`, except direct rooms. */
  sharedRooms = (user: Id) => this.ask<List<Room>>("GET", `/v1/users/${user}/rooms`);

  rooms = (cursor?: string | null, limit = 100) => this.ask<List<MyRoom>>("GET", `/v1/rooms${query({ limit, cursor })}`);
  /** A page of the user's rooms and invitations, by latest activity. */
  recentRooms = (filter: RoomFilter = {}) => this.ask<RoomPage>("GET", `/v1/me/rooms${query({ ...filter })}`);
  room = (room: Id) => this.ask<MyRoom>("GET", `/v1/rooms/${room}`);
  /** A room by the id that the product's backend has given it. Refused with `not_found` unless the user is a member. */
  externalRoom = (id: string) => this.ask<MyRoom>("GET", `/v1/external-rooms/${encodeURIComponent(id)}`);
  /** Up to 4 of the other people in each of at most 50 joined rooms. */
  peopleIn = (rooms: Id[]) => this.ask<{ items: { room: Id; users: Profile[] }[] }>("POST", "/v1/rooms/people", { rooms });
  /** The read marks of the other members. `@rookery/sdk/receipts` keeps them current. */
  receipts = (room: Id) => this.ask<{ enabled: boolean; items: Receipt[] }>("GET", `/v1/rooms/${room}/receipts`);
  createRoom = (room: {
    name: string;
    topic?: string;
    visibility: "public" | "private";
    durability?: Durability;
    history?: HistoryAccess;
  }) => this.ask<Room>("POST", "/v1/rooms", room);
  direct = (user: Id) => this.ask<MyRoom>("PUT", `/v1/direct/${user}`);
  /** The group conversation with 2 to 19 others. The same users always get the same conversation. */
  group = (users: Id[]) => this.ask<MyRoom>("PUT", "/v1/groups", { users });
  publicRooms = (q = "", cursor?: string | null, limit = 30) =>
    this.ask<List<Room>>("GET", `/v1/rooms/public${query({ q: q || undefined, limit, cursor })}`);
  changeRoom = (
    room: Id,
    change: {
      name?: string;
      topic?: string;
      visibility?: "public" | "private";
      history?: HistoryAccess;
      slow_mode_s?: number;
    },
  ) => this.ask<Room>("PATCH", `/v1/rooms/${room}`, change);
  /** Changes the given permissions, for the room's administrators. Conversations have none. */
  changeRoomPermissions = (room: Id, change: RoomPermissions) => this.ask<Room>("PATCH", `/v1/rooms/${room}/permissions`, change);
  /** Replaces the own data of a backend's room, for its administrators. */
  setRoomData = (room: Id, data: DataOf<"room">) => this.ask<void>("PUT", `/v1/rooms/${room}/data`, { data });
  setRoomAvatar = (room: Id, picture: Blob) => this.ask<{ avatar: string }>("PUT", `/v1/rooms/${room}/avatar`, picture);
  removeRoomAvatar = (room: Id) => this.ask<void>("DELETE", `/v1/rooms/${room}/avatar`);
  /** Makes a room read-only. For its owner, and for staff in a backend's room. */
  archiveRoom = (room: Id) => this.ask<void>("PUT", `/v1/rooms/${room}/archive`);
  /** Refused with `forbidden` if an administrator of the server has archived the room. */
  unarchiveRoom = (room: Id) => this.ask<void>("DELETE", `/v1/rooms/${room}/archive`);
  /** For staff in a backend's room: all active staff of that backend. */
  staff = (room: Id) => this.ask<List<Profile>>("GET", `/v1/rooms/${room}/staff`);
  /** Adds a colleague to a backend's room. Its messages are unread for them. */
  addStaff = (room: Id, user: Id) => this.ask<void>("PUT", `/v1/rooms/${room}/staff/${user}`);
  deleteRoom = (room: Id) => this.ask<void>("DELETE", `/v1/rooms/${room}`);
  join = (room: Id, invite_secret?: string) => this.ask<MyRoom>("POST", `/v1/rooms/${room}/join`, invite_secret ? { invite_secret } : {});
  leave = (room: Id) => this.ask<void>("POST", `/v1/rooms/${room}/leave`, {});

  members = (room: Id, cursor?: string | null, state?: "invited" | "banned", limit = 100) =>
    this.ask<List<Member>>("GET", `/v1/rooms/${room}/members${query({ limit, cursor, state })}`);
  /**
   * Members by the beginning of a name (`q`), or by the `names` that mention them, with commas between them. A page may be empty although it
   * has a `next`.
   */
  findMembers = (
    room: Id,
    which: { q?: string; names?: string; state?: "joined" | "invited" | "banned"; cursor?: string | null; limit?: number },
  ) => this.ask<List<Member>>("GET", `/v1/rooms/${room}/members${query(which)}`);
  invite = (room: Id, user: Id) => this.#member(room, user, "invite");
  kick = (room: Id, user: Id) => this.#member(room, user, "kick");
  ban = (room: Id, user: Id) => this.#member(room, user, "ban");
  /** As `ban`, and the user can read why. */
  banBecause = (room: Id, user: Id, reason: string) => this.#member(room, user, "ban", { reason });
  unban = (room: Id, user: Id) => this.#member(room, user, "unban");
  mute = (room: Id, user: Id, until?: Millis) => this.#member(room, user, "mute", until === undefined ? {} : { until });
  unmute = (room: Id, user: Id) => this.#member(room, user, "unmute");
  setRole = (room: Id, user: Id, role: Role) => this.ask<void>("PUT", `/v1/rooms/${room}/members/${user}/role`, { role });

  /** Reads a page of the log. */
  async entries(room: Id, from?: HistoryFrom, limit?: number): Promise<PageOfLog> {
    const page = await this.ask<PageOfLog>("GET", `/v1/rooms/${room}/entries${query({ ...(from as Query | undefined), limit })}`);
    checkPage(page, "page");
    return page;
  }
  /** A page of messages as they are now, of a room or a thread. */
  async timeline(room: Id, which: TimelineQuery = {}): Promise<TimelinePage> {
    const page = await this.ask<TimelinePage>("GET", `/v1/rooms/${room}/timeline${query(which as Query)}`);
    return { ...page, users: page.users.map(withStatus) };
  }
  /** A message of a durable room as it was sent, and its newest 200 edits. `older` is the `before` for earlier edits. */
  versions = (room: Id, seq: Seq, before?: Seq | null) =>
    this.ask<{ items: Entry[]; older?: Seq | null }>("GET", `/v1/rooms/${room}/entries/${seq}/versions${query({ before })}`);
  /** At most 100 messages as they are now, with their newest edits. Leaves out what the user may not read. */
  messages = (room: Id, seqs: readonly Seq[]) => this.ask<List<Entry>>("GET", `/v1/rooms/${room}/messages?seqs=${seqs.join(",")}`);
  /** How many messages would be unread if the read mark were at `after`. */
  unread = (room: Id, after: Seq) => this.ask<{ unread: number }>("GET", `/v1/rooms/${room}/unread${query({ after })}`);
  /** Sends a message without a WebSocket. Only with your own `writer` and `n` is a repeated request stored once. */
  post = (room: Id, entry: { kind: Kind; target?: Seq; body: Body; seen?: Seq; writer?: Id; n?: number }) =>
    this.ask<{ seq: Seq; at: Millis }>("POST", `/v1/rooms/${room}/entries`, entry);
  markRead = (room: Id, seq: Seq) => this.ask<void>("PUT", `/v1/rooms/${room}/read`, { seq });

  /** The URLs of at most 100 files. `rookery.files.link` batches and caches these requests. */
  fileLinks = (room: Id, files: { seq: Seq; file: string }[]) => this.ask<FileLinkList>("POST", `/v1/rooms/${room}/links`, { files });
  /** What may be uploaded to a room. Refused with `not_found` by servers that accept no files. */
  uploadLimits = (room: Id) => this.ask<UploadLimits>("GET", `/v1/rooms/${room}/uploads`);
  /** The same for an encrypted room. Refused with `forbidden` if the operator allows no files there. */
  encryptedUploadLimits = (room: Id) => this.ask<UploadLimits>("GET", `/v1/rooms/${room}/uploads?encrypted=true`);
  /**
   * Makes a message's file available in another room, without uploading it again. Put the result into `files` of a message there.
   * Refused for encrypted files and into encrypted rooms: use `files.read` and `files.send` then.
   */
  shareFile = (room: Id, from: FilePlace) => this.ask<FileInfo>("POST", `/v1/rooms/${room}/files`, from);

  /** The threads whose first messages are in this part of the log: at most 1,000 entries. */
  threads = (room: Id, from: Seq, to: Seq) => this.ask<List<ThreadSummary>>("GET", `/v1/rooms/${room}/threads${query({ from, to })}`);
  thread = (room: Id, root: Seq, after?: Seq, limit?: number) =>
    this.ask<ThreadPage>("GET", `/v1/rooms/${room}/threads/${root}${query({ after, limit })}`);
  /** Follows a thread or stops that, and marks it as read up to a reply. */
  changeThread = (room: Id, root: Seq, change: { following?: boolean; read?: Seq }) =>
    this.ask<void>("PUT", `/v1/rooms/${room}/threads/${root}`, change);
  /** The threads that the user follows, the latest reply first: at most 100 on a page. */
  followedThreads = () => this.ask<List<FollowedThread>>("GET", "/v1/threads");
  /** The next page. `cursor` is the previous page's `next`. */
  moreFollowedThreads = (cursor: string) => this.ask<List<FollowedThread>>("GET", `/v1/threads${query({ cursor })}`);
  /**
   * Only the followed threads with unread replies, those of a room, or one of them. `truncated`: the user follows more than the 1,000
   * that the server lists.
   */
  findFollowedThreads = (filter: { unread?: true; room?: Id; root?: Seq; cursor?: string | null | undefined }) =>
    this.ask<List<FollowedThread> & { truncated?: boolean }>("GET", `/v1/threads${query(filter)}`);
  /**
   * The mentions of the user, and the replies and reactions to their messages, of the last 30 days: newest first. A page may be short, and
   * still have a `next`.
   */
  inbox = (cursor?: string | null, limit?: number) => this.ask<List<InboxItem>>("GET", `/v1/inbox${query({ cursor, limit })}`);
  /**
   * The items that are new or done regardless of their read marks. Each change causes the event `preferences`. A page may be empty, and
   * still have a `next`.
   */
  inboxStates = (cursor?: string | null) => this.ask<List<InboxState>>("GET", `/v1/inbox/states${query({ cursor })}`);
  /** Returns the room's states afterwards. Only for durable rooms. */
  changeInbox = (room: Id, change: InboxChange) => this.ask<{ items: InboxState[] }>("PATCH", `/v1/rooms/${room}/inbox`, change);

  /**
   * Finds messages by words, `"phrases"`, and filters such as `from:ada`, `in:general`, `after:2026-12-01`, `has:file` and
   * `mentions:me`; `-word` excludes. Days are those of this device's time zone. A page may have fewer messages than `limit`, and still not be the last.
   */
  searchMessages = (q: string, options: { sort?: "newest" | "best"; cursor?: string | null; limit?: number; public?: true } = {}) =>
    this.ask<FoundMessages>(
      "GET",
      `/v1/search${query({ q, utc_offset: -new Date().getTimezoneOffset(), day_offsets: dayOffsets(q), ...options })}`,
    );

  /** The pinned messages, the latest pin first. */
  pins = (room: Id) => this.ask<List<Entry>>("GET", `/v1/rooms/${room}/pins`);
  pin = (room: Id, seq: Seq) => this.ask<void>("PUT", `/v1/rooms/${room}/pins/${seq}`);
  unpin = (room: Id, seq: Seq) => this.ask<void>("DELETE", `/v1/rooms/${room}/pins/${seq}`);

  /** Reports a message to the administrators of its room and of the server. They can read an encrypted one only after `encryption.report`. */
  report = (room: Id, seq: Seq, reason = "") => this.ask<void>("POST", `/v1/rooms/${room}/entries/${seq}/report`, { reason });
  /** The reported messages of a room, for its administrators. */
  reports = (room: Id) => this.ask<List<MessageReport>>("GET", `/v1/rooms/${room}/reports`);
  /** The next page. `cursor` is the previous page's `next`. */
  moreReports = (room: Id, cursor: string) => this.ask<List<MessageReport>>("GET", `/v1/rooms/${room}/reports${query({ cursor })}`);
  /** Closes all reports of a message. */
  closeReports = (room: Id, seq: Seq) => this.ask<void>("DELETE", `/v1/rooms/${room}/reports/${seq}`);

  createInvite = (room: Id, options: { expires_in_s?: number; max_uses?: number } = {}) =>
    this.ask<NewInvite>("POST", `/v1/rooms/${room}/invites`, options);
  /** A link with which people create accounts. Needs `permissions.invite`; only administrators may name `rooms`. */
  createServerInvite = (options: { expires_in_s?: number; max_uses?: number; rooms?: Id[] } = {}) =>
    this.ask<NewServerInvite>("POST", "/v1/invites", options);
  invites = (room: Id) => this.ask<List<Invite>>("GET", `/v1/rooms/${room}/invites`);
  revokeInvite = (room: Id, invite: Id) => this.ask<void>("DELETE", `/v1/rooms/${room}/invites/${invite}`);
  previewInvite = (room: Id, secret: string) => this.ask<InvitePreview>("POST", "/v1/invites/preview", { room, secret });

  #member(room: Id, user: Id, act: "invite" | "kick" | "ban" | "unban" | "mute" | "unmute", body: object = {}): Promise<void> {
    return this.ask<void>("POST", `/v1/rooms/${room}/members/${user}/${act}`, body);
  }
}
