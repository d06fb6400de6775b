/**
 * Client of the Rookery chat server for TypeScript, in browsers and Node, without dependencies. Begin with {@link Rookery}.
 *
 * In reading order: `wire` (the frames) and `decode` (checks them) · `timeline` and `outbox` (two state machines without
 * side effects: entries that were received, messages that are to be sent) · `timelines` and `sender` (connect these to the
 * server and to storage) · `fold` (applies edits, reactions and deletions) · `messages` (what people see of all that) ·
 * `files`, `uploads`, `links` and `download` (pictures and other files) · `connection` and `auth` (stay connected, stay signed in) ·
 * `tokens`, `externaluser` and `externalrooms` (users and rooms of a product that embeds the chat) ·
 * `rest`, `resources` and `integrations` (the REST API and its types) ·
 * `rooms` (their list) · `entries` (the loop for bots) · `client` and `rookery` (put all together) · `node` (the entry in Node) ·
 * `bot` (the entry `@rookery/sdk/bot`: answers each message exactly once) · `encryption/` (the entry `@rookery/sdk/encryption`) ·
 * `backend/` (the entry `@rookery/sdk/backend`) · `react/` (the entry `@rookery/sdk/react`) · `signin/` (the entry `@rookery/sdk/signin`).
 */
export * from "./wire.js";
export { decodeServer, decodeClient, DecodeError } from "./decode.js";
export { Rookery, type RookeryOptions } from "./rookery.js";
export type { RookeryEvents } from "./client.js";
export type { PendingMessage } from "./pendinglist.js";
export { Auth } from "./auth.js";
export type {
  AccountOptions, CheckedInvite, Session, LiveSession, Provider, Registration, RegistrationPolicy, SignedOutReason, SignInOptions,
} from "./authtypes.js";
export type { TokenSource } from "./tokens.js";
export { Connection, type ConnectionState } from "./connection.js";
export { People } from "./people.js";
export { bodyOf, editedBody, isMessage, reactionKey, textOf, type Bodies, type Mentions, type ReactionBody, type TextBody } from "./bodies.js";
export type { EntriesOptions, EntriesGap } from "./entries.js";
export { Files } from "./files.js";
export {
  filesOf, type FileEncryption, type FileInfo, type FileLink, type FilePlace, type ReadOptions, type Upload, type UploadLimits,
} from "./fileinfo.js";
export type { FileStore, StoredFile } from "./storage/filestore.js";
export { isMentioned, mentionsOf, withMentions } from "./mentions.js";
export { noticeOf, NOTICES_BOT, OPERATOR, type Notice } from "./notices.js";
export { inThread, isOnlyInThread, threadOf } from "./threads.js";
export { applyChange, isChange, maskDeleted, MessageFold, type FoldedMessage, type FoldedReaction } from "./fold.js";
export type { Message, Person, Quote, Reaction } from "./messages.js";
export type { DataOf, OwnData, WithOwnData } from "./owndata.js";
export { Timelines } from "./timelines.js";
export { emptyTimeline, hasOlder, lastSeq, reduceTimeline, type Timeline, type Hole } from "./timeline.js";
export { Refusal, type SecondFactorNeeded } from "./refusal.js";
export { Rest } from "./rest.js";
export type {
  Device, DigestChoice, EmailState, FollowedThread, FoundMessage, FoundMessages, InboxItem, Invite, InvitePreview, List, Member, MessageReport, MyRoom, NewInvite,
  NewServerInvite, NotificationSettings, OwnProfile, Permissions, Preferences, Profile, PushTarget, QuietHours, Room as RestRoom,
  RoomNotifications, ServerInfo, StatusText, TextPart, ThreadPage, ThreadSummary,
} from "./resources.js";
export { BOT_SCOPES, HOOK_EVENTS } from "./integrations.js";
export type {
  Bot, BotScope, BotToken, CommandRun, HookDelivery, HookEvent, HookFormat, IncomingHook, OutgoingHook, RoomBotState, RoomCommand,
} from "./integrations.js";
export type { ListedRoom } from "./roomlist.js";
export { LocalLocks, steadyClock, type Channel, type Clock, type Locks, type Platform, type Socket } from "./platform.js";
export { MemoryStore, type Store } from "./storage/store.js";
