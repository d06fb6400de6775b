/** Loads what the message list of a room shows, besides the SDK's live timeline. */
import { filesOf, maskDeleted, textOf, type Entry, type FileInfo, type Id, type PageOfLog, type Rookery, type Seq, type Timeline } from "@rookery/sdk";
import { t } from "../settings/language.svelte.js";
import type { MessageLine } from "./lines.js";
import { fromPage, grow, show, type Past, type Shown } from "./past.js";
import { PresentMessages } from "../messages/present.svelte.js";
import { Unfurler } from "../messages/unfurler.svelte.js";

/** Entries of a page: some five screens. */
const PAGE = 100;

/** The message that a reply is about, where it is not in the list. */
export interface Quotation {
  from: Id;
  text: string;
  files: readonly FileInfo[];
  masked: boolean;
}

/** See the top of this file. */
export class RoomLog {
  /** The pages that are loaded. */
  past = $state.raw<Past | null>(null);
  #loading: Promise<void> | null = null;
  /** The last page could not be loaded. */
  failed = $state(false);
  readonly present: PresentMessages;
  readonly unfurler: Unfurler;

  /** It shows a copy of the last visit, until the server has answered. */
  #copied: boolean;

  constructor(private readonly rookery: Rookery, readonly room: Id, copy: Past | null = null) {
    this.past = copy;
    this.#copied = copy !== null;
    this.present = new PresentMessages(rookery.rest, room);
    this.unfurler = new Unfurler(rookery.auth, room);
  }

  shown(timeline: Timeline): Shown {
    return show(this.past, timeline);
  }

  /** Loads the entries around a message, or the newest ones, unless they are shown already. */
  async open(target: Seq | "end"): Promise<void> {
    await this.#loading;
    const { base, entries, blank, hasNewer } = this.shown(this.rookery.timeline(this.room));
    if (this.#copied && target === "end") {
      void this.#load(undefined, (page) => fromPage(page, page.head));
    } else if (target === "end") {
      // A timeline that was just opened is empty, though the room is not.
      if (blank || hasNewer) await this.#load(undefined, (page) => fromPage(page, page.head));
    } else if (target <= base || target > base + entries.length) {
      await this.#load({ around: target }, (page) => grow(this.past, page));
    }
  }

  older(): Promise<void> {
    const { base, hasOlder } = this.shown(this.rookery.timeline(this.room));
    return this.#loading ?? (hasOlder ? this.#load({ before: base + 1 }, (page) => grow(this.past, page)) : Promise.resolve());
  }

  newer(): Promise<void> {
    const { base, entries, hasNewer } = this.shown(this.rookery.timeline(this.room));
    return this.#loading ?? (hasNewer ? this.#load({ after: base + entries.length }, (page) => grow(this.past, page)) : Promise.resolve());
  }

  /** The last entries, for the next visit. Null while older ones are shown. */
  newest(most: number): Past | null {
    const timeline = this.rookery.timeline(this.room);
    const { base, entries, hole, hasNewer } = this.shown(timeline);
    if (timeline.incarnation === null || timeline.durability === "ephemeral" || hole || hasNewer || !entries.length) return null;
    const from = Math.max(0, entries.length - most);
    return { incarnation: timeline.incarnation, base: base + from, entries: entries.slice(from), first: this.past?.first ?? 1 };
  }

  /** Forgets the text of deleted messages. */
  heard(entries: readonly Entry[]): void {
    const past = this.past;
    const kept = maskDeleted(past?.entries ?? [], entries);
    if (past && kept !== past.entries) this.past = { ...past, entries: kept };
    this.present.heard(entries);
  }

  /** A message that is not in the list, as it is now. Undefined while it is being loaded; null if the user can't read it. */
  quotation(seq: Seq): Quotation | null | undefined {
    const entry = this.present.get(seq);
    return entry && { from: entry.from, text: entry.sealed ? t.messageHidden : textOf(entry), files: filesOf(entry), masked: !!entry.masked };
  }

  /** A line with the edit or deletion that is behind the loaded entries, if there is one. */
  asNow(line: MessageLine): MessageLine {
    const now = line.masked ? null : this.present.get(line.seq);
    if (now?.masked) return { ...line, body: {}, text: "", files: [], masked: now.masked, versions: [], reactions: [] };
    return now?.edited_at === undefined ? line : { ...line, body: now.body ?? {}, text: textOf(now), files: filesOf(now), isEdited: true };
  }

  #load(from: Parameters<Rookery["rest"]["entries"]>[1], take: (page: PageOfLog) => Past | null): Promise<void> {
    this.#loading = this.rookery.rest.entries(this.room, from, PAGE)
      .then((page) => {
        this.past = take(page);
        this.#copied = false;
        this.failed = false;
      }, () => void (this.failed = true))
      .finally(() => (this.#loading = null));
    return this.#loading;
  }
}
