/** The threads that the user follows: always those with unread replies, and the others when the user looks at them. */
import { mentionsOf, threadOf, type Entry, type FollowedThread, type Id, type Rookery, type Seq } from "@rookery/sdk";
import { untrack } from "svelte";
import { SvelteMap } from "svelte/reactivity";
import { isEmbedded } from "../page/host.js";
import { preferences } from "../settings/preferences.svelte.js";
import { kept } from "../state/kept.svelte.js";
import { messages } from "../state/messages.js";
import { account } from "../storage/account.js";
import { Lane } from "../storage/queue.svelte.js";
import { keyOf, merged, requestOne, requestUnread } from "./followed.js";

/** Replies in short succession load their thread once. */
const LOAD_AFTER_MS = 500;
/** While numbers of unread replies are on the screen, busy threads are counted at most this often, all with one request. */
const RECOUNT_MS = 2_000;
/** Set if the user followed any thread when this browser last knew that. */
const HAS_ANY = "has-threads";

/** The preference that says after which entry the user has marked a thread as unread. The server's read marks never go back. */
const markName = (room: Id, root: Seq): string => `thread_unread.${room}.${root}`;

const asRead = (thread: FollowedThread): FollowedThread => ({ ...thread, unread: 0, read_seq: Math.max(thread.read_seq, thread.last.seq) });

/** A read mark of a thread, or whether the user follows it. */
interface ThreadChange {
  room: Id;
  root: Seq;
  read?: Seq;
  following?: boolean;
}

/** The threads as they will be when the server has these changes. */
function withChanges(threads: readonly FollowedThread[], changes: readonly ThreadChange[]): FollowedThread[] {
  return threads.flatMap((thread) => {
    const own = changes.filter(({ room, root }) => room === thread.room && root === thread.root.seq);
    const read = Math.max(...own.map(({ read = 0 }) => read));
    if (own.some(({ following }) => following === false)) return [];
    return read > thread.read_seq ? { ...thread, read_seq: read, unread: read >= thread.last.seq ? 0 : thread.unread } : thread;
  });
}

/** See the top of this file. */
export class Threads {
  /** As the server has them. */
  #followed = $state.raw<readonly FollowedThread[] | null>(null);
  readonly #lane = new Lane<ThreadChange>("threads", {
    send: ([change]) => this.#send(change),
    isReported: ({ following }) => following !== undefined,
  });
  /** With the changes that wait, and with the threads of the last visit until the list is loaded. */
  readonly #known = $derived.by(() => {
    const threads = this.#followed ?? kept.threads;
    return threads && withChanges(threads, this.#lane.changes);
  });
  /** The latest reply first. Until they are loaded, those of the last visit. Null without these, and where the server has no threads. */
  readonly followed: readonly FollowedThread[] | null = $derived(
    this.#known?.map((thread) => {
      const isMarked = markName(thread.room, thread.root.seq) in preferences.values;
      return isMarked && !thread.unread ? { ...thread, unread: 1 } : thread;
    }) ?? null,
  );
  /** Whether the user follows threads, as far as this browser knows. */
  readonly hasAny: boolean = $derived(!!this.followed && (this.followed.length > 0 || account.get(HAS_ANY) === true));
  /** The cursor for `loadMore`. */
  next = $state<string | null>(null);
  /** The user follows more threads than the server lists. */
  isTruncated = $state(false);
  /** The known replies that mention the user, by thread. The server lists only the last reply, and counts no mentions in threads. */
  readonly #mentions = new SvelteMap<string, readonly Entry[]>();
  /** The server announces replies without their position to a user who has blocks. This hears of such a reply when its thread is loaded. */
  onreply: (room: Id, root: Seq, seq: Seq) => void = () => {};
  /** The threads whose announcements had no position, until they are loaded. */
  readonly #announced = new Set<string>();
  /** The requests that wait, by what they load. */
  readonly #timers = new Map<string, ReturnType<typeof setTimeout>>();
  /** Requests run one at a time, so that an older response never replaces a newer one. */
  #queue: Promise<unknown> = Promise.resolve();
  /** Some `unread` is an estimate: a frame does not say how many replies it stands for. */
  #isEstimated = false;
  /** Whether `load` has brought the threads without unread replies, too. */
  #isListed = false;
  /** The running calls of `showCounts`. */
  #viewers = 0;

  constructor(private readonly rookery: Rookery) {
    if (isEmbedded) return;
    rookery.on("state", ({ state }) => {
      // Perhaps the user is signing out. Otherwise the next connection loads them.
      for (const timer of this.#timers.values()) clearTimeout(timer);
      this.#timers.clear();
      if (state === "ready") this.#soon("unread", () => this.#loadUnread());
    });
    rookery.on("news", ({ room, entries }) => this.#heard(room, entries));
    rookery.timelines.on("entries", ({ room, entries }) =>
      this.#heard(
        room,
        entries.filter(({ from }) => from === rookery.me),
      ),
    );
    rookery.connection.on("frame", (frame) => {
      if (frame.type === "changed" && frame.all) this.#soon("unread", () => this.#loadUnread());
      if (frame.type === "latest")
        this.#heard(
          frame.room,
          frame.entries.filter(({ from }) => from === rookery.me),
        );
    });
    rookery.on("threads", (heads) => {
      for (const { room, root, head, read } of heads) {
        if (read !== undefined) this.#readUpto(room, root, read);
        if (head !== undefined) this.#replied(room, root, head);
        if (head !== undefined || read !== undefined) continue;
        // A reply was deleted, or the server has not looked up whether the user has blocked its author.
        this.#announced.add(`${room} ${root}`);
        this.#loadSoon(room, root);
      }
    });
    rookery.people.blocked.on("changed", () => {
      if (this.#followed) this.#soon("blocks", () => (this.#isListed ? this.load() : this.#loadUnread()));
    });
  }

  /** For the offline copy. The read threads of the last visit stay in it until the user looks at the list. */
  get toKeep(): readonly FollowedThread[] | null {
    if (!this.#followed || this.#isListed) return this.#followed ?? kept.threads;
    return merged((kept.threads ?? []).map(asRead), this.#followed);
  }

  /** Loads the first page of all threads. */
  load(): Promise<void> {
    return this.#update(async () => {
      const { items, next = null, truncated = false } = await this.rookery.rest.findFollowedThreads({});
      [this.next, this.isTruncated, this.#isListed] = [next, truncated, true];
      account.set(HAS_ANY, items.length > 0 || null);
      return (known) => merged(next ? known : [], items);
    });
  }

  loadMore(): Promise<void> {
    return this.#update(async () => {
      const page = this.next ? await this.rookery.rest.moreFollowedThreads(this.next) : null;
      this.next = page?.next ?? null;
      return (known) => merged(known, page?.items ?? []);
    });
  }

  /** Loads a thread if the user follows it, so that `find` knows it. */
  need(room: Id, root: Seq): void {
    if (!this.find(room, root)) this.#loadOne(room, root).catch(() => {});
  }

  /** Loads the threads that the user has marked as unread, for as long as the calling component exists. */
  needMarked(): void {
    const names = $derived(
      this.#followed
        ? Object.keys(preferences.values)
            .filter((name) => name.startsWith("thread_unread."))
            .join()
        : "",
    );
    $effect(() => {
      for (const [, room, root] of names.matchAll(/\.(\w+)\.(\d+)/g)) untrack(() => this.need(room!, Number(root)));
    });
  }

  /** Keeps the numbers of unread replies exact until the returned function is called. Otherwise they say only which threads have any. */
  showCounts(): () => void {
    this.#viewers++;
    if (this.#isEstimated) this.#recountSoon();
    return () => void this.#viewers--;
  }

  /** Marks a thread as read up to a reply. */
  markRead(room: Id, root: Seq, seq: Seq): void {
    this.takeMark(room, root);
    this.#readUpto(room, root, seq);
    this.sendMark(room, root, seq);
  }

  /** Queues a read mark. */
  sendMark(room: Id, root: Seq, read: Seq): void {
    const waiting = this.#lane.changes.find((change) => change.room === room && change.root === root && change.read);
    if (read > (waiting?.read ?? 0)) this.#lane.add([{ room, root, read }], () => `${room}.${root}.read`);
  }

  /** The server has begun or ceased to count a reply, because it was ticked off or made new. No frame has the thread's new number. */
  recount(room: Id, root: Seq, reply: Seq, by: 1 | -1): void {
    const known = this.find(room, root);
    if (!known || reply <= known.read_seq) return;
    this.#replace(known, { unread: Math.max(0, known.unread + by) });
    // The list may have been loaded with that change already.
    this.#loadSoon(room, root);
  }

  /** The user has seen a thread up to a reply, and `unread` others are left. The caller calls `sendMark`. */
  seen(room: Id, root: Seq, seq: Seq, unread: number): void {
    const known = this.find(room, root);
    if (known) this.#replace(known, { read_seq: seq, unread });
  }

  /** Shows the replies after an entry as unread until the thread is opened again. Only a thread that the user follows is listed. */
  markUnread(room: Id, root: Seq, after: Seq): void {
    preferences.change({ [markName(room, root)]: after });
    if (!this.find(room, root)) this.follow(room, root, true);
  }

  /** The mark of `markUnread`. */
  markOf(room: Id, root: Seq): Seq | undefined {
    const after = preferences.values[markName(room, root)];
    return typeof after === "number" ? after : undefined;
  }

  /** Removes the mark of `markUnread`, and returns it. */
  takeMark(room: Id, root: Seq): Seq | undefined {
    const after = this.markOf(room, root);
    if (after !== undefined) preferences.change({ [markName(room, root)]: null });
    return after;
  }

  follow(room: Id, root: Seq, following: boolean): void {
    this.#lane.add([{ room, root, following }], () => `${room}.${root}.following`);
  }

  /** Whether the user follows a thread, if the list or a waiting change says so. */
  isFollowing(room: Id, root: Seq): boolean | undefined {
    const waiting = this.#lane.changes.find((change) => change.room === room && change.root === root && change.following !== undefined);
    return waiting?.following ?? (this.lastKnown(room, root) && true);
  }

  /** A thread, if it is loaded, the user follows it, and it has replies. */
  find(room: Id, root: Seq): FollowedThread | undefined {
    return this.#followed?.find((thread) => thread.room === room && thread.root.seq === root);
  }

  /** As `find`, but with the waiting changes, and with the threads of the last visit until the list is loaded. */
  lastKnown(room: Id, root: Seq): FollowedThread | undefined {
    return this.#known?.find((thread) => thread.room === room && thread.root.seq === root);
  }

  /** The replies that are known to mention the user, oldest first. They include those that the inbox lists. */
  mentionsIn(thread: FollowedThread): Entry[] {
    const { room, root } = thread;
    const listed = kept.inbox.flatMap((item) =>
      item.room === room && item.kind !== "reaction" && threadOf(item.entry) === root.seq ? item.entry : [],
    );
    const all = new Map([...listed, ...(this.#mentions.get(keyOf(thread)) ?? [])].map((entry) => [entry.seq, entry]));
    return [...all.values()].filter((entry) => !(messages.lastKnown(room, entry) ?? { masked: true }).masked).sort((a, b) => a.seq - b.seq);
  }

  #noteMention(room: Id, reply: Entry): void {
    const root = threadOf(reply);
    if (root === null || reply.from === this.rookery.me || !mentionsOf(reply).users.includes(this.rookery.me)) return;
    const [key, read] = [`${room} ${root}`, this.find(room, root)?.read_seq ?? 0];
    this.#mentions.set(key, [...(this.#mentions.get(key) ?? []).filter(({ seq }) => seq > read && seq !== reply.seq), reply]);
  }

  /** The event `threads` has only the position of a reply. Only the server says whether the user's own reply has moved their read mark. */
  #heard(room: Id, entries: readonly Entry[]): void {
    for (const last of entries) {
      this.#noteMention(room, last);
      const known = this.find(room, threadOf(last) ?? 0);
      if (!known) continue;
      // A reply that was loaded with the list may have been edited since.
      if (last.seq >= known.last.seq && last.at > known.last.at) this.#replace(known, { last });
      // `#replied` can't tell who has written a reply, and may count this one.
      if (last.from === this.rookery.me && known.unread) this.#loadSoon(room, known.root.seq);
    }
  }

  /** In turn with the loads, so that the response of none is older than the change when that has left the queue. */
  async #send(change: ThreadChange): Promise<void> {
    const { room, root, ...request } = change;
    const sent = this.#queue.then(() => this.rookery.rest.changeThread(room, root, request));
    this.#queue = sent.catch(() => {});
    await sent;
    if (change.read) this.#readUpto(room, root, change.read);
    kept.threads &&= withChanges(kept.threads, [change]);
    this.#followed &&= withChanges(this.#followed, [change]);
    if (change.following) this.#loadSoon(room, root, 0);
    // Perhaps that was the last one.
    else if (change.following === false && this.#followed?.length === 0) this.load().catch(() => {});
  }

  #replied(room: Id, root: Seq, head: Seq): void {
    const known = this.find(room, root);
    if (known?.unread) {
      // It stays in the list with an estimate, so that a busy thread costs no requests while its number is not shown.
      this.#replace(known, { unread: known.unread + 1, last: { ...known.last, seq: Math.max(head, known.last.seq) } });
      this.#recountSoon();
    } else if (head > (known?.read_seq ?? 0)) this.#loadSoon(room, root);
  }

  #recountSoon(): void {
    this.#isEstimated = true;
    if (this.#viewers) this.#soon("counts", () => this.#recount(), RECOUNT_MS);
  }

  async #recount(): Promise<void> {
    if (!this.#viewers || !this.#isEstimated) return;
    this.#isEstimated = false;
    await this.#update(async () => {
      const told = new Map((await requestUnread(this.rookery.rest)).map((thread) => [keyOf(thread), thread]));
      return (known) =>
        merged(
          known,
          known.flatMap((thread) => {
            const counted = told.get(keyOf(thread));
            // The read mark of an open thread reaches the server up to a second late.
            return counted && counted.read_seq >= thread.read_seq ? counted : [];
          }),
        );
    }).catch(() => (this.#isEstimated = true));
  }

  #replace(known: FollowedThread, change: Partial<FollowedThread>): void {
    this.#followed = this.#followed!.map((thread) => (thread === known ? { ...thread, ...change } : thread));
  }

  #readUpto(room: Id, root: Seq, seq: Seq): void {
    const known = this.find(room, root);
    if (!known || seq <= known.read_seq) return;
    this.#replace(known, { read_seq: seq, unread: seq >= known.last.seq ? 0 : known.unread });
    if (!known.unread || seq >= known.last.seq) return;
    // Perhaps only the user's own replies are left.
    if (known.last.from === this.rookery.me) this.#loadSoon(room, root);
    else this.#recountSoon();
  }

  #loadUnread(): Promise<void> {
    return this.#update(async () => {
      const unread = await requestUnread(this.rookery.rest);
      const mayHideMentions = (thread: FollowedThread) =>
        thread.unread > 1 && thread.last.seq > (this.find(thread.room, thread.root.seq)?.last.seq ?? 0);
      if (unread.some(mayHideMentions)) await this.#loadMentions();
      return (known) => merged(known.map(asRead), unread);
    });
  }

  /** The newest page of the inbox has the mentions that were written without a connection. Without it, their thread counts once. */
  async #loadMentions(): Promise<void> {
    const { items } = await this.rookery.rest.inbox().catch(() => ({ items: [] }));
    for (const { kind, room, entry, unread } of items) if (unread && kind !== "reaction") this.#noteMention(room, entry);
  }

  #loadOne(room: Id, root: Seq): Promise<void> {
    return this.#update(async () => {
      const isAnnounced = this.#announced.delete(`${room} ${root}`);
      const told = await requestOne(this.rookery.rest, room, root);
      if (isAnnounced && told?.unread && told.last.seq > (this.find(room, root)?.last.seq ?? 0)) this.onreply(room, root, told.last.seq);
      return (known) =>
        merged(
          known.filter((thread) => thread.room !== room || thread.root.seq !== root),
          told ? [told] : [],
        );
    });
  }

  /** `request` returns the change of the list. */
  #update(request: () => Promise<(known: readonly FollowedThread[]) => FollowedThread[]>): Promise<void> {
    const done = this.#queue.then(() =>
      messages.loading(async (learn) => {
        const change = await request();
        const before = new Set(this.#followed?.flatMap(({ root, last }) => [root, last]));
        const gone = new Set(this.#followed?.map(keyOf));
        this.#followed = change(this.#followed ?? []);
        for (const thread of this.#followed) gone.delete(keyOf(thread));
        for (const key of gone) this.#mentions.delete(key);
        for (const { room, root, last } of this.#followed)
          learn(
            room,
            [root, last].filter((entry) => !before.has(entry)),
          );
        for (const { room, last } of this.#followed) if (!before.has(last)) this.#noteMention(room, last);
        if (this.#followed.length) account.set(HAS_ANY, true);
      }),
    );
    this.#queue = done.catch(() => {});
    return done;
  }

  #loadSoon(room: Id, root: Seq, delayMs = LOAD_AFTER_MS): void {
    // If the request at the connect has failed, the other unread threads are missing, too.
    if (this.#followed) this.#soon(`${room} ${root}`, () => this.#loadOne(room, root), delayMs);
    else this.#soon("unread", () => this.#loadUnread());
  }

  #soon(what: string, load: () => Promise<void>, delayMs = LOAD_AFTER_MS): void {
    if (this.#timers.has(what)) return;
    this.#timers.set(
      what,
      setTimeout(
        () =>
          void this.#queue.then(() => {
            // Without threads on the server, the list stays away.
            if (this.#timers.delete(what)) load().catch(() => {});
          }),
        delayMs,
      ),
    );
  }
}
