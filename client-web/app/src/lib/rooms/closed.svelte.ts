/** Closing a direct conversation takes it off the user's list until it has a new message or is opened. The user stays a member. */
import type { Id, ListedRoom } from "@rookery/sdk";
import { untrack } from "svelte";
import { words } from "../../texts/list.js";
import { chat } from "../chat.svelte.js";
import { sharesReceipts } from "../messages/receipts.svelte.js";
import { keepLastRoom, lastRoom } from "../navigation/places.js";
import { router } from "../navigation/route.svelte.js";
import { preferences } from "../settings/preferences.svelte.js";
import { isUnread, markRoomRead } from "./unread.js";

/** The preference with the position of the last message at the time of closing. */
const nameOf = (room: Id): string => `closed.${room}`;
const closedAt = (room: Id): number => Number(preferences.values[nameOf(room)] ?? NaN);

const isOpen = (room: Id): boolean => router.current.page === "room" && router.current.room === room;

/** A reply in a thread is not the last message, but brings the conversation back while it is unread. */
export const isClosed = (room: ListedRoom): boolean => (room.last?.seq ?? 0) <= closedAt(room.id) && !isOpen(room.id) && !isUnread(room);

function reopen(room: Id): void {
  if (nameOf(room) in preferences.values) preferences.change({ [nameOf(room)]: null });
}

export async function closeConversation(room: ListedRoom): Promise<void> {
  if (isOpen(room.id)) router.go("#/");
  if (lastRoom()?.room === room.id) keepLastRoom(null);
  preferences.change({ [nameOf(room.id)]: room.last?.seq ?? 0 });
  // The user has not read it, so the other user must get no receipt. Without receipts, the read mark is better: unlike a tick, it never expires.
  // Undoing the reading makes the conversation unread, which shows it again.
  if (room.unread || isUnread(room)) await markRoomRead(room, words.closed, sharesReceipts() && room.durability === "durable");
  else chat.tell(words.closed, () => reopen(room.id));
}

/** Reopens conversations for as long as the calling component exists. */
export function followClosed(): void {
  const open = $derived(router.current.page === "room" ? router.current.room : null);
  $effect(() => {
    const room = open;
    if (room) untrack(() => reopen(room));
  });
  $effect(() => {
    for (const { id, last } of chat.rooms) if (last && last.seq > closedAt(id)) untrack(() => reopen(id));
  });
}
