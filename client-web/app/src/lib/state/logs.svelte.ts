/** What is loaded of the rooms' messages: timelines, pages, pins, and messages that are being sent or written. */
import { reactionKey, type Id, type PendingMessage, type Timeline } from "@rookery/sdk";
import { streamsOf, type Unfinished } from "@rookery/sdk/streamed";
import { SvelteMap } from "svelte/reactivity";
import { Pins } from "../messages/pins.svelte.js";
import { t } from "../settings/language.svelte.js";
import type { MessageLine } from "../timeline/lines.js";
import { RoomLog } from "../timeline/log.svelte.js";
import { batch } from "./batch.js";
import { rookery } from "./client.js";
import { tell } from "./notice.svelte.js";
import { session } from "./session.svelte.js";

export const timelines = new SvelteMap<Id, Timeline>();
export const pending = new SvelteMap<Id, PendingMessage[]>();
export const streams = streamsOf(rookery);
export const unfinished = new SvelteMap<Id, readonly Unfinished[]>();
export const pins = new Pins(rookery.rest);
/** In the order of their first use. */
export const logs = new Map<Id, RoomLog>();

export function log(room: Id): RoomLog {
  const known = logs.get(room) ?? new RoomLog(rookery, room);
  logs.set(room, known);
  return known;
}

/** Adds a reaction to a message, or takes it back. */
export function react(room: Id, { seq, reactions }: MessageLine, emoji: string): void {
  const known = reactions.find((reaction) => reactionKey(reaction.emoji) === reactionKey(emoji));
  rookery.react(room, seq, known?.emoji ?? emoji, known?.users.includes(session.me?.id ?? ""));
}

rookery.on("timeline", ({ room, timeline }) => batch.add(`timeline ${room}`, () => timelines.set(room, timeline)));
rookery.on("pending", ({ room, pending: now }) => {
  const shown = pending.get(room) ?? [];
  if (!shown.length && !now.length) return;
  // What the user has just sent may be stored before the next change of the page.
  const isNew = now.some(({ local }) => !shown.some((one) => one.local === local));
  batch[isNew ? "now" : "add"](`pending ${room}`, () => pending.set(room, now));
});
// In the same batch as the entry that replaces a message.
streams.on("unfinished", ({ room, unfinished: now }) => batch.add(`unfinished ${room}`, () => unfinished.set(room, now)));
rookery.on("sent", () => batch.hurry());
rookery.on("skipped", () => tell(t.missedMany));
rookery.on("reset", ({ room }) => void logs.get(room)?.reset());
rookery.timelines.on("entries", ({ room, entries }) => {
  void logs.get(room)?.heard(entries);
  pins.heard(room, entries);
});
