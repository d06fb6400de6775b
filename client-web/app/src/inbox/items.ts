/** Merges the server's inbox with the user's threads, reminders, invitations and unread rooms. Functions without side effects. */
import {
  isImported,
  isOnlyInThread,
  threadOf,
  type Entry,
  type FollowedThread,
  type Id,
  type ListedRoom,
  type Millis,
  type Seq,
} from "@rookery/sdk";
import type { FeedItem } from "../lib/inbox/feeditem.js";
import type { Overrides } from "../lib/inbox/overrides.js";
import { isCovered, isNewItem } from "../lib/inbox/threadnews.js";
import { isThreadWanted } from "../lib/notifications/attention.js";
import type { Reminder } from "./reminders.js";

export const FILTERS = ["all", "mention", "reply", "thread", "reaction", "invitation"] as const;
export type Filter = (typeof FILTERS)[number];

export interface Item {
  key: string;
  /** `room`: messages for the user that the server's inbox does not list, such as direct messages. `draft`: an unlisted thread with a draft. */
  kind: Exclude<Filter, "all"> | "room" | "draft" | "reminder";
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
  /** With the kind `reminder`. Then `room` is that of its notice. */
  reminder?: Reminder;
}

export interface Sources {
  me: Id;
  listed: readonly FeedItem[];
  overrides: Overrides;
  reminders: readonly Reminder[];
  rooms: readonly ListedRoom[];
  threads: readonly FollowedThread[];
  drafts: readonly { room: Id; root: Seq }[];
  /** The keys of the items that the user has opened or ticked off. They stay listed when they are read or answered. */
  opened: ReadonlySet<string>;
  /** How many of a room's unread messages are for the user. */
  countFor(room: ListedRoom): number;
}

/** The items that a filter shows: the new ones first, and then the newest first. */
export function itemsOf(filter: Filter, sources: Sources): Item[] {
  const rooms = new Map(sources.rooms.map((room) => [room.id, room]));
  const inRooms = <T extends { room: Id }>(all: readonly T[], make: (one: T, room: ListedRoom) => Item): Item[] =>
    all.flatMap((one) => (rooms.get(one.room)?.role ? make(one, rooms.get(one.room)!) : []));

  const listed = inRooms(sources.listed, (item, room) => ofListed(item, room, sources));
  const reminders = inRooms(
    sources.reminders.map((reminder) => ({ room: reminder.notice.room, reminder })),
    ({ reminder }, room) => ofReminder(reminder, room, sources),
  );
  // Where a thread's mentions have no rows, the thread's row is new for them.
  const kept = filter === "thread" ? sources.overrides.keptInThreads : [];
  const threads = inRooms(sources.threads, (thread, room) => {
    const { read_seq, root } = thread;
    const counted = sources.overrides.withTicks(thread);
    const unread = filter === "thread" || isThreadWanted(counted, room, sources.me) ? counted.unread : 0;
    return ofThread(
      { ...thread, unread: unread + kept.filter((one) => one.room === room.id && one.root === root.seq && one.seq <= read_seq).length },
      room,
    );
  });
  const drafts = inRooms(sources.drafts, ({ root }, room) => ({
    key: `thread ${room.id} ${root}`,
    kind: "draft",
    room,
    seq: root,
    isNew: false,
  }));
  const items = [
    ...listed,
    ...threads.filter(
      (thread) =>
        filter === "thread" ||
        sources.opened.has(thread.key) ||
        ((thread.isNew || (thread.entry?.from !== sources.me && !isImported(thread.entry!))) && !isListed(thread, listed)),
    ),
    ...reminders,
    ...sources.rooms.flatMap((room) => ofRoom(room, [...listed, ...reminders], sources)),
  ];
  const time = (item: Item): Millis => (item.reminder ?? item.entry ?? item.room.last)?.at ?? Number.MAX_SAFE_INTEGER;
  // Where only mentions count, the messages of a `room` item are mentions of everybody.
  const fits = ({ kind, room }: Item) =>
    filter === "all" || kind === filter || (filter === "mention" && kind === "room" && countsOnlyMentions(room, sources));
  const sorted = items.filter(fits).sort((a, b) => Number(b.isNew) - Number(a.isNew) || time(b) - time(a) || (b.seq ?? 0) - (a.seq ?? 0));
  return filter === "thread" ? [...drafts.filter(({ key }) => !threads.some((thread) => thread.key === key)), ...sorted] : sorted;
}

function countsOnlyMentions(room: ListedRoom, { overrides, countFor }: Sources): boolean {
  const { mentions } = overrides.counts(room);
  return mentions > 0 && countFor(room) === mentions;
}

function isListed({ room, seq, entry, count = 0 }: Item, listed: readonly Item[]): boolean {
  const replies = listed.filter((one) => one.room === room && threadOf(one.entry!) === seq);
  return isCovered(entry!.seq, count, replies);
}

function ofListed({ kind, entry, target }: FeedItem, room: ListedRoom, { threads, overrides }: Sources): Item {
  // A new mention turns out to be a reply when its target is loaded.
  const item = { key: `${kind === "reply" ? "mention" : kind} ${room.id} ${entry.seq}`, kind, room, entry, target };
  const thread = threads.find((one) => one.room === room.id && one.root.seq === threadOf(entry));
  return { ...item, seq: kind === "reaction" ? entry.target : entry.seq, isNew: isNewItem(entry, room, thread, overrides) };
}

function ofReminder(reminder: Reminder, room: ListedRoom, { overrides }: Sources): Item {
  const { seq } = reminder.notice;
  return {
    key: `reminder ${room.id} ${seq}`,
    kind: "reminder",
    room,
    reminder,
    isNew: overrides.get(room.id, seq)?.unread ?? seq > room.read_seq,
  };
}

function ofThread({ root, last, unread }: FollowedThread, room: ListedRoom): Item {
  return {
    key: `thread ${room.id} ${root.seq}`,
    kind: "thread",
    room,
    seq: root.seq,
    entry: last,
    target: root,
    count: unread,
    isNew: unread > 0,
  };
}

function ofRoom(room: ListedRoom, listed: readonly Item[], { countFor, opened }: Sources): Item[] {
  if (!room.role) return [{ key: `invitation ${room.id}`, kind: "invitation", room, isNew: true }];
  const shown = listed.filter(
    (item) => item.room === room && item.isNew && item.kind !== "reaction" && !(item.entry && isOnlyInThread(item.entry)),
  );
  const [key, count] = [`room ${room.id}`, Math.max(0, countFor(room) - shown.length)];
  return count > 0 || opened.has(key) ? [{ key, kind: "room", room, count, isNew: count > 0 }] : [];
}
