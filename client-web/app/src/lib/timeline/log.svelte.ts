/** What the message list of a room shows besides the SDK's live timeline: its pages and quoted messages. */
import {
  filesOf,
  isOnlyInThread,
  textOf,
  threadOf,
  type Entry,
  type FileInfo,
  type Id,
  type Rookery,
  type Seq,
  type Timeline,
  type TimelinePage,
} from "@rookery/sdk";
import { withoutHint } from "../../polls/hint.js";
import { isEmbedded } from "../page/host.js";
import { whyUnreadable } from "../messages/unreadable.js";
import { messages } from "../state/messages.js";
import { Pages } from "./pages.svelte.js";
import { fromExcerpt, show, type Excerpt, type Shown } from "./past.js";

/** The message that a reply is about, where it is not in the list. */
export interface Quotation {
  from: Id;
  text: string;
  files: readonly FileInfo[];
  masked: boolean;
}

/** See the top of this file. */
export class RoomLog extends Pages {
  /** The pages of the room's open threads. */
  readonly threads = new Set<Pages>();

  constructor(rookery: Rookery, room: Id, copy: Excerpt | null = null) {
    super(rookery, room, { events: true, ...(isEmbedded ? { replies: true } : { participants: true }) }, copy && fromExcerpt(copy));
  }

  shown(timeline: Timeline): Shown {
    return show(this.past, timeline);
  }

  protected loaded({ quoted, head }: TimelinePage): void {
    // An encrypted message comes without its edit applied.
    messages.learn(
      this.room,
      quoted.filter(({ changes }) => !changes),
    );
    messages.heard(
      this.room,
      this.rookery.timeline(this.room).entries.filter(({ seq }) => seq > head),
    );
  }

  /** The last entries, for the next visit. */
  newest(most: number): Excerpt | null {
    const { incarnation, durability, base, entries, hole } = this.rookery.timeline(this.room);
    if (incarnation === null || durability === "ephemeral" || hole || !entries.length) return null;
    const from = Math.max(0, entries.length - most);
    return { incarnation, base: base + from, entries: entries.slice(from), first: this.past?.first ?? 1 };
  }

  override reset(): Promise<void> {
    for (const thread of this.threads) void thread.reset();
    return super.reset();
  }

  override heard(entries: readonly Entry[]): Promise<void> {
    for (const thread of this.threads) void thread.heard(entries);
    return super.heard(entries);
  }

  /** A message that is not in the list, as it is now. Undefined while it is being loaded; null if the user can't read it, or has blocked its author. */
  quotation(seq: Seq): Quotation | null | undefined {
    const entry = messages.get(this.room, seq);
    return (
      entry && {
        from: entry.from,
        text: entry.sealed ? whyUnreadable(entry.sealed) : withoutHint(textOf(entry), entry.body),
        files: filesOf(entry),
        masked: !!entry.masked,
      }
    );
  }

  /** The first message of the thread that shows a reply instead of the room; otherwise null. */
  async threadWith(seq: Seq): Promise<Seq | null> {
    const entry =
      this.shown(this.rookery.timeline(this.room)).entries.find((one) => one.seq === seq) ??
      (await this.rookery.rest.messages(this.room, [seq]).catch(() => null))?.items[0];
    return entry && isOnlyInThread(entry) ? threadOf(entry) : null;
  }
}
