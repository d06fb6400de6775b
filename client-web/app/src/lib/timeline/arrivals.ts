/** Finds the messages that have just arrived in a message list, for screen readers. */
import type { Id, Seq } from "@rookery/sdk";
import type { Line, MessageLine } from "./lines.js";
import type { Shown } from "./past.js";

/** The keys of the sources whose lists announce their new messages. What arrives elsewhere is left to the notifier. */
export const announcingLists = new Set<string>();

/** Whether the list of a room, or of its thread, announces new messages. */
export const isAnnouncing = (room: Id, thread?: Seq): boolean => announcingLists.has(thread === undefined ? room : `${room}.${thread}`);

/** See the top of this file. */
export class Arrivals {
  #before = { length: 0, upto: 0, isLive: false, hasNewer: true };

  /** Call it after each update of the lines. `from`: the first line that has changed. Pages that the user scrolls to are no arrivals. */
  take(lines: readonly Line[], from: number, { end, ahead, hasNewer }: Shown, isLive: boolean): MessageLine[] {
    const before = this.#before;
    this.#before = { length: lines.length, upto: ahead.at(-1)?.seq ?? end, isLive, hasNewer };
    // A list that is being opened replaces its lines.
    if (before.hasNewer || (!before.isLive && from < before.length)) return [];
    return lines.slice(from).filter((line): line is MessageLine => line.type === "message" && line.seq > before.upto);
  }
}
