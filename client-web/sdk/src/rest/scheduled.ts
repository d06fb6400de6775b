/** Messages and reminders that the server sends at a later time. */
import type { Body, ErrorCode, Id, Millis, Seq } from "../protocol/wire.js";
import type { Ask, List } from "./resources.js";

/** How a reminder repeats. Its `at` is the first time, and fixes the time of day, the weekday and the day of the month. */
export interface Repeat {
  /** `weekday`: Monday to Friday. */
  every: "day" | "weekday" | "week" | "month";
  /** An IANA name, such as `Europe/Berlin`. */
  time_zone: string;
}

export interface NewScheduledItem {
  type: "message" | "reminder";
  room: Id;
  /** In the future, and within 366 days. */
  at: Millis;
  /** A message's body, as for `send` but without files. Refused in encrypted and ephemeral rooms. */
  body?: Body;
  /** The message to reply to, or to be reminded of. */
  target?: Seq;
  /** A reminder's text, of at most 256 characters. Refused in encrypted rooms. */
  note?: string;
  /** For reminders. After each notice, they are `waiting` again. */
  repeat?: Repeat;
}

export interface ScheduledItem extends NewScheduledItem {
  id: Id;
  /** A sent message leaves the list. A `failed` message and a `due` reminder stay until they are deleted or get a new time. */
  state: "waiting" | "sending" | "failed" | "due";
  error?: { code: ErrorCode; message: string };
  /** The message with which the server has announced a `due` reminder. Older reminders lack it. */
  notice?: { room: Id; seq: Seq };
}

/** A new `at` moves all times of a repeating reminder. */
export type ScheduledChange = { at?: Millis; body?: Body; note?: string; repeat?: Repeat; stop_repeating?: true };

/** Each change causes the event `preferences` on all of the user's devices. */
export const scheduledRequests = (ask: Ask) => ({
  /** All items of the user, by time. There are at most 200. */
  list: () => ask<List<ScheduledItem>>("GET", "/v1/me/scheduled"),
  /** `id`: 32 random hexadecimal digits. A repeated request creates only one item. Refused with `conflict` if a different item has this id. */
  create: (id: Id, item: NewScheduledItem) => ask<ScheduledItem>("PUT", `/v1/me/scheduled/${id}`, item),
  /** A time in the past means now. Refused with `conflict` while the message is being sent, and with `not_found` afterwards. */
  change: (id: Id, change: ScheduledChange) => ask<ScheduledItem>("PATCH", `/v1/me/scheduled/${id}`, change),
  /** Refused like `change`. */
  delete: (id: Id) => ask<void>("DELETE", `/v1/me/scheduled/${id}`),
});

/** The room for which a request schedules a text. The server could read that text, so it must not be sent for an encrypted room. */
export function roomOfScheduledText(path: string, request: unknown): Id | undefined {
  const { room, body, note } = Object(request) as Partial<NewScheduledItem>;
  return path.startsWith("/v1/me/scheduled/") && (body || note) ? room : undefined;
}
