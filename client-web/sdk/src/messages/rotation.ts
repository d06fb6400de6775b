/**
 * Lets more rooms be open than a connection may have. The room that was quiet for the longest time is *parked*: closed on the server, until
 * its head moves. Then it is *due*, and resumes at its position as soon as there is a place. Makes no requests.
 */
import type { Id } from "../protocol/wire.js";

/** See the top of this file. A room is in at most one of the three sets. */
export class Rotation {
  /** The rooms that have a place, the least recently used one first. */
  readonly active = new Set<Id>();
  /** In the order in which they get a place. */
  #due = new Set<Id>();
  #parked = new Set<Id>();

  has(room: Id): boolean {
    return this.active.has(room) || this.#due.has(room) || this.isParked(room);
  }

  isParked(room: Id): boolean {
    return this.#parked.has(room);
  }

  /** Makes a room due. */
  add(room: Id): void {
    this.delete(room);
    this.#due.add(room);
  }

  /** Returns whether the room had a place. */
  delete(room: Id): boolean {
    this.#due.delete(room);
    this.#parked.delete(room);
    return this.active.delete(room);
  }

  used(room: Id): void {
    if (this.active.delete(room)) this.active.add(room);
  }

  /** Gives places to due rooms. `closing`: places that are not free yet. `isIdle`: whether a room has received all its entries. */
  turn(places: number, closing: number, isIdle: (room: Id) => boolean): { open: Id[]; park: Id[] } {
    const [open, park]: [Id[], Id[]] = [[], []];
    for (const room of this.#due) {
      if (this.active.size + closing >= places) break;
      this.#due.delete(room);
      this.active.add(room);
      open.push(room);
    }
    for (const room of this.active) {
      if (this.#due.size <= closing + park.length) break;
      if (!isIdle(room)) continue;
      this.active.delete(room);
      this.#parked.add(room);
      park.push(room);
    }
    return { open, park };
  }
}
