/** The entries of a thread, for its message list. The server pages replies only forwards, so they are loaded from the first one on. */
import { isChange, type Entry, type Id, type Seq, type Timeline } from "@rookery/sdk";
import { chat } from "../chat.svelte.js";
import type { Shown } from "../timeline/past.js";
import { threadHref } from "../navigation/route.svelte.js";
import type { Source, Unread } from "../timeline/source.js";
import { mergeThread } from "./thread.js";

/** The server's largest page of replies. */
const PAGE = 100;
/** Entries of the room after a reply that are searched for reactions to it. */
const REACTIONS_WITHIN = 100;
/** While the user scrolls, the read mark is sent at most this often. */
const MARK_EVERY_MS = 1_000;

/** See the top of this file. */
export class ThreadSource implements Source {
  readonly key: string;
  failed = $state(false);
  /** Why the last page could not be loaded. */
  failure = $state.raw<unknown>(null);
  /** Null until the first page is loaded. */
  following = $state<boolean | null>(null);
  #loaded = $state.raw<readonly Entry[]>([]);
  /** All replies are loaded, so that the room's log continues them. */
  #isComplete = $state(false);
  /** A page was loaded since the room was opened on this connection. */
  #isCurrent = $state(false);
  #counted = $state(0);
  #read = $state(0);
  /** The read mark that the server has. */
  #sent = 0;
  #isMarking = false;
  #loading: Promise<void> | null = null;
  /** The reactions, edits and deletions in the `#searched` parts of the room's log. */
  #changes = $state.raw<readonly Entry[]>([]);
  readonly #searched: Seq[] = [];
  #isSearching = false;

  readonly #inRoom = $derived.by(() => chat.log(this.room).shown(this.timeline()));
  readonly shown: Shown = $derived.by(() => {
    const { entries, hasNewer } = this.#inRoom;
    const live = [...entries, ...(hasNewer ? this.timeline().entries : []), ...this.#changes];
    // Without the server, the thread shows the replies that the room has.
    const all = mergeThread(this.root, this.#loaded, live, this.#isComplete || (this.failed && !this.#loaded.length));
    return { base: 0, entries: all, hole: null, ahead: [], hasOlder: false, hasNewer: this.continues, blank: !all.length };
  });
  readonly #replies = $derived.by(() => this.shown.entries.filter(({ kind, seq }) => kind === "reply" && seq !== this.root));
  /** The number of replies that are not deleted. */
  readonly size: number = $derived(this.#isComplete ? this.#countAfter(0) : Math.max(this.#counted, this.#countAfter(0)));

  constructor(private readonly room: Id, readonly root: Seq, private readonly timeline: () => Timeline) {
    this.key = `${room}.${root}`;
  }

  get continues(): boolean {
    return !this.#isComplete && this.#loaded.length > 0;
  }

  get head(): Seq {
    const last = this.#replies.at(-1)?.seq ?? this.root;
    return this.continues ? Math.max(last, this.timeline().head) : last;
  }

  get live(): boolean {
    return this.#isCurrent && this.timeline().live;
  }

  get readSeq(): Seq {
    return Math.max(this.root, this.#read, chat.threads.find(this.room, this.root)?.read_seq ?? 0);
  }

  get unreadCount(): number {
    return this.#countAfter(this.readSeq) + this.size - this.#countAfter(0);
  }

  href = (seq?: Seq): string => threadHref(this.room, this.root, seq);
  older = (): Promise<void> => Promise.resolve();
  newer = (): Promise<void> => this.#loadPage();
  markUnread = (after: Seq): void => chat.threads.markUnread(this.room, this.root, Math.max(this.root, after));

  takeUnread(): Unread | null {
    const after = chat.threads.takeMark(this.room, this.root);
    return after === undefined ? null : { after, upto: Infinity };
  }

  async begin(): Promise<Seq> {
    await this.#loadUntil(({ seq }) => seq > this.readSeq);
    return this.head;
  }

  open(target: Seq | "end"): Promise<void> {
    return this.#loadUntil(({ seq }) => target !== "end" && seq >= target);
  }

  async firstSince(time: number): Promise<Seq | null> {
    await this.#loadUntil(({ at }) => at >= time);
    if (this.failed) throw this.failure;
    return this.shown.entries.find((entry) => entry.at >= time && !isChange(entry))?.seq ?? null;
  }

  /** Call it whenever the room is opened on a connection, or loses it: the room may not get all replies that were missed. */
  async connected(isLive: boolean): Promise<void> {
    if (!isLive) return void (this.#isCurrent = false);
    await this.#loadPage();
    this.#isCurrent = true;
    void this.#sendMark();
  }

  markRead(seq: Seq): void {
    const last = this.#replies.findLast((reply) => reply.seq <= seq)?.seq ?? 0;
    if (last <= this.readSeq) return;
    this.#read = last;
    chat.threads.seen(this.room, this.root, last, this.unreadCount);
    void this.#sendMark();
  }

  /** A page of a thread has no reactions. Looks for those to these messages, where the room has not loaded what follows them. */
  async findReactions(seqs: readonly Seq[]): Promise<void> {
    const { base, entries } = this.#inRoom;
    const isKnown = (seq: Seq) => (seq > base && seq <= base + entries.length) || seq > this.timeline().base
      || this.#searched.some((from) => seq >= from && seq < from + REACTIONS_WITHIN / 2);
    if (this.#isSearching || !this.live) return;
    this.#isSearching = true;
    for (const after of seqs) {
      if (isKnown(after)) continue;
      this.#searched.push(after);
      const page = await chat.rookery.rest.entries(this.room, { after }, REACTIONS_WITHIN).catch(() => null);
      if (!page) break;
      this.#changes = [...this.#changes, ...page.entries.filter(isChange)];
    }
    this.#isSearching = false;
  }

  #countAfter(seq: Seq): number {
    const deleted = new Set(this.shown.entries.filter(({ kind }) => kind === "deletion").map(({ target }) => target));
    return this.#replies.filter((reply) => reply.seq > seq && !reply.masked && !deleted.has(reply.seq)).length;
  }

  async #loadUntil(isEnough: (last: Entry) => boolean): Promise<void> {
    while (!this.#isComplete && !(this.#loaded.length && isEnough(this.#loaded.at(-1)!))) {
      await this.#loadPage();
      if (this.failed) return;
    }
  }

  #loadPage(): Promise<void> {
    const after = this.#loaded.at(-1)?.seq;
    this.#loading ??= chat.rookery.rest.thread(this.room, this.root, after, PAGE)
      .then(({ root, entries, replies, following, read_seq, next }) => {
        this.#loaded = [root, ...this.#loaded.slice(1), ...entries];
        // A page without replies would be requested again and again.
        this.#isComplete = !next || !entries.length;
        this.#read = Math.max(this.#read, read_seq);
        this.#sent = Math.max(this.#sent, read_seq);
        [this.#counted, this.following, this.failed] = [replies, following, false];
      }, (error: unknown) => void ([this.failure, this.failed] = [error, true]))
      .finally(() => (this.#loading = null));
    return this.#loading;
  }

  async #sendMark(): Promise<void> {
    if (this.#isMarking) return;
    this.#isMarking = true;
    try {
      while (this.#sent < this.#read) {
        const read = this.#read;
        await chat.rookery.rest.changeThread(this.room, this.root, { read });
        this.#sent = read;
        await new Promise((resolve) => setTimeout(resolve, MARK_EVERY_MS));
      }
    } catch {
      // The next reply that is read, or the next connection, sends it again.
    }
    this.#isMarking = false;
  }
}
