/**
 * What a user has chosen to be notified of: the copy in this browser, and how it agrees with the server's. Functions without side
 * effects.
 */
import type { Id, NotificationSettings, QuietHours as ServerHours, RoomNotifications } from "@rookery/sdk";
import type { QuietHours, RoomChoice } from "./attention.js";

/** Stands among the ids of rooms for what counts in all of them. */
export const ALL_ROOMS = "";
export const DEFAULT_CHOICE: RoomChoice = { level: null, muted_until: 0 };

/** `paused_until` and `quiet_days` are changed only with a connection, so they are always the server's. */
export interface Choices extends Partial<Pick<NotificationSettings, "paused_until" | "quiet_days">> {
  quiet: QuietHours;
  /** Whether notifications have the text of the message. Null: the server has not said it, and the user has chosen nothing. */
  show_text: boolean | null;
  /** Rooms without an entry have the defaults. */
  rooms: Record<Id, RoomChoice>;
  /** The time here minus UTC, in minutes, when the server was asked last; null before that. */
  utc_offset: number | null;
  /** Rooms whose choice the server does not have yet, and `ALL_ROOMS`. Only releases up to 0.4 store any: they wait in the queue. */
  unsent: Id[];
  /** They are from a version that did not send them. They count where the server has no others. */
  is_old: boolean;
}

const hasHours = ({ from, until }: QuietHours): boolean => from !== until;

/** Such as `07:30`. */
export const timeOf = (minute: number): string =>
  `${String(Math.floor(minute / 60)).padStart(2, "0")}:${String(minute % 60).padStart(2, "0")}`;

/** Null for anything but a time. */
export function minuteOf(time: string): number | null {
  const [, hour, minute] = /^(\d\d):(\d\d)/.exec(time) ?? [];
  return hour && minute ? Number(hour) * 60 + Number(minute) : null;
}

function hoursOf(hours: ServerHours | null): QuietHours {
  return { from: minuteOf(hours?.from ?? "") ?? 0, until: minuteOf(hours?.until ?? "") ?? 0 };
}

/** The server's settings, with what it does not have yet. `utcOffset`: the time here minus UTC, in minutes. */
export function merge(mine: Choices, theirs: NotificationSettings, utcOffset: number): Choices {
  const rooms = Object.fromEntries(theirs.rooms.map(({ room, level, muted_until }) => [room, { level, muted_until: muted_until ?? 0 }]));
  const unsent = new Set(mine.unsent);
  const isNewer = unsent.has(ALL_ROOMS);
  const isKept = isNewer || (mine.is_old && !theirs.quiet_hours && hasHours(mine.quiet));
  // Only the browser whose clock has changed says so: devices in two time zones would correct each other all the time.
  const hasMoved = theirs.quiet_hours !== null && (mine.utc_offset ?? utcOffset) !== utcOffset;
  if (isKept || hasMoved) unsent.add(ALL_ROOMS);
  if (mine.is_old) for (const room of Object.keys(mine.rooms)) if (!(room in rooms)) unsent.add(room);
  for (const room of unsent) if (room !== ALL_ROOMS) rooms[room] = mine.rooms[room] ?? DEFAULT_CHOICE;
  return {
    paused_until: theirs.paused_until,
    quiet_days: theirs.quiet_days,
    quiet: isKept ? mine.quiet : hoursOf(theirs.quiet_hours),
    show_text: (isNewer ? mine.show_text : null) ?? theirs.show_text,
    rooms,
    utc_offset: utcOffset,
    unsent: [...unsent],
    is_old: false,
  };
}

/** What the server is told about all rooms. */
export function settingsFor(
  { quiet, show_text }: Choices,
  utcOffset: number,
  time_zone?: string,
): Pick<NotificationSettings, "quiet_hours" | "show_text"> {
  const hours = { from: timeOf(quiet.from), until: timeOf(quiet.until), utc_offset: utcOffset, ...(time_zone && { time_zone }) };
  return { quiet_hours: hasHours(quiet) ? hours : null, show_text: show_text ?? false };
}

/** What the server is told about a room. */
export function roomSettingsFor({ rooms }: Choices, room: Id): RoomNotifications {
  const { level, muted_until } = rooms[room] ?? DEFAULT_CHOICE;
  return { level, muted_until: muted_until || null };
}
