/** Keeps the list of rooms: from the view, and from REST for the rooms that the view lacks. Only the user's newest read marks are added. */
import type { Client, Events } from "../client.js";
import type { Requests } from "../connection/requests.js";
import type { EncryptionSource } from "../encryption/loader.js";
import { bodyOf, isImported, isMessage } from "../protocol/bodies.js";
import { isRoomGone, Refusal } from "../protocol/refusal.js";
import { type Entry, type Head, type Id, type RoomTotals, type Seq, type ServerFrame } from "../protocol/wire.js";
import type { List, MyRoom, Profile, Room, RoomFilter } from "../rest/resources.js";
import { withStatus } from "../rest/rest.js";
import { defined } from "../runtime/defined.js";
import type { Clock, Platform } from "../runtime/platform.js";
import { isEqual, snapshots } from "../runtime/snapshots.js";
import type { ViewEvents } from "../view.js";
import { NewEntries } from "./newentries.js";
import { ReadMarks } from "./readmarks.js";
import { Refreshes } from "./refreshes.js";
import {
  applyProfiles,
  asListed,
  changesMembers,
  countUnread,
  inOrder,
  merged,
  totalsOf,
  withMark,
  withRole,
  type ListedRoom,
  type RoomMap,
  type Unread,
} from "./roomlist.js";
import type { RoomPages } from "./roompages.js";
import { needsRequest, settingsIn, withHead, withNewEntries } from "./withoutview.js";

/** Up to this size, an open room's `member_count` is requested when it changes: it decides who may mention the whole room. */
const SMALL_ROOM = 30;
/** On waking, invitations are requested at most this often: rooms with over 500 of them don't announce changes. */
const INVITATIONS_AGE_MS = 60_000;
/** Invitations that are requested then. Further ones wait for the list. */
const MOST_INVITATIONS = 10;

/** The item `rooms/ROOM`. */
type RoomItem = Omit<ListedRoom, "people"> & { people?: Id[] };

/** The other people whom the list of rooms names. */
const othersIn = ({ peer, people = [] }: MyRoom): Profile[] => (peer ? [withStatus(peer), ...people] : people);

/** See the top of this file. */
export class Rooms {
  readonly marks: ReadMarks;
  #rooms: RoomMap = new Map();
  #all: ListedRoom[] = [];
  #entries: NewEntries;
  /** Rooms whose `member_count`, which the view lacks, is requested when they are opened. */
  #uncounted = new Set<Id>();
  /** The entry up to which the settings of each room are current without a view. */
  #describedAt = new Map<Id, Seq>();
  /** Without a view: the next `heads` is the first of this connection, and reports what has happened before it. */
  #isFirstHeads = false;
  #sameTotals = snapshots<RoomTotals>();
  #refreshes: Refreshes;
  #invitationsAt = 0;
  /** Whether the list was loaded by REST just before the next snapshot. */
  #isFresh = false;
  /** Settles when the list that was requested last has arrived or failed. */
  #loading: Promise<void> | undefined;
  /** For each running `load`, the rooms that were added or removed since it began. */
  #loads = new Set<Set<Id>>();
  #clock: Clock;

  constructor(
    platform: Platform,
    private readonly client: Client,
    requests: Requests,
    private readonly pages: RoomPages,
    private readonly emit: Events["emit"],
    private readonly encryption: EncryptionSource,
  ) {
    const { connection, timelines, people, view } = client;
    this.#clock = platform.clock;
    this.#refreshes = new Refreshes(platform, connection);
    this.marks = new ReadMarks(this.#clock, client);
    timelines.on("entries", ({ room, entries, live }) => live && people.blocked.whenCurrent(() => this.#streamed(room, entries)));
    this.#entries = new NewEntries(this.#clock, client, requests, (...event) => this.#fresh(...event));
    connection.on("awake", () => this.#awake());
    connection.on("frame", (frame) => this.#heard(frame));
    view.on("changed", (event) => this.#viewed(event));
    timelines.on("timeline", ({ room }) => people.blocked.whenCurrent(() => this.#recount(room)));
    people.on("profiles", (profiles) => this.#set(applyProfiles(this.#rooms, profiles)));
    people.blocked.on("changed", () => this.viewRooms || this.reload());
  }

  /** How many rooms the view begins with. 0 for a client without a view: a bot, or one that lists only the rooms that it opens. */
  get viewRooms(): number {
    return this.client.auth.session?.user.bot ? 0 : { all: 1_000, recent: 100, opened: 0 }[this.pages.scope];
  }

  /** Newest first. */
  get all(): ListedRoom[] {
    return this.#all;
  }

  get hasMore(): boolean {
    return this.pages.next !== null;
  }

  get totals(): RoomTotals {
    const counted = this.client.view.get<RoomTotals>("totals") ?? this.pages.totals;
    return this.#sameTotals("", (this.hasMore && counted) || totalsOf(this.#all));
  }

  get(room: Id): ListedRoom | undefined {
    return this.#rooms.get(room);
  }

  /** Adds a room from a REST answer, or removes it if the user has nothing to do with it. */
  learn(told: Room | MyRoom): void {
    const room = withRole(this.#rooms, told, this.client.me);
    this.client.people.learn(othersIn(room));
    this.client.people.watchAgain();
    this.#touch(room.id);
    if (room.role || room.state === "invited") this.#put(this.#merged(room));
    else this.client.forgetRoom(room.id);
  }

  drop(room: Id): void {
    this.#touch(room);
    for (const part of [this.#uncounted, this.#describedAt, this.#entries.positions, this.marks.newest]) part.delete(room);
    this.#set(new Map([...this.#rooms].filter(([id]) => id !== room)));
  }

  /** Forgets all rooms. */
  clear(): void {
    this.#rooms = new Map();
    this.#all = [];
    for (const part of [this.pages, this.#entries.positions, this.#uncounted, this.#describedAt]) part.clear();
    this.marks.forget();
  }

  /** `isLate`: the connection does not follow `start` directly. */
  connected(isLate: boolean): void {
    this.#isFirstHeads = true;
    this.#isFresh &&= !isLate;
    // The server does not report invitations from the time without a connection.
    if (!this.viewRooms) isLate ? this.reload() : this.client.people.catchUp();
  }

  async load(): Promise<void> {
    const [list, blocks] = [this.pages.list([...this.#rooms.keys()]), this.client.people.blocked.preload?.()];
    const loaded = this.#load(blocks ? Promise.all([list, blocks]).then(() => list) : list, true);
    this.#loading = loaded.catch(() => {});
    await loaded;
    this.#isFresh = !this.client.view.isCurrent;
  }

  /** Skips pages whose rooms are all in the list. */
  async loadMore(): Promise<void> {
    for (const { size } = this.#rooms; this.hasMore && size === this.#rooms.size;) {
      await this.#load(
        this.pages.page({ cursor: this.pages.next }).then(({ items, next = null }) => {
          this.pages.next = next;
          return items;
        }),
      );
    }
  }

  async find(filter: RoomFilter): Promise<List<MyRoom>> {
    const page = this.pages.page(filter);
    await this.#load(page.then(({ items }) => items));
    return page;
  }

  async include(rooms: readonly Id[]): Promise<void> {
    const missing = [...new Set(rooms)].filter((room) => !this.#rooms.has(room));
    // With `opened`, even a list that was loaded to its end lacks the rooms that the user has joined since.
    if ((this.hasMore || this.pages.scope === "opened") && missing.length) await this.#load(this.pages.byIds(missing));
  }

  /** Adds the rooms of a request that has just begun. `replaces`: removes all others. */
  async #load(request: Promise<MyRoom[]>, replaces = false): Promise<void> {
    const touched = new Set<Id>();
    this.#loads.add(touched);
    const items = await request.finally(() => this.#loads.delete(touched));
    this.client.people.learn(items.flatMap(othersIn));
    const before = this.#rooms;
    // The response may be older than the moment at which the user joined or left a room.
    const rooms = new Map([...before].filter(([id]) => !replaces || touched.has(id)));
    for (const room of items) {
      const known = before.get(room.id);
      if (touched.has(room.id) && (!known || (known.role && !room.role))) continue;
      if (!replaces && !known) this.#touch(room.id);
      this.#uncounted.delete(room.id);
      rooms.set(room.id, this.#merged(this.#described(room)));
    }
    if (replaces) this.#invitationsAt = this.#clock.now();
    this.#set(rooms);
    for (const { id, head } of replaces ? before.values() : []) {
      const now = rooms.get(id);
      this.client.timelines.followHead(id, now?.head);
      // No frame reports what these rooms have missed without a connection.
      if (now && now.head > head && this.pages.scope !== "all" && !this.#item(id)) this.#entries.follow(id, true);
    }
  }

  /** Loads the list in the background, and retries until that succeeds or the connection is lost. */
  reload(): void {
    this.#refreshes.run("list", async () => {
      await this.load();
      this.client.people.catchUp();
    });
  }

  markRead(room: Id, seq: Seq): void {
    const listed = this.#rooms.get(room);
    if (seq <= (listed?.read_seq ?? this.marks.newest.get(room) ?? 0)) return;
    this.marks.add(room, seq);
    if (listed) this.#put(this.#withOwnMark(listed));
  }

  #item(room: Id): RoomItem | undefined {
    return this.client.view.isCurrent ? this.client.view.get(`rooms/${room}`) : undefined;
  }

  #viewed({ before, isSnapshot }: ViewEvents["changed"]): void {
    const { view, timelines } = this.client;
    const rooms = new Map(this.#rooms);
    const heads: Head[] = [];
    const gone: Id[] = [];
    for (const [key, earlier] of before as ReadonlyMap<string, RoomItem | undefined>) {
      if (!key.startsWith("rooms/")) continue;
      const [id, item] = [key.slice("rooms/".length), view.get<RoomItem>(key)];
      const known = rooms.get(id);
      if (!item && !isSnapshot) gone.push(id);
      // An invitation may arrive after the response with which the user has accepted it.
      if (!item || (known?.role && !item.role && !earlier?.role && (!isSnapshot || this.#isFresh))) continue;
      // The log of a durable room restarts only with a restored backup, after which the client reconnects.
      const isEphemeral = item.durability === "ephemeral";
      const hasRestarted =
        earlier && ((item.head < earlier.head && (isEphemeral || isSnapshot)) || (isEphemeral && item.read_seq < earlier.read_seq));
      if (hasRestarted && known && !timelines.isOpen(id)) this.#restarted(id, isEphemeral ? item.read_seq : item.head);
      const room = this.#fromItem(item, known);
      if (!known?.role) this.#beginNews(room, !known && !isSnapshot);
      if (item.head !== earlier?.head || isSnapshot || hasRestarted) heads.push({ room: id, head: item.head, unread: item.unread });
      this.#touch(id);
      rooms.set(id, room);
    }
    this.#announce(heads);
    if ([...before.keys()].some((key) => /^(rooms|totals)/.test(key))) this.#set(rooms);
    for (const room of gone) this.client.forgetRoom(room);
    for (const { room } of heads) this.#entries.follow(room, true);
    if (!isSnapshot) return;
    // Rooms that a snapshot lacks may be gone, newer than the snapshot, or beyond its limit.
    const isFull = view.under("rooms/").size >= this.viewRooms;
    if (isFull ? !this.#isFresh : this.#all.some(({ id }) => !this.#item(id))) this.reload();
    else this.client.people.catchUp();
    if (!isFull) this.pages.next = null;
    this.#isFresh = false;
  }

  #fromItem({ people: ids, ...item }: RoomItem, known: ListedRoom | undefined): ListedRoom {
    const { view, timelines } = this.client;
    const people = ids?.flatMap((user) => view.get<Profile>(`users/${user}`) ?? []).map(withStatus);
    const others = item.visibility === "direct" ? people?.[0] && { peer: people[0] } : people && { people };
    const room = { ...item, ...defined({ member_count: known?.member_count, peer: known?.peer }), ...others };
    this.encryption.attached?.showRoom(room);
    const isBehind = known && known.head > item.head && timelines.get(item.id).live;
    return this.#withOwnMark(asListed(isBehind ? { ...room, head: known.head, last: known.last } : room));
  }

  /** For responses of the server. Applications also call `learn` with changed copies, whose `head` says nothing about their settings. */
  #described(told: MyRoom): MyRoom {
    this.#describedAt.set(told.id, Math.max(told.head ?? 0, this.#describedAt.get(told.id) ?? 0));
    return told;
  }

  /** A response that is older than the list adds only what the list can't know. */
  #merged(told: MyRoom): ListedRoom {
    const [known, item] = [this.#rooms.get(told.id), this.#item(told.id)];
    if (told.role) this.#entries.begin(told.id, told.head ?? 0);
    if (known && told.role && (told.head ?? Infinity) < Math.max(item?.head ?? 0, this.#describedAt.get(told.id) ?? 0))
      return { ...known, ...defined({ member_count: told.member_count }) };
    return this.#withOwnMark(merged(known, told, !!item?.role));
  }

  /** Decides what is news in a room that the user had not joined, as far as the list knows. `hasNews`: a frame has just announced it. */
  #beginNews({ id, role, head, read_seq, unread, visibility, people }: ListedRoom, hasNews: boolean): void {
    if (!role) return;
    // The user may have had this room all along.
    if (hasNews && this.hasMore && head) this.#entries.begin(id, (this.#entries.first(id) ?? head) - 1);
    // A new conversation begins with a message to the user. In another room, and in a first list from the view, earlier ones are not new.
    const isNew = (visibility === "direct" || people) && unread && (hasNews || this.#loading || this.#all.length);
    this.#entries.begin(id, isNew ? read_seq : head);
    this.client.people.watchAgain();
  }

  /** Reports new heads, before the list has them. */
  #announce(heads: Head[]): void {
    for (const { room, head } of heads) {
      const known = this.#rooms.get(room);
      this.client.timelines.followHead(room, head);
      // A direct room counts as a common one when both have opened it or written in it.
      if (known?.peer && head !== known.head) this.client.people.watchAgain(known.peer.id);
    }
    if (heads.length) this.emit("heads", heads);
  }

  #awake(): void {
    if (this.#clock.now() - this.#invitationsAt < INVITATIONS_AGE_MS) return;
    this.#invitationsAt = this.#clock.now();
    for (const { id } of this.#all.filter(({ role }) => !role).slice(0, MOST_INVITATIONS)) this.#learnAgain(id);
  }

  #heard(frame: ServerFrame): void {
    const listed = "room" in frame ? this.#rooms.get(frame.room ?? "") : undefined;
    switch (frame.type) {
      case "opened":
        if (frame.durability === "ephemeral" && frame.head < (listed?.head ?? 0)) this.#reset(frame.room, frame.head);
        // An old room may be beyond the view's limit, and the server sends no `heads` for an open room.
        if (!listed) return this.#learnOf(frame.room);
        if (this.#uncounted.has(frame.room) || (this.viewRooms && listed.member_count === undefined)) this.#learnAgain(frame.room);
        return this.#put({ ...this.#rooms.get(frame.room)!, role: frame.role });
      case "reset":
        return this.#reset(frame.room, frame.head);
      case "heads":
        return this.#heads(frame.rooms);
      case "totals": {
        const { type: _, ...totals } = frame;
        this.pages.totals = totals;
        this.#isFirstHeads = false;
        return this.emit("rooms", this.#all);
      }
      case "read_mark":
        if (!listed || frame.seq < listed.read_seq || this.#item(frame.room)) return;
        return this.#put({
          ...listed,
          read_seq: frame.seq,
          unread: frame.unread,
          mentions: frame.mentions ?? 0,
          ...this.#unread(frame.room, frame.seq),
        });
    }
  }

  /** The log of a room has restarted. Entries after `seen` are new. */
  #restarted(room: Id, seen: Seq): void {
    this.marks.forget(room);
    this.#describedAt.delete(room);
    this.#entries.positions.set(room, seen);
  }

  /** Changes may have been lost with the old log, or undone by a restored backup. */
  #reset(room: Id, head: Seq): void {
    const listed = this.#rooms.get(room);
    this.#restarted(room, head);
    if (listed) this.#put({ ...listed, head, last: null, read_seq: Math.min(listed.read_seq, head), unread: 0, mentions: 0 });
    this.#learnAgain(room);
  }

  /** Only a client without a view receives `heads`. */
  #heads(heads: Head[]): void {
    const [before, isFirst] = [this.#rooms, this.#isFirstHeads];
    this.#isFirstHeads = false;
    this.#announce(heads);
    const rooms = new Map(before);
    for (const head of heads) {
      const known = before.get(head.room);
      if (!known || head.head < known.head) continue;
      // The log of an ephemeral room may have restarted, and grown again.
      if (known.durability === "ephemeral") this.marks.newest.delete(known.id);
      const room = this.#withOwnMark(withHead(known, head));
      if (room.read_seq < known.read_seq) this.#learnAgain(known.id);
      rooms.set(known.id, room);
    }
    this.#set(rooms);
    for (const { room, head } of heads) {
      const known = before.get(room);
      // An invitation has changed or ended, or the user has become a member.
      if (!known?.role) (known || this.pages.scope !== "opened") && this.#learnOf(room, !known && !isFirst);
      // The frame is late, or the log has restarted.
      else if (head < known.head) this.#learnAgain(room, true);
      // The list may have all that is new.
      else if (isFirst) void this.#loading?.then(() => this.#entries.follow(room, (this.#describedAt.get(room) ?? 0) >= head));
      else this.#entries.follow(room, false);
    }
  }

  /** The stream of an open room is up to a second ahead of its item, so it moves the head and the last message at once. */
  #streamed(room: Id, entries: readonly Entry[]): void {
    const listed = this.#rooms.get(room);
    const head = entries.at(-1)?.seq ?? 0;
    if (!listed || head <= listed.head) return;
    // The server has described the earlier ones.
    const shown = this.#unblocked(entries).filter(({ seq }) => seq > listed.head);
    const { unread, mentions } = countUnread(this.viewRooms ? [] : shown, listed.read_seq, this.client.me);
    this.#put({ ...withNewEntries(listed, shown), head, unread: listed.unread + unread, mentions: listed.mentions + mentions });
  }

  /** Without a view, the server sends no counts of an open room. */
  #recount(room: Id): void {
    const listed = !this.viewRooms && this.#rooms.get(room);
    const counted = listed && this.#unread(room, listed.read_seq);
    if (counted && (counted.unread < listed.unread || counted.mentions < listed.mentions)) this.#put({ ...listed, ...counted });
  }

  #fresh(room: Id, entries: Entry[], hasGap: boolean): void {
    const { me, people, timelines } = this.client;
    const listed = this.#rooms.get(room);
    if (!listed) return;
    const shown = this.#unblocked(entries);
    const changes = entries.filter(({ seq }) => seq > (this.#describedAt.get(room) ?? 0));
    for (const entry of changes) {
      // A new member may have been hidden for lack of a common room.
      const user = bodyOf(entry, "membership")?.user;
      if (user) people.watchAgain(user === me ? undefined : user);
    }
    const hasNewMembers = changes.some((entry) => changesMembers(entry, me));
    const lacksChanges = hasGap && (entries[0]?.seq ?? listed.head + 1) > (this.#describedAt.get(room) ?? 0) + 1;
    if (lacksChanges || hasNewMembers) this.#uncounted.add(room);
    if (hasNewMembers && timelines.isOpen(room) && (listed.member_count ?? Infinity) <= SMALL_ROOM) this.#learnAgain(room);
    if (!this.viewRooms) {
      const settings = settingsIn(changes, me);
      if (Object.keys(settings).length && !lacksChanges) this.#describedAt.set(room, changes.at(-1)!.seq);
      this.#put({ ...withNewEntries(listed, shown), ...settings });
      if (lacksChanges || needsRequest(listed, changes)) this.#learnAgain(room);
    }
    const news = shown.filter((entry) => entry.from !== me && !entry.masked && isMessage(entry) && !isImported(entry));
    if (news.length) this.emit("news", { room, entries: news });
  }

  /** Adds a room that neither the list nor a view has, such as one that a bot was invited to. */
  #learnOf(room: Id, hasNews = false): void {
    this.#refreshes.run(`new ${room}`, async () => {
      const told = await (this.hasMore ? this.pages.byId(room) : this.#request(room));
      // The answer to an earlier request may arrive late.
      if (!told?.role && this.#rooms.get(room)?.role) return;
      // The invitation has ended.
      if (!told) return this.#rooms.has(room) ? this.client.forgetRoom(room) : undefined;
      this.#beginNews(asListed(told), hasNews);
      this.learn(this.#described(told));
      this.#entries.follow(room, true);
    });
  }

  /** Requests a room of the list again, and removes it if the user is neither a member nor invited any more. */
  #learnAgain(room: Id, mayHaveRestarted = false): void {
    this.#refreshes.run(room, async () => {
      const before = this.#rooms.get(room);
      if (!before) return;
      this.#uncounted.delete(room);
      const told = await this.#request(room);
      const now = this.#rooms.get(room);
      // The user has left or joined meanwhile.
      if (!now || (now.role && !before.role)) return;
      if (!told) return this.client.forgetRoom(room);
      if (!mayHaveRestarted || (told.head ?? 0) >= before.head) return this.learn(this.#described(told));
      this.#restarted(room, told.read_seq ?? 0);
      this.#put(asListed(told));
      this.#entries.follow(room, true);
    });
  }

  /** Null if the room does not exist for this user any more. */
  #request(room: Id): Promise<MyRoom | null> {
    return this.client.rest.room(room).catch((error: unknown) => {
      if (error instanceof Refusal && isRoomGone(error.code)) return null;
      throw error;
    });
  }

  /** The server's counts follow a read mark up to a second late. */
  #withOwnMark(room: ListedRoom): ListedRoom {
    const seq = this.marks.newest.get(room.id) ?? 0;
    return seq > room.read_seq ? withMark(room, seq, this.#unread(room.id, seq)) : room;
  }

  /** The unread messages after a read mark, if the room's timeline has all of them. */
  #unread(room: Id, seq: Seq): Unread | undefined {
    const { live, base, hole, head, entries } = this.client.timelines.get(room);
    return live && !hole && base <= seq && base + entries.length >= head
      ? countUnread(this.#unblocked(entries.slice(seq - base)), seq, this.client.me)
      : undefined;
  }

  #unblocked(entries: readonly Entry[]): Entry[] {
    return entries.filter(({ from }) => !this.client.people.blocked.has(from));
  }

  #touch(room: Id): void {
    for (const touched of this.#loads) touched.add(room);
  }

  #put(room: ListedRoom): void {
    this.#set(new Map(this.#rooms).set(room.id, room));
  }

  #set(rooms: RoomMap): void {
    if (rooms === this.#rooms) return;
    const all = inOrder(rooms);
    if (!isEqual(all, this.#all)) [this.#rooms, this.#all] = [rooms, all];
    this.emit("rooms", this.#all);
  }
}
