/** Requests the list of rooms, as a whole or in parts, and knows what is left to load. */
import type { List, MyRoom, RoomFilter, RoomPage } from "../rest/resources.js";
import type { Rest } from "../rest/rest.js";
import type { Id, RoomTotals } from "../protocol/wire.js";

/** Most rooms of one response. Up to this number, the server also sends the heads of all rooms instead of `totals`. */
const PAGE_ROOMS = 100;

/**
 * Which rooms a client loads by itself. `recent`: the 100 with the latest activity, all invitations, all encrypted rooms, and each room in
 * which something happens. `opened`: only the rooms that it opens.
 */
export type RoomScope = "all" | "recent" | "opened";

async function allPages(request: (cursor?: string | null) => Promise<List<MyRoom>>): Promise<MyRoom[]> {
  const items: MyRoom[] = [];
  let cursor: string | null | undefined;
  do {
    const page = await request(cursor);
    items.push(...page.items);
    cursor = page.next;
  } while (cursor);
  return items;
}

/** See the top of this file. */
export class RoomPages {
  /** The cursor of the next page: undefined for the first, and null if all rooms are loaded. */
  next: string | null | undefined;
  /** As the server has counted them last. */
  totals: RoomTotals | undefined;
  #batch: { ids: Id[]; rooms: Promise<MyRoom[]> } | undefined;

  constructor(
    private readonly rest: Rest,
    readonly scope: RoomScope,
  ) {
    this.clear();
  }

  clear(): void {
    this.next = this.scope === "opened" ? undefined : null;
    this.totals = undefined;
  }

  /** The rooms of the scope, and those of `known` that the user still has. */
  async list(known: Id[]): Promise<MyRoom[]> {
    if (this.scope === "all") return allPages(this.rest.rooms);
    if (this.scope === "opened") return this.byIds(known);
    const { items, next = null, totals, invitations = 0, encrypted = 0 } = await this.page({});
    const add = async (filter: RoomFilter) => items.push(...(await allPages((cursor) => this.page({ ...filter, cursor }))));
    if (next) {
      await Promise.all([
        items.filter((room) => !room.role).length < invitations && add({ invited: true }),
        items.filter((room) => room.role && room.encrypted).length < encrypted && add({ encrypted: true }),
      ]);
      const listed = new Set(items.map(({ id }) => id));
      items.push(...(await this.byIds(known.filter((id) => !listed.has(id)))));
    }
    [this.next, this.totals] = [next, totals];
    return items;
  }

  page(filter: RoomFilter): Promise<RoomPage> {
    return this.rest.recentRooms({ limit: PAGE_ROOMS, ...filter });
  }

  /** Any number of rooms, without those that the user does not have. */
  async byIds(ids: readonly Id[]): Promise<MyRoom[]> {
    const found = new Map<Id, MyRoom>();
    for (let at = 0; at < ids.length; at += PAGE_ROOMS) {
      const missing = ids.slice(at, at + PAGE_ROOMS).filter((id) => !found.has(id));
      if (missing.length) for (const room of (await this.page({ ids: missing })).items) found.set(room.id, room);
    }
    return ids.flatMap((id) => found.get(id) ?? []);
  }

  /** One room. Calls that are made together share their requests. */
  async byId(id: Id): Promise<MyRoom | undefined> {
    const ids: Id[] = [];
    const batch = (this.#batch ??= {
      ids,
      rooms: Promise.resolve().then(() => {
        this.#batch = undefined;
        return this.byIds(ids);
      }),
    });
    batch.ids.push(id);
    return (await batch.rooms).find((room) => room.id === id);
  }
}
