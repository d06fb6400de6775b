/** Sets reminders, and tells the user for when. */
import type { NewScheduledItem, Repeat, ScheduledItem } from "@rookery/sdk";
import { chat } from "../lib/chat.svelte.js";
import { deviceZone } from "../lib/time/zone.js";
import { words } from "../texts/later.js";
import { later } from "./later.svelte.js";
import { when, whyNotChanged, whyNotCreated } from "./wording.js";

/** Empty for a reminder that does not repeat. */
export type Every = Repeat["every"] | "";

export const repeatOf = (every: Every): { repeat?: Repeat } => (every ? { repeat: { every, time_zone: deviceZone() } } : {});

export const confirmationOf = (at: number, every: Every): string =>
  [words.reminderSet(when(at)), every && words.thenRepeats[every]].filter(Boolean).join(" ");

export async function setReminder(about: Pick<NewScheduledItem, "room" | "target" | "note">, at: number, every: Every = ""): Promise<void> {
  const id = await later.create({ type: "reminder", ...about, at, ...repeatOf(every) });
  chat.tell(confirmationOf(at, every), () => void later.delete(id).catch((error: unknown) => chat.tell(whyNotChanged(error))));
}

/** "Undo" creates it again. */
export async function deleteReminder({ id, room, target, note, repeat, at }: ScheduledItem): Promise<void> {
  await later.delete(id);
  const about = { room, ...(target && { target }), ...(note && { note }), ...(repeat && { repeat }) };
  const restore = (): Promise<unknown> => (at > Date.now() ? later.create({ type: "reminder", ...about, at }) : later.remindNow(about));
  chat.tell(words.reminderDeleted, () => void restore().catch((error: unknown) => chat.tell(whyNotCreated(error))));
}

/** A reminder without a message belongs to the user's conversation with themselves, so it does not depend on any other room. */
export async function setNote(note: string, at: number, every: Every = ""): Promise<void> {
  const room = await chat.rookery.rest.direct(chat.rookery.me);
  await setReminder({ room: room.id, note }, at, every);
}
