/** A repeating reminder is never `due` in "Later", so the inbox finds its occurrences among the server's unread notices. */
import { scheduledNoticeOf, type Seq } from "@rookery/sdk";
import { later } from "../later/later.svelte.js";
import { chat } from "../lib/chat.svelte.js";
import { isNotices } from "../lib/rooms/conversations.js";
import type { NoticeState } from "./reminders.js";

/** One request. Earlier notices are counted in the row of their room. */
const NEWEST = 100;

/** One for each time that the inbox is opened. */
export class RepeatedNotices {
  /** The first read mark that was seen, so that rows stay when the mark moves. */
  #after: Seq | undefined;
  readonly #listed = new Set<Seq>();

  /** Those that are new, or were new while the inbox was open. */
  get all(): NoticeState[] {
    const room = later.items?.some(({ repeat }) => repeat) ? chat.rooms.find(isNotices) : undefined;
    if (!room) return [];
    const after = Math.max((this.#after ??= room.read_seq), room.head - NEWEST);
    return Array.from({ length: room.head - after }, (_, at) => chat.messages.get(room.id, after + 1 + at) ?? [])
      .flat()
      .flatMap((entry) => {
        const notice = scheduledNoticeOf(entry);
        if (notice?.type === "reminder" && notice.repeats && chat.overrides?.get(room.id, entry.seq)?.unread !== false)
          this.#listed.add(entry.seq);
        return this.#listed.has(entry.seq) ? { room: room.id, entry, unread: true } : [];
      });
  }
}
