/**
 * Client of the Rookery chat server for TypeScript, in browsers and Node, without dependencies. Begin with {@link Rookery}.
 *
 * In reading order:
 *
 * - `protocol/`: the frames (`wire`), their validation (`decode`), and the bodies of entries.
 * - `messages/`: received entries. `timeline` is a state machine without side effects, which `timelines` connects to the server.
 *   `history` has the `pages` before it. `fold` applies edits, reactions and deletions, `messages` is what users see, and `entries` is the loop for bots.
 * - `sending/`: unacknowledged messages. `outbox` is a state machine, which `sender` connects to the server and to `storage/`.
 * - `files/`: uploads and downloads.
 * - `connection/` and `auth/`: stay connected and signed in.
 * - `rest/`: the REST API and its types.
 * - `view`: the lists that the server keeps current.
 * - `rooms/`, `people` and `authors`: the list of rooms; profiles, presence and typing. `blocklist` says whom to hide.
 * - `runtime/`: what the SDK needs from a browser or from Node (`platform`), events and deadlines.
 * - `client` and `rookery` put the parts together.
 * - `bot`, `backend/`, `blocks/`, `encryption/`, `native/`, `react/`, `receipts/`, `signin/` and `streamed/` are the other entries, such as `@rookery/sdk/bot`.
 */
export * from "./protocol/wire.js";
export { decodeServer, DecodeError } from "./protocol/decode.js";
export { Rookery, type RookeryOptions } from "./rookery.js";
export type { RookeryEvents } from "./client.js";
export type { PendingMessage } from "./sending/pendinglist.js";
export { Auth } from "./auth/auth.js";
export type {
  AccountOptions,
  CheckedInvite,
  Session,
  LiveSession,
  Provider,
  Registration,
  RegistrationPolicy,
  SignedOutReason,
  SignInOptions,
} from "./auth/authtypes.js";
export type { TokenSource } from "./auth/tokens.js";
export { Connection, type ConnectionState } from "./connection/connection.js";
export { People } from "./people.js";
export { isImported, writtenAt } from "./protocol/bodies.js";
export {
  bodyOf,
  editedBody,
  isMessage,
  keepsReadMark,
  reactionKey,
  textOf,
  type Bodies,
  type Mentions,
  type ReactionBody,
  type TextBody,
} from "./protocol/bodies.js";
export { positionOf, type EntriesOptions, type EntriesGap } from "./messages/entries.js";
export { Files } from "./files/files.js";
export {
  filesOf,
  type FileEncryption,
  type FileInfo,
  type FileLink,
  type FilePlace,
  type ReadOptions,
  type Upload,
  type UploadLimits,
} from "./files/fileinfo.js";
export type { FileStore, StoredFile } from "./storage/filestore.js";
export { isMentioned, mentionsOf, withMentions } from "./protocol/mentions.js";
export { noticeOf, NOTICES_BOT, OPERATOR, scheduledNoticeOf, type Notice, type ScheduledNotice } from "./protocol/notices.js";
export { replacementOf, type Verdict } from "./protocol/verdicts.js";
export { inThread, isOnlyInThread, threadOf } from "./protocol/threads.js";
export { applyChange, isChange, maskDeleted, MessageFold, type FoldedMessage, type FoldedReaction } from "./messages/fold.js";
export { findMentioned, withGroupNames, withMentioned, withNames, type GroupResolver } from "./sending/names.js";
export { changesOf, outdatesPage, type MemberRun, type TimelineItem, type TimelinePage, type TimelineQuery } from "./messages/pages.js";
export type { Message, Person, Quote, Reaction } from "./messages/messages.js";
export type { DataOf, OwnData, WithOwnData } from "./protocol/owndata.js";
export { Timelines } from "./messages/timelines.js";
export { emptyTimeline, hasOlder, lastSeq, reduceTimeline, type Timeline, type Hole } from "./messages/timeline.js";
export { Refusal, type SecondFactorNeeded } from "./protocol/refusal.js";
export { Rest } from "./rest/rest.js";
export type {
  Device,
  DigestChoice,
  EmailState,
  FollowedThread,
  FoundMessage,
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
  Permissions,
  Preferences,
  Profile,
  PushTarget,
  QuietDays,
  QuietHours,
  Room as RestRoom,
  RoomFilter,
  RoomNotifications,
  RoomPage,
  ServerInfo,
  StatusText,
  TextPart,
  ThreadPage,
  ThreadSummary,
} from "./rest/resources.js";
export type { DraftChange, StoredDraft } from "./rest/drafts.js";
export type { NewScheduledItem, Repeat, ScheduledChange, ScheduledItem } from "./rest/scheduled.js";
export { BOT_SCOPES, HOOK_EVENTS } from "./rest/integrations.js";
export type {
  Bot,
  BotScope,
  BotToken,
  CommandRun,
  HookDelivery,
  HookEvent,
  HookFormat,
  IncomingHook,
  OutgoingHook,
  RoomBotState,
  RoomCommand,
} from "./rest/integrations.js";
export type { ListedRoom } from "./rooms/roomlist.js";
export type { View, ViewEvents, ViewLists, ViewState } from "./view.js";
export type { RoomScope } from "./rooms/roompages.js";
export { LocalLocks, steadyClock, type Channel, type Clock, type Locks, type Platform, type Socket } from "./runtime/platform.js";
export { MemoryStore, type Store } from "./storage/store.js";
