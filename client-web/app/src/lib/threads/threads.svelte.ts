/** The threads that the user follows. */
import type { FollowedThread, Id, Rookery, Seq } from "@rookery/sdk";
import { isEmbedded } from "../page/host.js";
import { preferences } from "../settings/preferences.svelte.js";

/** Replies in short succession load the list once. */
const LOAD_AFTER_MS = 500;

/** The preference that says after which entry the user has marked a thread as unread. The server's read marks never go back. */
const markName = (room: Id, root: Seq): string => `thread_unread.${room}.${root}`;

/** See the top of this file. */
export class Threads {
  /** As the server has them. */
  #followed = $state.raw<readonly FollowedThread[] | null>(null);
  /** The latest reply first. Null until they are loaded, and where the server has no threads. */
  readonly followed: readonly FollowedThread[] | null = $derived(this.#followed?.map((thread) => {
    const isMarked = markName(thread.room, thread.root.seq) in preferences.values;
    return isMarked && !thread.unread ? { ...thread, unread: 1 } : thread;
  }) ?? null);
  #timer: ReturnType<typeof setTimeout> | undefined;

  constructor(private readonly rookery: Rookery) {
    if (isEmbedded) return;
    rookery.on("state", ({ state }) => {
      // Perhaps the user is signing out. Otherwise the next connection loads them.
      clearTimeout(this.#timer);
      this.#timer = undefined;
      if (state === "ready") this.#loadSoon();
    });
    rookery.on("threads", (heads) => {
      for (const { room, root, head, read } of heads) {
        if (read !== undefined) this.#readUpto(room, root, read);
        if (head !== undefined) this.#replied(room, root, head);
        // A reply was deleted.
        if (head === undefined && read === undefined) this.#loadSoon();
      }
    });
  }

  async load(): Promise<void> {
    const { items } = await this.rookery.rest.followedThreads();
    this.#followed = items;
  }

  /** Marks a thread as read up to a reply. */
  async markRead(room: Id, root: Seq, seq: Seq): Promise<void> {
    this.takeMark(room, root);
    this.#readUpto(room, root, seq);
    await this.rookery.rest.changeThread(room, root, { read: seq });
  }

  /** The user has seen a thread up to a reply, and `unread` others are left. The caller tells the server. */
  seen(room: Id, root: Seq, seq: Seq, unread: number): void {
    const known = this.find(room, root);
    if (known) this.#replace(known, { read_seq: seq, unread });
  }

  /** Shows the replies after an entry as unread until the thread is opened again. Only a thread that the user follows is listed. */
  markUnread(room: Id, root: Seq, after: Seq): void {
    preferences.change({ [markName(room, root)]: after });
    if (!this.find(room, root)) this.follow(room, root, true).catch(() => {});
  }

  /** Removes the mark of `markUnread`, and returns it. */
  takeMark(room: Id, root: Seq): Seq | undefined {
    const after = preferences.values[markName(room, root)];
    if (typeof after !== "number") return undefined;
    preferences.change({ [markName(room, root)]: null });
    return after;
  }

  async follow(room: Id, root: Seq, following: boolean): Promise<void> {
    await this.rookery.rest.changeThread(room, root, { following });
    await this.load();
  }

  /** A thread, if the user follows it and it has replies. */
  find(room: Id, root: Seq): FollowedThread | undefined {
    return this.#followed?.find((thread) => thread.room === room && thread.root.seq === root);
  }

  #replied(room: Id, root: Seq, head: Seq): void {
    const known = this.find(room, root);
    // One that has unread replies stays in the list as it is, so that a busy thread costs no requests.
    if (known?.unread) this.#replace(known, { unread: known.unread + 1, last: { ...known.last, seq: head } });
    else if (head > (known?.read_seq ?? 0)) this.#loadSoon();
  }

  #replace(known: FollowedThread, change: Partial<FollowedThread>): void {
    this.#followed = this.#followed!.map((thread) => (thread === known ? { ...thread, ...change } : thread));
  }

  #readUpto(room: Id, root: Seq, seq: Seq): void {
    const known = this.find(room, root);
    if (!known || seq <= known.read_seq) return;
    this.#replace(known, { read_seq: seq, unread: seq >= known.last.seq ? 0 : known.unread });
  }

  #loadSoon(): void {
    // Without threads on the server, the list stays away.
    this.#timer ??= setTimeout(() => {
      this.#timer = undefined;
      void this.load().catch(() => {});
    }, LOAD_AFTER_MS);
  }
}
