/** Adds the rooms that match a filter to the SDK's list, in as few pages as the caller needs. */
import type { Rookery, RoomFilter } from "@rookery/sdk";

/** See the top of this file. It is valid for one connection, which adds the rooms that begin to match. */
export class RoomQuery {
  /** Undefined before the first page, and null after the last. */
  #next: string | null | undefined;
  #running: Promise<void> | undefined;

  constructor(
    private readonly rookery: Pick<Rookery, "findRooms" | "hasMoreRooms">,
    private readonly filter: RoomFilter,
  ) {}

  get isComplete(): boolean {
    return this.#next === null || !this.rookery.hasMoreRooms;
  }

  /** Loads pages until `isEnough`, or all. Simultaneous calls share their requests. */
  async load(isEnough = () => false): Promise<void> {
    while (!this.isComplete && !isEnough()) await (this.#running ??= this.#page().finally(() => (this.#running = undefined)));
  }

  async #page(): Promise<void> {
    this.#next = (await this.rookery.findRooms({ ...this.filter, cursor: this.#next })).next ?? null;
  }
}

/** How many rooms with unread messages the list lacks. The totals don't count invitations. */
export const countMissingUnread = ({ rooms, roomTotals }: Pick<Rookery, "rooms" | "roomTotals">): number =>
  Math.max(0, roomTotals.unread_rooms - rooms.filter(({ role, unread }) => role && unread).length);
