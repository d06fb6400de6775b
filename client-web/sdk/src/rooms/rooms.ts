/** Keeps the list of rooms up to date: loads it, follows frames and entries, requests last messages, and sends read marks. */
import { bodyOf, isMessage, keepsReadMark } from "../protocol/bodies.js";
import type { Client, Events } from "../client.js";
import { defined } from "../runtime/defined.js";
import { LATEST_ENTRIES, LatestEntries } from "./latest.js";
import { News } from "../messages/news.js";
import type { Pending } from "../sending/pending.js";
import type { Clock, Platform } from "../runtime/platform.js";
import { Refreshes } from "./refreshes.js";
import { isRoomGone, Refusal } from "../protocol/refusal.js";
import type { Requests } from "../connection/requests.js";
import type { List, MyRoom, Profile, Room, RoomFilter } from "../rest/resources.js";
import { withStatus } from "../rest/rest.js";
import { RoomChanges } from "./roomchanges.js";
import {
  applyEntries,
  applyHeads,
  applyOpened,
  applyProfiles,
  applyRead,
  applyReadMark,
  applyReset,
  applySettings,
  changesMembers,
  deletesUnread,
  dropLine,
  dropRoom,
  hasNoMessage,
  inOrder,
  isLineBefore,
  isSaid,
  listRoom,
  mayChangeData,
  mayHaveRestarted,
  mayUndoEdit,
  settingsIn,
  totalsOf,
  unreadIn,
  unseenIn,
  withoutLine,
  withRole,
  type ListedRoom,
  type RoomMap,
  type Unread,
} from "./roomlist.js";
import type { RoomPages } from "./roompages.js";
import { isEqual, snapshots } from "../runtime/snapshots.js";
import type { TimelinesEvents } from "../messages/timelines.js";
import {
  DEFAULT_LIMITS,
  RESUME_ROOMS,
  type Entry,
  type Head,
  type Id,
  type Resume,
  type RoomTotals,
  type Seq,
  type ServerFrame,
  type Totals,
} from "../protocol/wire.js";

/** A `read` frame waits so long for further messages. */
const READ_DELAY_MS = 300;
/** Least time between two rounds of `read` frames. The server stores read marks once a second. */
const READS_EVERY_MS = 1_000;
/** Interval between two requests for last messages: five a second are far below the server's limit. */
const LAST_LINE_EVERY_MS = 200;
/** Last messages that are requested after connecting: the first screen shows no more rooms. */
const LAST_LINES_AT_START = 30;
/** Most bytes of positions in `identify`, where a token may take 4 KiB. A frame that is too large ends the connection for good. */
const RESUME_BYTES = DEFAULT_LIMITS.frame_bytes - 8 * 1024;
/** Entries that are searched for a last message. Behind more reactions and other entries than these, REST is asked for it. */
const LAST_LINE_ENTRIES = 10;
/** That page grows up to this size to cover all new entries, which may change the room's settings. After more, the room is requested. */
const MOST_NEW_ENTRIES = 100;
/** Up to this size, an open room's `member_count` is requested when it changes: it decides who may mention the whole room. */
const SMALL_ROOM = 30;
/** The server announces an erased profile before it erases the user's messages. */
const ERASURE_MS = 5_000;
/** On waking, a list of this age is loaded again, for the changes that the server does not announce. */
const LIST_AGE_MS = 30 * 60_000;
/** On waking, invitations are requested at most this often: rooms with over 500 of them don't announce changes. */
const INVITATIONS_AGE_MS = 60_000;
/** Invitations that are requested then. Further ones wait for the list. */
const MOST_INVITATIONS = 10;

/** The other people whom the list of rooms names. */
const othersIn = ({ peer, people = [] }: MyRoom): Profile[] => (peer ? [withStatus(peer), ...people] : people);

/** See the top of this file. */
export class Rooms {
  #rooms: RoomMap = new Map();
  #all: ListedRoom[] = [];
  #news = new News();
  /** Rooms whose last message has to be requested. */
  #stale = new Set<Id>();
  /** Open rooms in which unread messages were deleted, and not yet subtracted. */
  #miscounted = new Set<Id>();
  /** Rooms whose `member_count` is requested when they are opened. */
  #uncounted = new Set<Id>();
  /** Rooms that need no search for a last message: they have none, or a search has run. Later entries are followed anyway. */
  #searched = new Set<Id>();
  /** The next `heads` is the first of this connection, and reports what has happened before it. */
  #isFirstHeads = false;
  /** From the last `totals` frame of this connection. */
  #totals: RoomTotals | undefined;
  #sameTotals = snapshots<RoomTotals>();
  /** Rooms whose page is in flight. */
  #paging = new Set<Id>();
  #latest = new LatestEntries();
  #changes = new RoomChanges();
  #refreshes: Refreshes;
  #loadedAt = 0;
  #invitationsAt = 0;
  /** Timers that wait for an erasure, by user. */
  #erasures = new Map<Id, unknown>();
  /** Read marks that wait to be sent. */
  #reads = new Map<Id, Seq>();
  #nextReadAt = 0;
  /** Read marks that were sent and have no `read_mark` yet. They are retried after a reconnect or a temporary refusal. */
  #unconfirmed = new Map<Id, Seq>();
  /** The user's newest message of this connection that has certainly moved the server's read mark. */
  #written = new Map<Id, Seq>();
  /** The inbox items that are done, as far as the application has named them. */
  #done = new Map<Id, readonly Seq[]>();
  #retryTimer: unknown;
  /** Settles when the list that was requested last has arrived or failed. Null if none is in flight. */
  #loading: Promise<unknown> | null = null;
  /** For each running `load`, the rooms that were added or removed since it began. */
  #loads = new Set<Set<Id>>();
  private readonly clock: Clock;

  constructor(
    platform: Platform,
    private readonly client: Client,
    private readonly requests: Requests,
    private readonly pages: RoomPages,
    private readonly emit: Events["emit"],
  ) {
    const { connection, timelines, people } = client;
    this.clock = platform.clock;
    this.#refreshes = new Refreshes(platform, connection);
    connection.on("ready", () => {
      this.#isFirstHeads = true;
      this.#totals = undefined;
      this.#retryReads();
      const unsearched = withoutLine(this.#rooms).filter((room) => !this.#searched.has(room));
      for (const room of unsearched.slice(0, LAST_LINES_AT_START)) this.#wantLastLine(room);
    });
    connection.on("down", () => {
      this.#stale.clear();
      this.#latest.clear();
      this.#written.clear();
      for (const timer of this.#erasures.values()) this.clock.clearTimeout(timer);
      this.#erasures.clear();
    });
    connection.on("awake", () => this.#awake());
    connection.on("frame", (frame) => this.#heard(frame));
    timelines.on("timeline", ({ room }) => people.blocked.whenCurrent(() => this.#miscounted.delete(room) && this.#recount(room)));
    timelines.on("entries", (event) => people.blocked.whenCurrent(() => this.#entries(event)));
    people.on("profiles", (profiles) => this.#profiles(profiles));
    people.blocked.on("changed", ({ hasShrunk }) => this.#blocksChanged(hasShrunk));
  }

  /** Newest first. */
  get all(): ListedRoom[] {
    return this.#all;
  }

  get hasMore(): boolean {
    return this.pages.next !== null;
  }

  get totals(): RoomTotals {
    return this.#sameTotals("", (this.hasMore && (this.#totals ?? this.pages.totals)) || totalsOf(this.all));
  }

  get(room: Id): ListedRoom | undefined {
    return this.#rooms.get(room);
  }

  /** Adds a room from a REST answer, or removes it if the user has nothing to do with it. */
  learn(told: Room | MyRoom): void {
    const room = withRole(this.#rooms, told, this.client.me);
    this.client.people.learn(othersIn(room));
    this.client.people.watchAgain();
    for (const touched of this.#loads) touched.add(room.id);
    if (room.role) this.#changes.begin(room.id, room.head ?? 0);
    this.#news.begin(room.id, room.head ?? 0);
    if (room.role || room.state === "invited") this.#set(listRoom(this.#rooms, room));
    else this.client.forgetRoom(room.id);
  }

  drop(room: Id): void {
    for (const touched of this.#loads) touched.add(room);
    this.#changes.delete(room);
    this.#latest.delete(room);
    this.#searched.delete(room);
    this.#uncounted.delete(room);
    this.#set(dropRoom(this.#rooms, room));
  }

  /** Forgets all rooms. */
  clear(): void {
    this.#rooms = new Map();
    this.#all = [];
    this.#totals = undefined;
    this.pages.clear();
    this.#news.clear();
    this.#changes.clear();
    this.#searched.clear();
    this.#uncounted.clear();
    this.#done.clear();
    this.#reads.clear();
    this.#unconfirmed.clear();
  }

  async load(): Promise<void> {
    const [list, blocks] = [this.pages.list([...this.#rooms.keys()]), this.client.people.blocked.preload?.()];
    const loaded = this.#load(blocks ? Promise.all([list, blocks]).then(() => list) : list, true);
    // Only the other user of a direct room comes with a complete profile.
    const peers = loaded.then(
      (items) => items.flatMap(({ peer }) => peer?.id ?? []),
      () => [],
    );
    this.client.people.expect((this.#loading = peers));
    await loaded.finally(() => this.#loading === peers && (this.#loading = null));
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
  async #load(request: Promise<MyRoom[]>, replaces = false): Promise<MyRoom[]> {
    const touched = new Set<Id>();
    this.#loads.add(touched);
    const items = await request.finally(() => this.#loads.delete(touched));
    this.client.people.learn(items.flatMap(othersIn));
    // The response may be older than the moment at which the user joined or left a room.
    const rooms = new Map([...this.#rooms].filter(([id]) => !replaces || touched.has(id)));
    for (const room of items) {
      const known = this.#rooms.get(room.id);
      if (touched.has(room.id) && (!known || (known.role && !room.role))) continue;
      if (!replaces && !known) for (const others of this.#loads) others.add(room.id);
      this.#news.begin(room.id, room.head ?? 0);
      this.#uncounted.delete(room.id);
      if (hasNoMessage(room)) this.#searched.add(room.id);
      rooms.set(room.id, listRoom(new Map(known && [[room.id, known]]), this.#withNewerSettings(room)).get(room.id)!);
    }
    const before = this.#all;
    this.#set(rooms);
    if (replaces) this.#replaced(before);
    return items;
  }

  /** Follows the heads of a new list. With `totals`, no first `heads` reports what was missed without a connection. */
  #replaced(before: readonly ListedRoom[]): void {
    this.#loadedAt = this.#invitationsAt = this.clock.now();
    const lacksHeads = this.hasMore || this.#totals;
    for (const { id, head } of before) {
      const now = this.#rooms.get(id);
      this.client.timelines.followHead(id, now?.head);
      if (lacksHeads && now?.role && now.head > head) this.#followList(id);
    }
  }

  /** Loads the list in the background, and retries until that succeeds or the connection is lost. */
  reload(): void {
    this.#refreshes.run("list", () => this.load());
  }

  markRead(room: Id, seq: Seq): void {
    if (seq <= Math.max(this.#reads.get(room) ?? 0, this.#rooms.get(room)?.read_seq ?? 0)) return;
    this.#set(applyRead(this.#rooms, room, seq, this.#unread(room, seq)));
    if (seq <= (this.#written.get(room) ?? 0)) return;
    if (this.#reads.size === 0)
      this.clock.setTimeout(() => this.#tellReads(), Math.max(READ_DELAY_MS, this.#nextReadAt - this.clock.now()));
    this.#reads.set(room, seq);
  }

  setDone(room: Id, seqs: readonly Seq[]): void {
    this.#done.set(room, seqs);
    this.#countOpen(room);
  }

  /**
   * The server has stored an entry of the user. A message in a durable room moves the read mark if only the user's own entries lie between
   * `seen` and it. Then no `read` up to it is needed.
   */
  acked(pending: Pending, seq: Seq): void {
    const { room, seen = 0 } = pending;
    if (this.#rooms.get(room)?.durability !== "durable" || !isSaid(pending) || keepsReadMark(pending)) return;
    const own = this.client.timeline(room).entries.filter((entry) => entry.seq > seen && entry.seq < seq && entry.from === this.client.me);
    if (seen + own.length + 1 < seq) return;
    this.#written.set(room, Math.max(seq, this.#written.get(room) ?? 0));
    for (const marks of [this.#reads, this.#unconfirmed]) if ((marks.get(room) ?? Infinity) <= seq) marks.delete(room);
  }

  /**
   * Where to resume: the positions of open rooms from their timelines, and the heads of as many others as fit into a frame.
   */
  resume(): Record<Id, Resume> {
    const open = this.client.timelines.resume();
    const others = this.all.filter((room) => room.role && !this.client.timelines.isOpen(room.id));
    const resume = new Map<Id, Resume>(Object.entries(open));
    let bytes = JSON.stringify(open).length;
    for (const room of others) {
      const position = { after: room.head, open: false };
      bytes += JSON.stringify({ [room.id]: position }).length;
      if (resume.size === RESUME_ROOMS || bytes > RESUME_BYTES) break;
      resume.set(room.id, position);
    }
    return Object.fromEntries(resume);
  }

  /** Applies again the changes that arrived while a response was in flight. */
  #withNewerSettings(told: MyRoom): MyRoom {
    if (!told.role) return told;
    const { id, head = 0 } = told;
    // Own data is not in entries, so the newest response counts.
    const { data, trusted } = (this.#changes.isOutdated(id, head) && this.#rooms.get(id)) || told;
    return { ...told, ...defined({ data, trusted }), ...settingsIn(this.#changes.described(id, head), this.client.me) };
  }

  #awake(): void {
    const now = this.clock.now();
    if (now - this.#loadedAt >= LIST_AGE_MS) {
      // Already now, so that waking again does not queue a second request.
      this.#loadedAt = this.#invitationsAt = now;
      this.reload();
    } else if (now - this.#invitationsAt >= INVITATIONS_AGE_MS) {
      this.#invitationsAt = now;
      for (const { id } of this.all.filter(({ role }) => !role).slice(0, MOST_INVITATIONS)) this.#learnAgain(id);
    }
  }

  #profiles(profiles: Profile[]): void {
    this.#set(applyProfiles(this.#rooms, profiles));
    // An erasure adds no entry. Its only sign is the profile, which is disabled.
    for (const { id: user, disabled } of profiles) {
      if (!disabled || this.client.connection.state !== "ready" || !this.#showing(user).length) continue;
      this.clock.clearTimeout(this.#erasures.get(user));
      this.#erasures.set(
        user,
        this.clock.setTimeout(() => {
          this.#erasures.delete(user);
          for (const { id } of this.#showing(user)) this.#learnAgain(id);
        }, ERASURE_MS),
      );
    }
  }

  /** The rooms whose last message is by this user, or whose name may contain the user's name. */
  #showing(user: Id): ListedRoom[] {
    return this.all.filter(({ last, people }) => (last?.from === user && !last.masked) || people?.some(({ id }) => id === user));
  }

  #heard(frame: ServerFrame): void {
    switch (frame.type) {
      case "opened":
        if (frame.durability === "ephemeral" && frame.head < (this.#rooms.get(frame.room)?.head ?? 0)) this.#reset(frame.room, frame.head);
        // The server sends no `heads` for an open room, so nothing else would add it to the list.
        if (!this.#rooms.has(frame.room)) this.#learnOf(frame.room);
        else if (this.#uncounted.has(frame.room)) this.#learnAgain(frame.room);
        return this.#set(applyOpened(this.#rooms, frame.room, frame.role));
      case "latest":
        return this.#latest.add(frame.room, frame.entries);
      case "heads":
        return this.#heads(frame.rooms);
      case "totals":
        return this.#counted(frame);
      case "reset":
        return this.#reset(frame.room, frame.head);
      case "read_mark":
        if (frame.seq >= (this.#unconfirmed.get(frame.room) ?? 0)) this.#unconfirmed.delete(frame.room);
        return this.#set(applyReadMark(this.#rooms, frame, this.#unread(frame.room, frame.seq)));
      case "error":
        // It may refuse a `read`, which has no `id`.
        if (frame.retry_after_ms && !frame.id) {
          this.clock.clearTimeout(this.#retryTimer);
          this.#retryTimer = this.clock.setTimeout(() => this.#retryReads(), frame.retry_after_ms);
        }
    }
  }

  #counted({ type: _, ...totals }: Totals): void {
    // Something has happened between the list and the connection, which no `heads` reports.
    if (!this.#totals && !this.#loading && this.pages.scope === "recent" && !isEqual(totals, this.pages.totals)) this.reload();
    this.#totals = totals;
    this.#isFirstHeads = false;
    this.emit("rooms", this.all);
  }

  /** The log of a room has restarted. Messages after `seen` are reported as new. */
  #reset(room: Id, head: Seq, seen = head): void {
    this.#reads.delete(room);
    this.#unconfirmed.delete(room);
    this.#written.delete(room);
    this.#news.set(room, seen);
    this.#set(applyReset(this.#rooms, room, head));
    this.#restarted(room, head);
  }

  /** Changes may have been lost with the old log, or undone by a restored backup. */
  #restarted(room: Id, head: Seq): void {
    this.#changes.reset(room, head);
    this.#done.delete(room);
    this.#latest.delete(room);
    this.#searched.delete(room);
    this.#learnAgain(room);
  }

  #entries({ room, entries, live }: TimelinesEvents["entries"]): void {
    this.#apply(room, entries, live);
    const listed = this.#rooms.get(room);
    if (live && listed && deletesUnread(listed, entries)) this.#miscounted.add(room);
  }

  /** Applies consecutive entries, and requests the room if they don't show everything that has changed. */
  #apply(room: Id, received: readonly Entry[], live: boolean): void {
    const { me, timelines } = this.client;
    const entries = this.#withoutBlocked(received);
    const { fresh, hasGap } = this.#changes.advance(room, entries, me);
    this.#set(applySettings(applyEntries(this.#rooms, room, entries, me, live), room, fresh, me));
    this.#watchMembers(fresh);
    this.#tellNews(room, entries);
    const listed = this.#rooms.get(room);
    if (!listed) return;
    const hasNewMembers = fresh.some((entry) => changesMembers(entry, me));
    if (hasNewMembers) this.#uncounted.add(room);
    // The people of a group conversation are its title.
    const showsMembers = listed.people || (timelines.isOpen(room) && (listed.member_count ?? Infinity) <= SMALL_ROOM);
    if (hasGap || (hasNewMembers && showsMembers) || mayUndoEdit(listed, fresh) || mayChangeData(listed, fresh)) this.#learnAgain(room);
  }

  /** A message of a blocked user keeps its position, but loses its kind: it is no last message, is not unread, and is no news. */
  #withoutBlocked(entries: readonly Entry[]): Entry[] {
    return entries.map((entry) => (isMessage(entry) && this.client.people.blocked.has(entry.from) ? { ...entry, kind: "" } : entry));
  }

  /** The server sends the new counts of the rooms that are not open, but no last messages. */
  #blocksChanged(hasShrunk: boolean): void {
    for (const { id, last } of this.#all) {
      const isHidden = last && this.client.people.blocked.has(last.from);
      if (isHidden) this.#set(dropLine(this.#rooms, id));
      if (isHidden && !hasShrunk) this.#learnAgain(id);
      this.client.people.blocked.whenCurrent(() => this.#countOpen(id));
    }
    if (hasShrunk) this.reload();
  }

  #retryReads(): void {
    for (const [room, seq] of this.#unconfirmed) if (this.#rooms.has(room) && !this.#reads.has(room)) this.#reads.set(room, seq);
    this.#unconfirmed.clear();
    this.#tellReads();
  }

  #tellReads(): void {
    for (const [room, seq] of this.#reads) {
      if (!this.client.connection.send({ type: "read", room, seq })) return;
      this.#nextReadAt = this.clock.now() + READS_EVERY_MS;
      this.#reads.delete(room);
      const listed = this.#rooms.get(room);
      // A retry must not mark newer messages as read: it stops at this head, and skips ephemeral rooms, which reuse positions.
      if (listed?.durability === "durable") this.#unconfirmed.set(room, Math.min(seq, listed.head));
    }
  }

  #heads(heads: Head[]): void {
    const [before, isFirst] = [this.#rooms, this.#isFirstHeads];
    this.#isFirstHeads = false;
    // Each room on its own: a frame may name 1,000 rooms, and each step copies its map.
    const changed = heads.flatMap((head) => {
      const known = before.get(head.room);
      return known ? [...this.#withOwnMark(applyHeads(new Map([[known.id, known]]), [head]), known.id)] : [];
    });
    if (changed.length) this.#set(new Map([...before, ...changed]));
    for (const { room, head } of heads) {
      const known = before.get(room);
      if (!known && this.pages.scope === "opened") continue;
      // The user may have had this room all along, so the entries that the frame announces are news.
      if (!known && this.hasMore && !isFirst && head) this.#news.begin(room, (this.#latest.first(room) ?? head) - 1);
      // A direct room counts as a common one when both have opened it or written in it. A new connection has just watched everybody.
      if (known?.peer && !(isFirst && head === known.head)) this.client.people.watchAgain(known.peer.id);
      // An invitation has changed or ended, or the user has become a member.
      if (!known?.role) this.#learnOf(room);
      else this.#followHead(known, this.#rooms.get(room) ?? known, isFirst);
    }
  }

  /** The server may have counted from an older read mark than this device's, because it stores marks up to a second late. */
  #withOwnMark(rooms: RoomMap, room: Id): RoomMap {
    const listed = rooms.get(room);
    return listed?.durability === "durable" && listed.read_seq <= listed.head ? applyRead(rooms, room, listed.read_seq) : rooms;
  }

  /** Gets the new entries of a room that is not open: from `latest`, or else from its history. */
  #followHead(before: ListedRoom, after: ListedRoom, isFirst: boolean): void {
    const room = after.id;
    if (this.client.timelines.isOpen(room)) return void this.#latest.delete(room);
    if (mayHaveRestarted(before, after)) {
      // Only a page can prove that.
      this.#latest.delete(room);
      this.#wantLastLine(room);
    } else if (!this.#applyLatest(room) && after.head > before.head) {
      // The list says nothing certain about a room whose log may have restarted.
      if (isFirst && this.#loading && after.durability === "durable") void this.#loading.then(() => this.#followList(room));
      else this.#wantLastLine(room);
    }
  }

  /** Requests the entries that were missed without a connection, unless the list has brought all that may be news. */
  #followList(room: Id): void {
    const listed = this.#rooms.get(room);
    if (!listed || this.client.timelines.isOpen(room) || this.client.connection.state !== "ready") return;
    const isListed = (this.#changes.position(room) ?? 0) >= listed.head && (listed.last || this.#searched.has(room));
    const missed = isListed && unseenIn(listed, this.#news.get(room) ?? 0);
    if (!missed) return this.#wantLastLine(room);
    this.#tellNews(room, missed);
    this.#news.skip(room, listed.head);
  }

  /** Applies the entries from `latest` if they can replace a page of history. Returns whether they can. */
  #applyLatest(room: Id): boolean {
    const [batch, listed, position] = [this.#latest.take(room), this.#rooms.get(room), this.#changes.position(room)];
    // A page that is in flight may be older, and would undo edits.
    if (!batch || !listed || position === undefined || this.#paging.has(room)) return false;
    const { entries, end } = batch;
    if (end < Math.max(listed.head, position)) return false;
    const first = entries[0]?.seq ?? end + 1;
    const hasGap = first > Math.min(position, this.#news.get(room) ?? position) + 1;
    // A page would not reach further back than a full batch.
    if (hasGap && end + 1 - first < LATEST_ENTRIES) return false;
    if (end > listed.head) this.#latest.appliedAhead(room, end);
    this.#apply(room, entries, false);
    return true;
  }

  /** Adds a room that the list lacks, such as one that the user was invited to, or has joined on another device. */
  #learnOf(room: Id): void {
    this.#refreshes.run(`new ${room}`, async () => {
      const told = await (this.hasMore ? this.pages.byId(room) : this.#request(room));
      // The answer to an earlier request may arrive late.
      if (!told?.role && this.#rooms.get(room)?.role) return;
      // The invitation has ended.
      if (!told) return this.#rooms.has(room) ? this.client.forgetRoom(room) : undefined;
      // A new conversation begins with a message to the user; in another room, earlier ones are not new.
      this.#news.begin(room, ((told.visibility === "direct" || told.people) && told.unread ? told.read_seq : told.head) ?? 0);
      this.#described(told);
      if (this.#applyLatest(room)) return;
      // Its unread messages are news.
      const hasNews = told.unread && (this.#news.get(room) ?? 0) < (told.head ?? 0);
      if (told.role && (hasNews || !(this.#rooms.get(room)?.last || this.#searched.has(room)))) this.#wantLastLine(room);
    });
  }

  /** Requests a room of the list again, and removes it if the user is neither a member nor invited any more. */
  #learnAgain(room: Id): void {
    this.#refreshes.run(room, async () => {
      const before = this.#rooms.get(room);
      if (!before) return;
      this.#uncounted.delete(room);
      const told = await this.#request(room);
      const now = this.#rooms.get(room);
      // The user has left or joined meanwhile.
      if (!now || (now.role && !before.role)) return;
      if (told) this.#described(told);
      else this.client.forgetRoom(room);
    });
  }

  /** Null if the room does not exist for this user any more. */
  #request(room: Id): Promise<MyRoom | null> {
    return this.client.rest.room(room).catch((error: unknown) => {
      if (error instanceof Refusal && isRoomGone(error.code)) return null;
      throw error;
    });
  }

  /** Accepts a response of the server. Applications also call `learn` with changed copies, whose `head` says nothing about their settings. */
  #described(told: MyRoom): void {
    if (hasNoMessage(told)) this.#searched.add(told.id);
    this.learn(this.#withNewerSettings(told));
  }

  /** Counts the unread messages of an open room, or asks the server if some are not loaded. */
  #recount(room: Id): void {
    if (!this.#countOpen(room)) this.#learnAgain(room);
  }

  /** Counts the unread messages of a room if its timeline has all of them. Returns whether it has. */
  #countOpen(room: Id): boolean {
    const seq = this.#rooms.get(room)?.read_seq ?? 0;
    const counted = this.#unread(room, seq);
    if (counted) this.#set(applyRead(this.#rooms, room, seq, counted));
    return !!counted;
  }

  #wantLastLine(room: Id): void {
    if (this.#stale.size === 0) this.clock.setTimeout(() => void this.#readLastLine(), LAST_LINE_EVERY_MS);
    this.#stale.add(room);
  }

  /** Requests the last message of a room that is not open, for the list. One room at a time, to stay below the server's limit. */
  async #readLastLine(): Promise<void> {
    const [room] = this.#stale;
    if (room === undefined) return;
    this.#stale.delete(room);
    if (this.#stale.size) this.clock.setTimeout(() => void this.#readLastLine(), LAST_LINE_EVERY_MS);
    const shown = this.#rooms.get(room)?.last?.seq ?? 0;
    const position = this.#changes.position(room) ?? 0;
    // Twice the known entries: a busy room gets more while the request is in flight.
    const wanted = 2 * ((this.#rooms.get(room)?.head ?? 0) - position);
    this.#paging.add(room);
    const page = await this.requests
      .history(room, undefined, Math.min(Math.max(wanted, LAST_LINE_ENTRIES), MOST_NEW_ENTRIES))
      .catch(() => null);
    this.#paging.delete(room);
    if (!page) return this.#learnAgain(room);
    const now = this.#rooms.get(room);
    // Unlike a head in `heads`, which may be late, this one proves that the log has begun anew.
    if (now && page.head < shown) this.#reset(room, now.head, Math.min(now.read_seq, page.head));
    else if (page.head < position) this.#restarted(room, page.head);
    this.#apply(room, page.entries, false);
    const listed = this.#rooms.get(room);
    if (!listed) return;
    this.#searched.add(room);
    if (isLineBefore(listed, { ...page, entries: this.#withoutBlocked(page.entries) })) this.#learnAgain(room);
  }

  /** A new member may have been hidden for lack of a common room. */
  #watchMembers(entries: readonly Entry[]): void {
    for (const entry of entries) {
      const user = bodyOf(entry, "membership")?.user;
      if (user) this.client.people.watchAgain(user === this.client.me ? undefined : user);
    }
  }

  #tellNews(room: Id, entries: readonly Entry[]): void {
    const news = this.#news.among(room, entries, this.client.me);
    if (news.length) this.emit("news", { room, entries: news });
  }

  #unread(room: Id, seq: Seq): Unread | null {
    const { timelines, me, people } = this.client;
    return unreadIn(timelines.get(room), seq, me, (entry) => !people.blocked.has(entry.from) && !this.#done.get(room)?.includes(entry.seq));
  }

  #set(rooms: RoomMap): void {
    if (rooms === this.#rooms) return;
    const all = inOrder(rooms);
    if (!isEqual(all, this.#all)) [this.#rooms, this.#all] = [rooms, all];
    this.emit("rooms", this.all);
  }
}
