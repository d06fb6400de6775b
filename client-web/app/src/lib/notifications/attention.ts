/**
 * What concerns the user: an invitation, and in a room that is not muted a mention, a reply in a followed thread, and every message if the
 * room's level is `all`. A reply to the user is a mention. The list, the inbox, the title, the icons, notifications and the announcements
 * for screen readers all follow this rule. Functions without side effects.
 */
import {
  isMentioned,
  isOnlyInThread,
  mentionsOf,
  type Entry,
  type FollowedThread,
  type Id,
  type ListedRoom,
  type Millis,
  type MyRoom,
  type QuietDays,
} from "@rookery/sdk";
import { isConversation } from "../rooms/conversations.js";
import { formatIn } from "../time/zone.js";

export const LEVELS = ["all", "mentions", "nothing"] as const;
export type Level = (typeof LEVELS)[number];

/** What a user has chosen for a room. */
export interface RoomChoice {
  /** Null for the default: all messages in conversations and in backends' rooms, mentions in other rooms. */
  level: Level | null;
  /** No notifications before this time; 0 without. */
  muted_until: Millis;
}

/** Hours without notifications, in minutes after midnight. They may span midnight. Without any, both are equal. */
export interface QuietHours {
  from: number;
  until: number;
}

type Place = Pick<MyRoom, "visibility" | "people" | "external_id">;

const isPersonal = (room: Place): boolean => isConversation(room) || !!room.external_id;

export const levelOf = (room: Place, { level }: RoomChoice): Level => level ?? (isPersonal(room) ? "all" : "mentions");

/** Whether a room shows no notifications now. */
export const isMuted = (choice: RoomChoice, now: Millis): boolean => choice.level === "nothing" || choice.muted_until > now;

export function isQuiet({ from, until }: QuietHours, now: Date): boolean {
  const minute = now.getHours() * 60 + now.getMinutes();
  return from <= until ? minute >= from && minute < until : minute >= from || minute < until;
}

/** As on the server, the days are those of the time zone in which they were chosen. */
export function isQuietDay({ days, time_zone }: QuietDays, now: Millis): boolean {
  return days.some((day) => day === formatIn(time_zone, now, "en", { weekday: "short" })?.toLowerCase());
}

/** Whether a message concerns the user. `isFollowed`: it is in a thread that the user follows. */
export function isWanted(entry: Entry, room: Place, choice: RoomChoice, me: Id, now: Millis, isFollowed = false): boolean {
  if (isMuted(choice, now)) return false;
  if (isFollowed) return true;
  const wantsAll = levelOf(room, choice) === "all";
  // A mention of everybody makes nobody follow a thread, so nothing would count it.
  if (isOnlyInThread(entry)) return mentionsOf(entry).users.includes(me) || (wantsAll && isPersonal(room));
  return wantsAll || isMentioned(me, entry);
}

/** Whether a followed thread counts. A single unread reply that the room shows, too, is read there, and counts there if it is a mention. */
export function isThreadWanted({ unread, last }: FollowedThread, room: Pick<ListedRoom, "read_seq">, me: Id): boolean {
  const isLeftToRoom = unread === 1 && !isOnlyInThread(last) && (last.seq <= room.read_seq || isMentioned(me, last));
  return unread > 0 && !isLeftToRoom;
}

/** How many of a room's unread messages concern the user, without those in threads. An invitation counts as one. */
export function countWanted(room: Place & Pick<ListedRoom, "role" | "unread" | "mentions">, choice: RoomChoice, now: Millis): number {
  if (!room.role) return 1;
  if (isMuted(choice, now)) return 0;
  return levelOf(room, choice) === "all" ? room.unread : room.mentions;
}
