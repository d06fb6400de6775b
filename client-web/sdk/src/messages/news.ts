/** Finds the messages that are new since this client has begun, each once, whether their room is open or not. */
import { isMessage } from "../protocol/bodies.js";
import type { Entry, Id, Seq } from "../protocol/wire.js";

export class News {
  /** What was there at the beginning, or has been found. */
  #known = new Map<Id, Seq>();

  /** In a room that was not known, nothing up to `seq` is new. */
  begin(room: Id, seq: Seq): void {
    if (!this.#known.has(room)) this.#known.set(room, seq);
  }

  /** The entry after which messages are new; undefined for a room that is not known. */
  position(room: Id): Seq | undefined {
    return this.#known.get(room);
  }

  /** The log of a room has begun anew. */
  reset(room: Id, seq: Seq): void {
    this.#known.set(room, seq);
  }

  /** Nothing up to `seq` is new any more. */
  skip(room: Id, seq: Seq): void {
    this.#known.set(room, Math.max(seq, this.#known.get(room) ?? 0));
  }

  /** The new messages of others among entries that were received. */
  among(room: Id, entries: readonly Entry[], me: Id): Entry[] {
    const known = this.#known.get(room);
    if (known === undefined || !entries.length) return [];
    this.#known.set(room, Math.max(known, entries.at(-1)!.seq));
    return entries.filter((entry) => entry.seq > known && entry.from !== me && !entry.masked && isMessage(entry));
  }

  clear(): void {
    this.#known.clear();
  }
}
