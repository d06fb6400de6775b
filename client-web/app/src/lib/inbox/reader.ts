/** Tells the inbox which messages one message list has shown, and which its read mark has passed without showing them. */
import { isOnlyInThread, scheduledNoticeOf, type Entry, type Id, type Seq } from "@rookery/sdk";
import { views } from "../../views/views.svelte.js";
import { chat } from "../chat.svelte.js";
import type { ThreadSource } from "../threads/threadsource.svelte.js";
import type { Line } from "../timeline/lines.js";
import type { Source } from "../timeline/source.js";
import type { Range } from "./overrides.js";
import { inboxStates } from "./states.svelte.js";

/** The inbox opens one reminder at a time, although the room of the notices shows them all. */
const isListedReminder = (entry: Entry): boolean => views.current === "inbox" && scheduledNoticeOf(entry)?.type === "reminder";

/** See the top of this file. */
export class InboxReader {
  /** Only a message that comes on the screen is done. An item that is made new while it is there stays new. */
  #onScreen = new Set<Seq>();
  /** What the user has marked as unread in this list. Scrolling over it does not undo that. */
  #renewed: Range | undefined;

  constructor(
    private readonly room: Id,
    private readonly source: Source,
    private readonly thread?: ThreadSource,
  ) {}

  /** These lines are on the screen of a window that has the focus. */
  show(lines: readonly Line[]): void {
    const entries = lines.flatMap((line) => (line.type === "message" ? line.entry : []));
    const isRenewed = (seq: Seq): boolean => !!this.#renewed && seq > this.#renewed.after && seq <= this.#renewed.upto;
    const arrived = entries.filter(({ seq }) => !this.#onScreen.has(seq) && !isRenewed(seq)).filter((entry) => !isListedReminder(entry));
    this.#onScreen = new Set(entries.map(({ seq }) => seq));
    // A thread shows messages of its room, too, but does not move the room's mark. Without a connection, no mark passes missing entries.
    const staysUnread = (entry: Entry): boolean =>
      this.thread && !isOnlyInThread(entry)
        ? entry.seq > (chat.rookery.room(this.room)?.read_seq ?? Infinity)
        : chat.isOffline && entry.seq > Math.max(this.source.shown.end, this.source.readSeq);
    if (arrived.length) inboxStates.see(this.room, arrived, staysUnread);
  }

  /** The read mark is about to move from `after` to `upto`, over messages that are above the screen. */
  skip(after: Seq, upto: Seq): void {
    // A thread that the user does not follow has nothing new.
    if (this.thread && !this.thread.following) return;
    inboxStates.keep(this.room, this.#range(after, Math.min(upto, Math.min(...this.#onScreen) - 1)), this.source.shown);
  }

  /** The user marks everything after an entry as unread. */
  renew(after: Seq): void {
    this.#renewed = this.#range(after, this.source.head);
    inboxStates.renew(this.room, this.#renewed, this.source.shown);
  }

  /** The user has asked for a message, so what is on the screen next is read, even if it has been there before. */
  reset(): void {
    this.#onScreen.clear();
    this.#renewed = undefined;
  }

  #range(after: Seq, upto: Seq): Range {
    return { after, upto, ...(this.thread && { thread: this.thread.root }) };
  }
}
