/** The messages and the read mark of a thread, for its message list. */
import { threadOf, type Id, type Seq, type Timeline } from "@rookery/sdk";
import { chat } from "../chat.svelte.js";
import { kept } from "../state/kept.svelte.js";
import { blockedUsers, isBlocked } from "../state/people.svelte.js";
import { firstSince } from "../timeline/dates.js";
import { withKnownReplies } from "../timeline/offline.js";
import type { Shown } from "../timeline/past.js";
import { threadHref } from "../navigation/route.svelte.js";
import type { Source, Unread } from "../timeline/source.js";
import { measureThread, threadInRoom } from "./thread.js";
import { ThreadPages } from "./threadpages.js";

/** While the user scrolls, the read mark is sent at most this often. */
const MARK_EVERY_MS = 1_000;

/** See the top of this file. */
export class ThreadSource implements Source {
  readonly key: string;
  readonly pages: ThreadPages;
  /** Null until the first page is loaded. */
  following = $state<boolean | null>(null);
  /** A page was loaded since the room was opened on this connection. */
  #isCurrent = $state(false);
  #read = $state(0);
  /** The read mark that the server has, or will get from the queue. */
  #sent = 0;
  #isMarking = false;

  readonly shown: Shown = $derived.by(() => {
    const { past, failed } = this.pages;
    if (!failed || past) return this.pages.shown(this.timeline());
    const thread = chat.threads.find(this.room, this.root);
    const mentions = kept.inbox.flatMap(({ room, entry }) => (room === this.room && threadOf(entry) === this.root ? entry : []));
    const listed = thread ? [thread.root, ...mentions, thread.last] : mentions;
    const shown = withKnownReplies(
      threadInRoom(this.root, chat.log(this.room).shown(this.timeline())),
      listed.map((entry) => chat.messages.lastKnown(this.room, entry)),
    );
    const unread = shown.entries.filter(({ seq, from }) => seq > Math.max(this.root, thread?.read_seq ?? 0) && from !== chat.me?.id);
    // The user can read the thread to its end only if no unread reply is missing.
    return thread && unread.length >= thread.unread ? { ...shown, end: thread.last.seq } : shown;
  });
  readonly #replies = $derived.by(() => this.shown.entries.filter(({ seq }) => seq !== this.root));
  readonly #measured = $derived.by(() => measureThread(this.root, this.pages.past, this.shown, blockedUsers()));

  constructor(
    private readonly room: Id,
    readonly root: Seq,
    private readonly timeline: () => Timeline,
  ) {
    this.key = `${room}.${root}`;
    this.pages = new ThreadPages(chat.rookery, room, root, ({ following = false, read_seq = 0 }) => {
      this.following = chat.threads.isFollowing(room, root) ?? following;
      this.#read = Math.max(this.#read, read_seq);
      this.#sent = Math.max(this.#sent, read_seq);
    });
  }

  get failed(): boolean {
    return this.pages.failed;
  }

  set failed(failed: boolean) {
    this.pages.failed = failed;
  }

  /** The number of replies that are neither deleted nor from blocked users. */
  get size(): number {
    return this.#measured.size;
  }

  get continues(): boolean {
    return this.shown.hasNewer;
  }

  get head(): Seq {
    return this.#measured.last;
  }

  get live(): boolean {
    return this.#isCurrent && this.timeline().live;
  }

  get readSeq(): Seq {
    const listed = chat.threads.find(this.room, this.root);
    // Without a page, the mark is unknown. A followed thread with unread replies would be listed.
    const isUnknown = !listed && this.failed && this.following === null;
    return Math.max(this.root, this.#read, isUnknown ? this.head : (listed?.read_seq ?? 0));
  }

  get unreadCount(): number {
    return this.#unreadAfter(this.readSeq);
  }

  href = (seq?: Seq): string => threadHref(this.room, this.root, seq);
  lookAt = (seq: Seq): void => void (this.pages.near = seq);
  open = (target: Seq | "end"): Promise<void> => this.pages.open(target);
  older = (): Promise<void> => this.pages.older();
  newer = (): Promise<void> => this.pages.newer();
  markUnread = (after: Seq): void => chat.threads.markUnread(this.room, this.root, Math.max(this.root, after));

  takeUnread(): Unread | null {
    const after = chat.threads.takeMark(this.room, this.root);
    return after === undefined ? null : { after, upto: Infinity };
  }

  async begin(): Promise<Seq> {
    await this.open("end");
    return this.head;
  }

  firstSince(time: number): Promise<Seq | null> {
    return firstSince(time, this.shown.entries, (from, limit) => chat.rookery.rest.entries(this.room, from, limit));
  }

  /** Call it whenever the room is opened on a connection, or loses it: the room may not get all replies that were missed. */
  async connected(isLive: boolean): Promise<void> {
    if (!isLive) return void (this.#isCurrent = false);
    await this.pages.refresh();
    this.#isCurrent = true;
  }

  markRead(seq: Seq): void {
    const last = this.#replies.findLast((reply) => reply.seq <= seq)?.seq ?? 0;
    if (last <= this.readSeq) return;
    const unread = this.#unreadAfter(last);
    // The user's own replies are never unread, so a mark over nothing else needs no request.
    const isOwn = this.#replies.every(({ seq, from }) => seq <= this.readSeq || seq > last || from === chat.me?.id);
    if (isOwn && this.#sent >= this.#read && this.readSeq >= this.shown.base) this.#sent = last;
    this.#read = last;
    chat.threads.seen(this.room, this.root, last, unread);
    void this.#sendMark();
  }

  /** Counts from the end or the beginning. In the middle of a long thread, only the list of followed threads has the number. */
  #unreadAfter(seq: Seq): number {
    const { base, end, hasOlder, hasNewer } = this.shown;
    const loaded = this.#countAfter(seq);
    if (seq >= this.head || (!hasNewer && seq >= base)) return loaded;
    if (!hasOlder && seq <= end) return loaded + this.size - this.#replies.filter(({ masked, from }) => !masked && !isBlocked(from)).length;
    const listed = chat.threads.find(this.room, this.root)?.unread ?? 0;
    return Math.max(1, loaded, listed - (this.#countAfter(this.readSeq) - loaded));
  }

  #countAfter(seq: Seq): number {
    return this.#replies.filter((reply) => reply.seq > seq && !reply.masked && reply.from !== chat.me?.id && !isBlocked(reply.from)).length;
  }

  async #sendMark(): Promise<void> {
    if (this.#isMarking) return;
    this.#isMarking = true;
    while (this.#sent < this.#read) {
      chat.threads.sendMark(this.room, this.root, (this.#sent = this.#read));
      await new Promise((resolve) => setTimeout(resolve, MARK_EVERY_MS));
    }
    this.#isMarking = false;
  }
}
