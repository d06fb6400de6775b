/** The mentions, replies and reactions of the inbox: those of the view, older pages, and the mentions of everybody, which the view lacks. */
import { isMentioned, isOnlyInThread, type Entry, type Id, type InboxState, type ListedRoom, type Rookery, type Seq } from "@rookery/sdk";
import { feedItemsOf, keyOf, merged, type FeedItem } from "../lib/inbox/feeditem.js";
import { LISTED } from "../lib/state/client.js";
import { messages } from "../lib/state/messages.js";
import { isBlocked, isErased } from "../lib/state/people.svelte.js";
import { session } from "../lib/state/session.svelte.js";
import { isRoomMention, readRoomMentions, searchRoomMentions } from "./roommentions.js";

/** Pages that one call requests while all of them are empty. */
const MOST_EMPTY_PAGES = 5;
/** Rooms whose unread messages are read for mentions of everybody. The inbox shows each further room with its count. */
const MOST_READ_ROOMS = 10;
/** Entries that are read in a room that has just joined the list. The inbox shows earlier mentions as a count until the next `load`. */
const NEWEST_ENTRIES = 100;

/** Undefined before the first page, and null after the last. */
type Cursor = string | null | undefined;

/** See the top of this file. */
export class InboxFeed {
  /** The newest first, as they were loaded. Show `present` instead. */
  items = $state.raw<readonly FeedItem[]>([]);
  failure = $state.raw<unknown>(null);
  /** The search has failed or is incomplete, so mentions of everybody that were read may be missing. */
  lacksRoomMentions = $state(false);
  #next = $state<Cursor>(null);
  #nextHits = $state<Cursor>();
  /** Whether the last `load` has succeeded. `#next` can't tell that, because the view's first page has no cursor. */
  #hasFirstPage = false;
  /** From the last call of `include`. */
  #included: FeedItem[] = [];
  /** Loads run one at a time, because they share the cursors. */
  #queue: Promise<void> = Promise.resolve();

  constructor(private readonly rookery: Rookery) {}

  /** The items with their messages as they are now, without those that are gone or hidden. */
  get present(): FeedItem[] {
    return this.items.flatMap((item) => {
      const entry = item.kind === "reaction" ? item.entry : messages.now(item.room, item.entry);
      const target = item.target && messages.now(item.room, item.target);
      const isGone =
        !entry ||
        entry.masked ||
        (item.kind === "reaction" && (isErased(entry.from) || isBlocked(entry.from) || target === null || target?.masked));
      return isGone ? [] : { kind: item.kind, room: item.room, entry, ...(target && { target }) };
    });
  }

  get hasMore(): boolean {
    return !!(this.#next !== null || this.#nextHits || this.failure);
  }

  /** Replaces the items by the first page. Those that arrive meanwhile stay. */
  load(): Promise<void> {
    return this.#run(async (add) => {
      const outdated = new Set(this.items);
      // Without a connection, the request says why nothing is listed.
      const hasView = this.rookery.view.isCurrent;
      this.#next = hasView && this.rookery.view.under("inbox/").size < LISTED.inbox ? null : undefined;
      this.#nextHits = undefined;
      this.#hasFirstPage = false;
      const page = await this.#nextPage(!hasView);
      const unread = await this.#unreadRoomMentions([...this.#included, ...page]);
      this.items = this.items.filter((item) => !outdated.has(item));
      this.#put(this.#included);
      add([...unread, ...page]);
      this.#hasFirstPage = true;
    });
  }

  /** Adds the next page, or repeats a `load` that has failed. */
  loadMore(): Promise<void> {
    if (!this.#hasFirstPage) return this.load();
    return this.#run(async (add) => {
      let page = await this.#nextPage();
      // The search also finds the mentions by name, which are listed already.
      for (let pages = 1; pages < MOST_EMPTY_PAGES && !page.length && this.#nextHits; pages++) page = await this.#nextPage();
      add(page);
    });
  }

  /** Adds the items of the view. Messages stay listed when they leave it, but a reaction has been taken back then. */
  include(items: readonly InboxState[]): void {
    this.items = this.items.filter((item) => item.kind !== "reaction" || !this.#included.includes(item));
    this.#included = feedItemsOf(items);
    this.#put(this.#included);
    for (const item of this.#included) if (item.kind === "reaction" && item.entry.sealed) this.#decrypt(item).catch(() => {});
  }

  /** Unlike messages, reactions are not requested when they are shown. */
  async #decrypt(item: FeedItem): Promise<void> {
    const [entry] = await (await this.rookery.encryption()).decryptAgain(item.room, [item.entry]);
    if (this.#included.includes(item)) this.#put([Object.assign(item, { entry })]);
  }

  /** Adds new mentions of everybody until the returned function is called. */
  follow(): () => void {
    const { rookery } = this;
    /** The rooms that a frame has named before the list had them as joined. Their entries so far cause no `news`. */
    const joining = new Set<Id>();
    const stops = [
      rookery.on("heads", (heads) => {
        for (const { room } of heads) if (session.started && !rookery.room(room)?.role) joining.add(room);
      }),
      rookery.on("rooms", (rooms) => {
        for (const room of rooms) if (room.role && joining.delete(room.id)) void this.#catchUp(room);
      }),
      rookery.on("news", ({ room, entries }) => this.#add(room, entries)),
    ];
    return () => stops.forEach((stop) => stop());
  }

  #run(load: (add: (items: FeedItem[]) => void) => Promise<void>): Promise<void> {
    const run = () =>
      messages.loading((learn) =>
        load((items) => {
          for (const { room, entry, target } of items) learn(room, [entry, target]);
          this.#put(items);
        }),
      );
    return (this.#queue = this.#queue.then(run).then(
      () => void (this.failure = null),
      (error: unknown) => void (this.failure = error),
    ));
  }

  async #nextPage(lists = true): Promise<FeedItem[]> {
    let listed: FeedItem[] = [];
    for (let pages = 0; lists && pages < MOST_EMPTY_PAGES && this.#next !== null && !listed.length; pages++) {
      const { items, next = null } = await this.rookery.rest.inbox(this.#next);
      // The view has the first page.
      [listed, this.#next] = [items.filter((item) => !this.#included.some((known) => keyOf(known) === keyOf(item))), next];
    }
    if (this.#nextHits === null) return listed;
    const known = this.#nextHits ? [...this.items, ...listed] : [...this.#included, ...listed];
    const found = await searchRoomMentions(this.rookery, known, this.#nextHits).catch(() => null);
    [this.#nextHits, this.lacksRoomMentions] = [found?.next ?? null, !found?.complete];
    return [...(found?.items ?? []), ...listed];
  }

  /** Reads the rooms that count more mentions than `known` has. */
  async #unreadRoomMentions(known: readonly FeedItem[]): Promise<FeedItem[]> {
    const { rooms, me } = this.rookery;
    const lacking = rooms.filter(
      ({ id, durability, mentions, read_seq }) =>
        durability === "durable" &&
        mentions >
          known.filter(
            ({ room, entry }) =>
              room === id && !isBlocked(entry.from) && entry.seq > read_seq && !isOnlyInThread(entry) && isMentioned(me, entry),
          ).length,
    );
    return (
      await Promise.all(lacking.slice(0, MOST_READ_ROOMS).map((room) => readRoomMentions(this.rookery, room).catch(() => [])))
    ).flat();
  }

  /** Reads the log, because the server's inbox lacks mentions of everybody. After a failure, the next `load` has the items. */
  async #catchUp({ id, durability, read_seq }: ListedRoom): Promise<void> {
    if (durability !== "durable") return;
    const { entries } = await this.rookery.rest.entries(id, undefined, NEWEST_ENTRIES).catch(() => ({ entries: [] }));
    const seqs = entries.filter((entry) => entry.seq > read_seq && isRoomMention(entry, this.rookery.me)).map(({ seq }) => seq);
    // The log has them without their edits.
    const mentions = (await this.#messages(id, seqs)).filter(({ masked }) => !masked);
    this.#add(id, mentions);
  }

  #add(room: Id, entries: readonly Entry[]): void {
    const mentions = entries.filter((entry) => isRoomMention(entry, this.rookery.me));
    if (!mentions.length || this.rookery.room(room)?.durability !== "durable") return;
    // The view knows better what kind of item it has.
    this.#put([...mentions.map((entry): FeedItem => ({ kind: "mention", room, entry })), ...this.#included]);
  }

  /** After a failure, the next `load` corrects the items. */
  async #messages(room: Id, seqs: readonly Seq[]): Promise<Entry[]> {
    if (!seqs.length) return [];
    return messages
      .loading(async (learn) => {
        const { items } = await this.rookery.rest.messages(room, [...new Set(seqs)]);
        learn(room, items);
        return items;
      })
      .catch(() => []);
  }

  #put(items: readonly FeedItem[]): void {
    this.items = merged(this.items, items);
  }
}
