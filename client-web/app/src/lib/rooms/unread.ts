/** Whether a room is shown as unread, and marking rooms as read without opening them. */
import type { FollowedThread, ListedRoom } from "@rookery/sdk";
import { words } from "../../texts/list.js";
import { chat } from "../chat.svelte.js";
import { inboxStates } from "../inbox/states.svelte.js";
import { newMentionsIn } from "../inbox/threadnews.js";
import { isThreadWanted } from "../notifications/attention.js";
import { notifications } from "../notifications/notifications.svelte.js";
import { settings } from "../settings/settings.svelte.js";
import { loadUnread } from "./older.svelte.js";

/** Read marks in a second. By default, the server accepts 50 frames. */
const MARKS_PER_SECOND = 40;

/** The unread mentions of a muted room. Its row shows them, but they notify nobody and are not in the total. */
export function mutedMentions(room: ListedRoom): number {
  return notifications.isMuted(room.id) ? chat.mentionsOf(room) : 0;
}

/** The threads of a muted room with an unread mention. Its row adds them to its mentions, because nothing else tells the user of them. */
export function mutedThreadMentions({ id }: ListedRoom): number {
  if (!notifications.isMuted(id)) return 0;
  const unread = chat.threads.followed?.filter((thread) => thread.room === id && newMentionsIn(thread, chat.overrides).length) ?? [];
  const kept = chat.overrides?.keptInThreads.filter(({ room, isMention }) => room === id && isMention) ?? [];
  return new Set([...unread.map(({ root }) => root.seq), ...kept.map(({ root }) => root)]).size;
}

/** Whether a followed thread in a room has unread replies, also if the room is muted. */
export function hasUnreadReplies(room: ListedRoom): boolean {
  if (!notifications.isMuted(room.id)) return chat.unreadThreadsIn(room) > 0;
  return !!chat.threads.followed?.some(
    (thread) => thread.room === room.id && isThreadWanted(chat.overrides?.withTicks(thread) ?? thread, room, chat.me?.id ?? ""),
  );
}

/** Whether a room has an invitation or unread messages, not counting its threads. In a muted room, only mentions count. */
export const hasUnreadMessages = (room: ListedRoom): boolean =>
  !room.role || (notifications.isMuted(room.id) ? mutedMentions(room) : chat.unreadOf(room)) > 0;

export const isUnread = (room: ListedRoom): boolean =>
  hasUnreadMessages(room) || chat.unreadThreadsIn(room) + mutedThreadMentions(room) > 0;

/**
 * Call it before a room and `threads` in it are marked as read. Returns the function that undoes this. The server's read marks never go back,
 * so it uses the marks of "Mark unread". `mayHaveItems`: whether the room's unread messages are worth a request to keep their inbox items.
 */
export function undoOfReading(room: ListedRoom, threads: readonly FollowedThread[] = [], mayHaveItems = true): () => void {
  const { id, head, read_seq } = room;
  const hasUnread = room.unread > 0 && chat.unreadOf(room) > 0;
  const mark = Math.min(hasUnread ? read_seq : Infinity, settings.marks.get(id) ?? Infinity);
  const ranges = threads.map(({ root, last, read_seq }) => ({ thread: root.seq, after: Math.max(root.seq, read_seq), upto: last.seq }));
  const threadMarks = ranges.map(({ thread, after }) => [thread, Math.min(after, chat.threads.markOf(id, thread) ?? after)] as const);
  const restoreItems = inboxStates.snapshot(id, [...(hasUnread && mayHaveItems ? [{ after: read_seq, upto: head }] : []), ...ranges]);
  return () => {
    if (mark < Infinity) chat.markUnread(id, mark);
    for (const [root, after] of threadMarks) chat.threads.markUnread(id, root, after);
    restoreItems();
  };
}

/**
 * Marks rooms, their threads and their inbox items as read, and then offers to undo that. Messages that arrive meanwhile stay unread.
 * `keepsMarks`: ticks the rooms' messages off instead of moving their read marks, which would cause receipts.
 */
async function markRead(rooms: readonly ListedRoom[], notice = words.markedRead, keepsMarks = false): Promise<void> {
  const threads = chat.threads.followed?.filter(({ room, unread }) => unread > 0 && rooms.some(({ id }) => id === room)) ?? [];
  const undos = rooms.map((room) =>
    undoOfReading(
      room,
      threads.filter((thread) => thread.room === room.id),
      rooms.length === 1 || room.mentions > 0,
    ),
  );
  for (const { id, head } of rooms) {
    settings.mark(id, undefined);
    if (rooms.length === 1 || inboxStates.overrides.lastKept(id)) inboxStates.finishRoom(id, head);
  }
  for (const [at, { id, head, read_seq }] of rooms.filter(({ role, unread }) => role && unread > 0).entries()) {
    if (at > 0 && at % MARKS_PER_SECOND === 0) await new Promise((resolve) => setTimeout(resolve, 1_000));
    if (keepsMarks) undos.unshift(inboxStates.finishSpan(id, read_seq, head));
    else chat.markRead(id, head);
  }
  for (const { room, root, last } of threads) chat.threads.markRead(room, root.seq, last.seq);
  chat.tell(notice, () => undos.forEach((undo) => undo()));
}

export const markRoomRead = (room: ListedRoom, notice?: string, keepsMark = false): Promise<void> =>
  markRead([room], notice, keepsMark).catch(chat.tellError);

async function markManyRead(rooms: () => readonly ListedRoom[], notice?: string): Promise<void> {
  if (!chat.isOffline) await loadUnread();
  await markRead(rooms(), notice);
}

/** `rooms` is called when all unread rooms are loaded. */
export const markSectionRead = (rooms: () => readonly ListedRoom[]): Promise<void> => markManyRead(rooms).catch(chat.tellError);

export function markAllRead(): void {
  // Until the server has answered or failed, the list is a copy of the last visit, which lacks the newest messages.
  if (chat.started || chat.isOffline) markManyRead(() => chat.rooms, words.markedAllRead).catch(chat.tellError);
}
