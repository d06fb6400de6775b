/** The application's state under one name, for components. Each part is a file in `state/`, which documents it. */
import { isOnlyInThread, threadOf, type Id, type ListedRoom, type MyRoom, type PresenceStatus, type Seq } from "@rookery/sdk";
import { receiptsOf } from "@rookery/sdk/receipts";
import type { EncryptionParts } from "../encryption/encryption.js";
import { router } from "./navigation/route.svelte.js";
import { closeNotifications } from "./notifications/notifications.svelte.js";
import { Handover } from "./page/handover.js";
import { isEmbedded } from "./page/host.js";
import { preferences } from "./settings/preferences.svelte.js";
import { batch } from "./state/batch.js";
import { rookery, sending } from "./state/client.js";
import { keepCopy, restore } from "./state/copy.svelte.js";
import { log, pending, pins, react, streams, timelines, unfinished } from "./state/logs.svelte.js";
import { messages } from "./state/messages.js";
import { copyText, notice, tell, tellError } from "./state/notice.svelte.js";
import { author, colour, name, peerOf, person, presence, profile, profiles, statusText, typing } from "./state/people.svelte.js";
import { markRead, readMarkOf, sendWaitingReads } from "./state/reads.js";
import { deleteRoom, join, leave, leaveClosed, setRoomAvatar, writeTo, writeToGroup } from "./state/roomactions.js";
import { roomList, title } from "./state/rooms.svelte.js";
import { session } from "./state/session.svelte.js";
import { unread } from "./state/unread.svelte.js";
import { beginQueue } from "./storage/queue.svelte.js";

let encryption = $state.raw<EncryptionParts>();
let status = $state<PresenceStatus>("online");
let card = $state.raw<{ user: Id; anchor: HTMLElement } | null>(null);
let isHandedOver = $state(false);
const looksConnected = $derived(session.link.state === "ready" || isHandedOver);

export const chat = {
  rookery,
  receipts: receiptsOf(rookery),
  /** What the page shows of encryption. Loaded with the first encrypted room. */
  get encryption() {
    return encryption;
  },
  set encryption(value) {
    encryption = value;
  },
  get status() {
    return status;
  },
  set status(value) {
    status = value;
  },
  /** Also while the connection moves to another server. */
  get looksConnected() {
    return looksConnected;
  },
  /** The page has only what it has loaded before. */
  get isOffline() {
    return session.isUnreachable && !looksConnected;
  },
  /** The open profile card. */
  get card() {
    return card;
  },
  set card(value) {
    card = value;
  },
  showProfile: (user: Id, anchor: HTMLElement): void => void (card = card?.anchor === anchor ? null : { user, anchor }),
  /** Asks first if the keys of encrypted rooms are nowhere else. */
  signOut: (): Promise<void> => (encryption ?? rookery).signOut(),

  get phase() {
    return session.phase;
  },
  set phase(value) {
    session.phase = value;
  },
  get started() {
    return session.started;
  },
  set started(value) {
    session.started = value;
  },
  get link() {
    return session.link;
  },
  set link(value) {
    session.link = value;
  },
  get me() {
    return session.me;
  },
  set me(value) {
    session.me = value;
  },
  get permissions() {
    return session.permissions;
  },
  get isRestricted() {
    return session.isRestricted;
  },
  get server() {
    return session.server;
  },
  set server(value) {
    session.server = value;
  },
  get serverName() {
    return session.serverName;
  },

  get rooms() {
    return roomList.rooms;
  },
  set rooms(value) {
    roomList.rooms = value;
  },
  get hasMoreRooms() {
    return roomList.hasMoreRooms;
  },
  set hasMoreRooms(value) {
    roomList.hasMoreRooms = value;
  },
  get roomTotals() {
    return roomList.roomTotals;
  },
  set roomTotals(value) {
    roomList.roomTotals = value;
  },
  room: (id: Id): ListedRoom | undefined => roomList.room(id),
  learnRoomNow: (room: MyRoom): void => roomList.learnRoomNow(room),
  title,
  writeTo,
  writeToGroup,
  join,
  leave,
  deleteRoom,
  setRoomAvatar,

  profiles,
  presence,
  typing,
  profile,
  person,
  peerOf,
  name,
  author,
  statusText,
  colour,

  messages,
  timelines,
  pending,
  streams,
  unfinished,
  pins,
  log,
  react,

  threads: unread.threads,
  get reading() {
    return unread.reading;
  },
  set reading(value) {
    unread.reading = value;
  },
  get overrides() {
    return unread.overrides;
  },
  set overrides(value) {
    unread.overrides = value;
  },
  get unreadThreads() {
    return unread.unreadThreads;
  },
  get badge() {
    return unread.badge;
  },
  get isBadgePartial() {
    return unread.isBadgePartial;
  },
  set isBadgePartial(value) {
    unread.isBadgePartial = value;
  },
  unreadOf: (room: ListedRoom): number => unread.unreadOf(room),
  mentionsOf: (room: ListedRoom): number => unread.mentionsOf(room),
  highlightsOf: (room: ListedRoom): number => unread.highlightsOf(room),
  unreadThreadsIn: (room: ListedRoom): number => unread.unreadThreadsIn(room),
  unreadIn: (room: ListedRoom): { after: Seq; upto: Seq } | null => unread.unreadIn(room),
  markRead,
  markUnread: (room: Id, seq: Seq): void => unread.markUnread(room, seq),

  get notice() {
    return notice.text;
  },
  get undo() {
    return notice.undo;
  },
  tell,
  tellError,
  copy: copyText,
};

// The lists move their read marks over what they show, and keep the inbox items that they skip. A message must not read more than that.
sending.lastSeen = (room, message) => {
  const root = threadOf(message);
  if (root === null) return readMarkOf(room);
  const inThread = Math.max(root, unread.threads.find(room, root)?.read_seq ?? 0);
  return isOnlyInThread(message) ? inThread : Math.min(inThread, readMarkOf(room));
};
rookery.on("status", (event) => (status = event.status));
new Handover(rookery, { presence, typing, hold: (isHeld) => batch.hold((isHandedOver = isHeld)) });

if (!isEmbedded) {
  beginQueue(rookery, tellError);
  preferences.begin(rookery);
  rookery.on("closed", ({ room, code }) => leaveClosed(room, code));
  keepCopy();
  session.content = {
    get rooms() {
      return roomList.rooms;
    },
    get hasEncryption() {
      return !!encryption;
    },
    get tab() {
      const room = router.current.page === "room" && session.phase === "ready" && roomList.room(router.current.room);
      return { room: room ? title(room) : "", badge: unread.badge, isBadgePartial: unread.isBadgePartial };
    },
    restore,
    start: () => {
      sendWaitingReads();
      roomList.show();
    },
    leave: () => closeNotifications(),
  };
}
