/** Reads the content of an event again, because it may have been edited or removed since the feed returned it. */
import type { TimelineItem, TimelineQuery } from "../messages/pages.js";
import { isRoomGone, Refusal } from "../protocol/refusal.js";
import { withText } from "./events.js";
import type { Abortable } from "./transport.js";
import type { BackendEvent } from "./types.js";

/** The requests that this file makes. */
export interface ContentReader {
  entries(room: string, query: { after: number; limit: number }, options: Abortable): Promise<BackendEvent[]>;
  messages(room: string, query: TimelineQuery, options: Abortable): Promise<{ items: TimelineItem[] }>;
}

type Content = Pick<TimelineItem, "seq" | "at" | "body" | "masked" | "edit_seq">;

/** The event with its newest edit, or masked if its content is gone. */
export async function currentEvent(reader: ContentReader, event: BackendEvent, options: Abortable): Promise<BackendEvent> {
  const { body, ...bare } = event;
  if (!body || !["message", "reply", "edit", "unread"].includes(event.type)) return event;
  const now = await read(reader, event, options);
  if (now?.seq !== event.seq || now.at !== event.at) return { ...bare, text: "", masked: "deleted" };
  if (now.masked) return { ...bare, text: "", masked: now.masked, ...(now.masked === "erased" && { from: null }) };
  return now.edit_seq && now.body ? withText({ ...event, body: now.body }) : event;
}

async function read(reader: ContentReader, { type, room, seq }: BackendEvent, options: Abortable): Promise<Content | undefined> {
  const query = { after: seq - 1, limit: 1 };
  try {
    // A page of messages has no edits.
    if (type === "edit") return (await reader.entries(room, query, options))[0];
    return (await reader.messages(room, { ...query, replies: true }, options)).items[0];
  } catch (error) {
    if (error instanceof Refusal && isRoomGone(error.code)) return undefined;
    throw error;
  }
}
