/** Takes blocked users out of the list of rooms. It costs nothing while nobody is blocked. */
import type { Client } from "../client.js";
import type { UserFilter } from "../filter.js";
import { hasStatus } from "../protocol/refusal.js";
import type { Entry, Id, RoomTotals } from "../protocol/wire.js";
import { Refreshes } from "../rooms/refreshes.js";
import { inOrder, totalsOf, type ListedRoom } from "../rooms/roomlist.js";
import { isEqual, snapshots } from "../runtime/snapshots.js";
import { lacksMessages, NOTHING, RECENT_ENTRIES, withEntries, withListed, withoutUsers, type Recent } from "./recent.js";

/** A room's entries mostly follow its new head within this time, and then need no request. */
const REQUEST_AFTER_MS = 50;

/** See the top of this file. */
export class FilteredListing implements UserFilter {
  readonly #recent = new Map<Id, Recent>();
  /** The result for each room, and the room from which it was computed; without `source` if it is outdated. */
  readonly #shown = new Map<Id, { source?: ListedRoom; room: ListedRoom }>();
  #list: { source?: ListedRoom[]; rooms: ListedRoom[] } = { rooms: [] };
  readonly #totals = snapshots<RoomTotals>();
  /** Rooms that need a page, in the order of their requests. */
  readonly #wanted = new Set<Id>();
  /** Whether the list has every room with unread messages. Undefined until the server was asked on this connection. */
  #hasAllUnread: boolean | undefined;
  readonly #refreshes: Refreshes;
  #timer: unknown = null;

  constructor(
    private readonly client: Client,
    private readonly hidden: () => ReadonlySet<Id>,
    readonly load: () => Promise<void>,
  ) {
    const { connection } = client;
    this.#refreshes = new Refreshes(connection.platform, connection);
    connection.on("ready", () => {
      this.#hasAllUnread = undefined;
      if (hidden().size) this.#requestSoon();
    });
  }

  hides(user: Id): boolean {
    return this.hidden().has(user);
  }

  heard(room: Id, entries: readonly Entry[]): void {
    const recent = this.#recent.get(room);
    if (recent) this.#set(room, withEntries(recent, entries));
  }

  forget(room: Id): void {
    this.#set(room, NOTHING);
  }

  room(source: ListedRoom): ListedRoom {
    const [{ id }, hidden, { me }] = [source, this.hidden(), this.client];
    if (!hidden.size || !source.role) return source;
    const known = this.#shown.get(id);
    if (known?.source === source) return known.room;
    const recent = withListed(this.#recent.get(id) ?? NOTHING, source, me);
    this.#recent.set(id, recent);
    if (lacksMessages(recent, source, hidden)) {
      this.#wanted.add(id);
      this.#requestSoon();
    } else this.#wanted.delete(id);
    const filtered = withoutUsers(source, recent, hidden, me);
    const room = known && isEqual(known.room, filtered) ? known.room : filtered;
    this.#shown.set(id, { source, room });
    return room;
  }

  rooms(source: ListedRoom[]): ListedRoom[] {
    if (!this.hidden().size) return source;
    if (this.#list.source !== source) {
      const all = new Map(source.map((room) => [room.id, this.room(room)]));
      for (const known of [this.#recent, this.#shown, this.#wanted])
        for (const room of known.keys()) if (!all.has(room)) known.delete(room);
      const rooms = inOrder(all);
      this.#list = { source, rooms: isEqual(rooms, this.#list.rooms) ? this.#list.rooms : rooms };
    }
    return this.#list.rooms;
  }

  totals(totals: RoomTotals, rooms: ListedRoom[]): RoomTotals {
    if (!this.hidden().size) return totals;
    const [loaded, shown] = [totalsOf(rooms), totalsOf(this.rooms(rooms))];
    const sum = (name: keyof RoomTotals) => shown[name] + (this.#hasAllUnread === false ? Math.max(0, totals[name] - loaded[name]) : 0);
    return this.#totals("", { rooms: totals.rooms, unread_rooms: sum("unread_rooms"), unread: sum("unread"), mentions: sum("mentions") });
  }

  usersChanged(): void {
    // Without a blocked user, nothing keeps the messages current.
    if (!this.hidden().size) this.clear();
    else this.#requestSoon();
    for (const known of [this.#list, ...this.#shown.values()]) delete known.source;
    this.client.people.filterChanged("users");
  }

  clear(): void {
    for (const known of [this.#recent, this.#shown, this.#wanted]) known.clear();
    [this.#list, this.#hasAllUnread] = [{ rooms: [] }, undefined];
  }

  #set(room: Id, recent: Recent): void {
    this.#recent.set(room, recent);
    delete this.#shown.get(room)?.source;
    delete this.#list.source;
  }

  #requestSoon(): void {
    this.#timer ??= this.client.connection.platform.clock.setTimeout(() => {
      this.#timer = null;
      this.#refreshes.run("pages", () => this.#request());
    }, REQUEST_AFTER_MS);
  }

  /** One request at a time, to stay below the server's limit. */
  async #request(): Promise<void> {
    if (this.#hasAllUnread === undefined && this.hidden().size) await this.#findUnread();
    for (const room of [...this.#wanted]) if (this.#wanted.has(room)) await this.#requestPage(room);
  }

  /** The server's sums include the hidden messages of rooms that are not loaded. Later activity adds a room to the list anyway. */
  async #findUnread(): Promise<void> {
    const { client } = this;
    if (!client.hasMoreRooms) return void (this.#hasAllUnread = true);
    // A list of only the opened rooms must not get others.
    this.#hasAllUnread = client.connection.followsRooms && !(await client.findRooms({ unread: true })).next;
    client.people.filterChanged("rooms");
  }

  async #requestPage(room: Id): Promise<void> {
    const { client } = this;
    const [user, head] = [client.me, client.room(room)?.head ?? 0];
    const page = await client.rest.entries(room, undefined, RECENT_ENTRIES).catch((error: unknown) => {
      if (hasStatus(error, 403, 404)) return { head, entries: [] };
      throw error;
    });
    const before = this.#recent.get(room);
    if (!before || user !== client.me) return;
    this.#wanted.delete(room);
    const paged = withEntries({ head: Math.max(head, page.head), messages: [], isPaged: true }, page.entries);
    this.#set(
      room,
      withEntries(
        paged,
        before.messages.filter(({ seq }) => seq > page.head),
      ),
    );
    client.people.filterChanged("rooms");
  }
}
