/** Merges the server's inbox with the user's threads, invitations and unread rooms. Functions without side effects. */
import { isOnlyInThread, threadOf, type Entry, type FollowedThread, type Id, type InboxItem, type ListedRoom, type Millis, type Seq } from "@rookery/sdk";

export const FILTERS = ["all", "mention", "reply", "thread", "reaction", "invitation", "saved"] as const;
export type Filter = (typeof FILTERS)[number];

export interface Item {
  key: string;
  /** `room`: messages for the user that the server's inbox does not list, such as direct messages. `draft`: an unlisted thread with a draft. */
  kind: Exclude<Filter, "all"> | "room" | "draft";
  room: ListedRoom;
  isNew: boolean;
  /** The message that the item opens. */
  seq?: Seq | undefined;
  /** The mention, the reply or the reaction; the newest reply of a thread. */
  entry?: Entry | undefined;
  /** The message that `entry` replies or reacts to. */
  target?: Entry | undefined;
  /** Unread messages of a room, or unread replies of a thread. */
  count?: number;
}

export interface Sources {
  me: Id;
  listed: readonly InboxItem[];
  rooms: readonly ListedRoom[];
  threads: readonly FollowedThread[];
  drafts: readonly { room: Id; root: Seq }[];
  /** The keys of the items that the user has opened. They stay listed when they are read or answered. */
  opened: ReadonlySet<string>;
  saved: readonly { room: Id; seq: Seq }[];
  /** Reactions up to this time were seen. */
  reactionsSeen: Millis;
  /** How many of a room's unread messages are for the user. */
  countFor(room: ListedRoom): number;
}

/** The items that a filter shows: the new ones first, and then the newest first. Saved messages have a filter of their own. */
export function itemsOf(filter: Filter, sources: Sources): Item[] {
  const rooms = new Map(sources.rooms.map((room) => [room.id, room]));
  const inRooms = <T extends { room: Id }>(all: readonly T[], make: (one: T, room: ListedRoom) => Item): Item[] =>
    all.flatMap((one) => (rooms.get(one.room)?.role ? make(one, rooms.get(one.room)!) : []));
  if (filter === "saved") return inRooms(sources.saved, ({ seq }, room) => ({ key: `saved ${room.id} ${seq}`, kind: "saved", room, seq, isNew: false }));

  const listed = inRooms(sources.listed, (item, room) => ofListed(item, room, sources));
  const threads = inRooms(sources.threads, ofThread);
  const isListed = ({ room, entry }: Item) => listed.some((one) => one.room === room && one.entry?.seq === entry?.seq);
  const drafts = inRooms(sources.drafts, ({ root }, room) => ({ key: `thread ${room.id} ${root}`, kind: "draft", room, seq: root, isNew: false }));
  const items = [
    ...listed,
    ...threads.filter((thread) => filter === "thread" || sources.opened.has(thread.key) || ((thread.isNew || thread.entry?.from !== sources.me) && !isListed(thread))),
    ...sources.rooms.flatMap((room) => ofRoom(room, listed, sources)),
  ];
  // Reading a message marks the earlier ones of its room or thread as read, so these come before it.
  const newest = new Map(listed.filter(isUnreadMessage).reverse().map((item) => [placeOf(item), item.entry!.at]));
  const time = (item: Item): Millis => (isUnreadMessage(item) ? newest.get(placeOf(item)) : item.entry?.at) ?? item.room.last?.at ?? Number.MAX_SAFE_INTEGER;
  // Where only mentions count, the messages of a `room` item are mentions of everybody.
  const fits = ({ kind, room }: Item) => filter === "all" || kind === filter || (filter === "mention" && kind === "room" && room.mentions > 0 && sources.countFor(room) === room.mentions);
  const sorted = items.filter(fits).sort((a, b) => Number(b.isNew) - Number(a.isNew) || time(b) - time(a) || (a.seq ?? 0) - (b.seq ?? 0));
  return filter === "thread" ? [...drafts.filter(({ key }) => !threads.some((thread) => thread.key === key)), ...sorted] : sorted;
}

const isUnreadMessage = ({ kind, isNew }: Item): boolean => isNew && (kind === "mention" || kind === "reply");

const placeOf = ({ room, entry }: Item): string => `${room.id} ${isOnlyInThread(entry!) ? threadOf(entry!) : ""}`;

function ofListed({ kind, entry, target }: InboxItem, room: ListedRoom, { threads, reactionsSeen }: Sources): Item {
  // A new mention turns out to be a reply when its target is loaded.
  const item = { key: `${kind === "reply" ? "mention" : kind} ${room.id} ${entry.seq}`, kind, room, entry, target };
  if (kind === "reaction") return { ...item, seq: entry.target, isNew: entry.at > reactionsSeen };
  // A thread that the user has stopped following has nothing new.
  const thread = threads.find((one) => one.room === room.id && one.root.seq === threadOf(entry));
  const read = isOnlyInThread(entry) ? (thread?.read_seq ?? Infinity) : room.read_seq;
  return { ...item, seq: entry.seq, isNew: entry.seq > read };
}

function ofThread({ root, last, unread }: FollowedThread, room: ListedRoom): Item {
  return { key: `thread ${room.id} ${root.seq}`, kind: "thread", room, seq: root.seq, entry: last, target: root, count: unread, isNew: unread > 0 };
}

function ofRoom(room: ListedRoom, listed: readonly Item[], { countFor, opened }: Sources): Item[] {
  if (!room.role) return [{ key: `invitation ${room.id}`, kind: "invitation", room, isNew: true }];
  const shown = listed.filter((item) => item.room === room && item.isNew && item.kind !== "reaction" && !isOnlyInThread(item.entry!));
  const [key, count] = [`room ${room.id}`, Math.max(0, countFor(room) - shown.length)];
  return count > 0 || opened.has(key) ? [{ key, kind: "room", room, count, isNew: count > 0 }] : [];
}
