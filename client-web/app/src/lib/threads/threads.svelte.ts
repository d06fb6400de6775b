/** The threads that the user follows: those of the view, and further ones on request. */
import type { FollowedThread, Id, Rookery, Seq } from "@rookery/sdk";
import { untrack } from "svelte";
import { isEmbedded } from "../page/host.js";
import { preferences } from "../settings/preferences.svelte.js";
import { LISTED } from "../state/client.js";
import { kept } from "../state/kept.svelte.js";
import { messages } from "../state/messages.js";
import { listedEntry, onView } from "../state/view.js";
import { Lane } from "../storage/queue.svelte.js";
import { asRead, keyOf, merged, withChanges, type ThreadChange } from "./followed.js";

/** The preference that says after which entry the user has marked a thread as unread. The server's read marks never go back. */
const markName = (room: Id, root: Seq): string => `thread_unread.${room}.${root}`;
/** The preference that says that the user follows a thread. A new device could not tell that from a view of only the unread ones. */
const FOLLOWS_ANY = "follows-threads";

/** See the top of this file. */
export class Threads {
  /** Those of the view, by their keys there. Null until the first snapshot. */
  #viewed = $state.raw<ReadonlyMap<string, FollowedThread> | null>(null);
  /** Those that the view lacks, because they are read or beyond its limit. A thread that gets a reply enters the view. */
  #older = $state.raw<readonly FollowedThread[]>([]);
  /** What the user has read on this page, until the view has it. */
  #seen = $state.raw<ReadonlyMap<string, ThreadChange>>(new Map());
  readonly #lane = new Lane<ThreadChange>("threads", {
    send: ([change]) => this.#send(change),
    isReported: ({ following }) => following !== undefined,
  });
  /** With the changes that wait, and with the threads of the last visit until the view has arrived. */
  readonly #known = $derived.by(() => {
    const threads = this.toKeep;
    return threads && withChanges(threads, [...this.#seen.values(), ...this.#lane.changes]);
  });
  /** The latest reply first. Until the view has arrived, those of the last visit, or null. */
  readonly followed: readonly FollowedThread[] | null = $derived(
    this.#known?.map((thread) => {
      // The replies after the mark may have been deleted, or their authors blocked.
      const isMarked = thread.last.seq > (this.markOf(thread.room, thread.root.seq) ?? Infinity);
      return isMarked && !thread.unread ? { ...thread, unread: 1 } : thread;
    }) ?? null,
  );
  readonly hasAny: boolean = $derived(!!this.followed?.length || FOLLOWS_ANY in preferences.values);
  /** The cursor for `loadMore`: undefined for the first page, and null if all threads are loaded. */
  #next = $state<string | null | undefined>(null);
  /** The user follows more threads than the server lists. */
  isTruncated = $state(false);

  constructor(private readonly rookery: Rookery) {
    if (isEmbedded) return;
    onView<FollowedThread>("threads/", (threads, changed, isSnapshot) => {
      const listed = (thread: FollowedThread): FollowedThread => {
        const { room, root, last } = thread;
        return { ...thread, root: listedEntry(room, root), last: listedEntry(room, last) };
      };
      const isNew = new Set(changed);
      const [isCut, lacksRead] = [threads.size >= LISTED.threads, rookery.view.shown.only_unread_threads];
      if (isSnapshot) {
        this.#older = lacksRead ? asRead(this.toKeep ?? [], isCut).filter((thread) => !threads.has(keyOf(thread))) : [];
        this.#next = isCut || lacksRead ? undefined : null;
      } else this.#older = this.#older.filter((thread) => !isNew.has(keyOf(thread)));
      this.#viewed = new Map([...threads].map(([key, thread]) => [key, (!isNew.has(key) && this.#viewed?.get(key)) || listed(thread)]));
      this.#seen = new Map([...this.#seen].filter(([key, { read = 0 }]) => read > (threads.get(key)?.read_seq ?? 0)));
      // A moment later, when the preferences have the same snapshot.
      if (threads.size || !lacksRead) queueMicrotask(() => this.#noteFollowing());
    });
  }

  /** As the server has them, for the offline copy. */
  get toKeep(): readonly FollowedThread[] | null {
    return this.#viewed ? merged(this.#older, [...this.#viewed.values()]) : kept.threads;
  }

  get hasMore(): boolean {
    return this.#next !== null;
  }

  /** Skips pages whose threads are all in the view. */
  async loadMore(): Promise<void> {
    const { rest } = this.rookery;
    for (const count = this.toKeep?.length; this.hasMore && count === this.toKeep?.length;) {
      const { next = null, truncated = false } = await this.#add((): ReturnType<typeof rest.findFollowedThreads> =>
        this.#next ? rest.moreFollowedThreads(this.#next) : rest.findFollowedThreads({}),
      );
      [this.#next, this.isTruncated] = [next, this.isTruncated || truncated];
    }
  }

  /** Loads a thread that the view may lack if the user follows it, so that `find` knows it. */
  need(room: Id, root: Seq): void {
    if (this.hasMore && !this.find(room, root)) this.#add(() => this.rookery.rest.findFollowedThreads({ room, root })).catch(() => {});
  }

  /** Loads the threads that the user has marked as unread, and keeps them current, for as long as the calling component exists. */
  needMarked(): void {
    const names = $derived(
      this.hasMore
        ? Object.keys(preferences.values)
            .filter((name) => name.startsWith("thread_unread."))
            .join()
        : "",
    );
    $effect(() => {
      for (const [, room, root] of names.matchAll(/\.(\w+)\.(\d+)/g)) untrack(() => this.need(room!, Number(root)));
    });
    // The view lacks such a thread if it is read on the server, so it does not report that the last reply is gone.
    const outdated = $derived(
      this.#older
        .filter(({ room, root, last }) => {
          if (last.seq <= (this.markOf(room, root.seq) ?? Infinity)) return false;
          const reply = messages.now(room, last);
          return !reply || reply.masked;
        })
        .map((thread) => `${keyOf(thread)}/${thread.last.seq}`)
        .join(),
    );
    $effect(() => {
      for (const [, room, root] of outdated.matchAll(/(\w+)\/(\d+)\/\d+/g))
        untrack(() => this.#reload(room!, Number(root)).catch(() => {}));
    });
  }

  /** Marks a thread as read up to a reply. */
  markRead(room: Id, root: Seq, seq: Seq): void {
    this.takeMark(room, root);
    this.sendMark(room, root, seq);
  }

  /** Queues a read mark. */
  sendMark(room: Id, root: Seq, read: Seq): void {
    const waiting = this.#lane.changes.find((change) => change.room === room && change.root === root && change.read);
    if (read > (waiting?.read ?? 0)) this.#lane.add([{ room, root, read }], () => `${room}.${root}.read`);
  }

  /** The user has seen a thread up to a reply, and `unread` others are left. The caller calls `sendMark`. */
  seen(room: Id, root: Seq, read: Seq, unread?: number): void {
    const known = this.toKeep?.find((thread) => thread.room === room && thread.root.seq === root);
    if (!known || read <= Math.max(known.read_seq, this.#seen.get(keyOf(known))?.read ?? 0)) return;
    const left = unread !== undefined && { left: { unread, upto: Math.max(read, known.last.seq) } };
    this.#seen = new Map(this.#seen).set(keyOf(known), { room, root, read, ...left });
  }

  /** Shows the replies after an entry as unread until the thread is opened again. Only a thread that the user follows is listed. */
  markUnread(room: Id, root: Seq, after: Seq): void {
    preferences.change({ [markName(room, root)]: after });
    if (!this.find(room, root)) this.follow(room, root, true);
  }

  /** Undoes `markRead`, for a thread that was read up to `before`. A mark that still waits is dropped, so that it can't affect other devices. */
  undoRead(room: Id, root: Seq, before: Seq): void {
    const known = this.toKeep?.find((thread) => thread.room === room && thread.root.seq === root);
    const isMark = (change: ThreadChange): boolean => change.room === room && change.root === root && !!change.read;
    if (!(known?.unread && known.read_seq === before && this.#lane.withdraw(isMark))) this.markUnread(room, root, before);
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

  /** Whether the user follows a thread, if the view or a waiting change says so. Without a connection, the earlier list counts, too. */
  isFollowing(room: Id, root: Seq): boolean | undefined {
    const waiting = this.#lane.changes.find((change) => change.room === room && change.root === root && change.following !== undefined);
    const isListed = !!this.find(room, root) && (!this.rookery.view.isCurrent || this.#viewed?.has(`${room}/${root}`));
    return waiting?.following ?? (isListed || undefined);
  }

  /** A thread, if it is loaded, the user follows it, and it has replies. */
  find(room: Id, root: Seq): FollowedThread | undefined {
    return this.#known?.find((thread) => thread.room === room && thread.root.seq === root);
  }

  async #reload(room: Id, root: Seq): Promise<void> {
    const { items } = await this.#add(() => this.rookery.rest.findFollowedThreads({ room, root }));
    if (!items.length) this.#older = this.#older.filter((thread) => keyOf(thread) !== `${room}/${root}`);
  }

  #noteFollowing(): void {
    const followsAny = !!this.#viewed?.size;
    if (followsAny !== FOLLOWS_ANY in preferences.values) preferences.change({ [FOLLOWS_ANY]: followsAny || null });
  }

  /** The view may follow after the change has left the queue. */
  async #send(change: ThreadChange): Promise<void> {
    const { room, root, ...request } = change;
    await this.rookery.rest.changeThread(room, root, request);
    if (change.read) return this.seen(room, root, change.read);
    kept.threads &&= withChanges(kept.threads, [change]);
    this.#older = withChanges(this.#older, [change]);
    if (!change.following) this.#viewed &&= new Map([...this.#viewed].filter(([key]) => key !== `${room}/${root}`));
  }

  #add<Page extends { items: FollowedThread[] }>(request: () => Promise<Page>): Promise<Page> {
    return messages.loading(async (learn) => {
      const page = await request();
      for (const { room, root, last } of page.items) learn(room, [root, last]);
      this.#older = merged(this.#older, page.items);
      return page;
    });
  }
}
