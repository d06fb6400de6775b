/** Finds the messages that are new since this client has begun, each once, whether their room is open or not. */
import { isImported, isMessage } from "../protocol/bodies.js";
import type { Entry, Id, Seq } from "../protocol/wire.js";

/** For each known room, the entry after which messages are new. */
export class News extends Map<Id, Seq> {
  /** In a room that was not known, nothing up to `seq` is new. */
  begin(room: Id, seq: Seq): void {
    if (!this.has(room)) this.set(room, seq);
  }

  /** Nothing up to `seq` is new any more. */
  skip(room: Id, seq: Seq): void {
    this.set(room, Math.max(seq, this.get(room) ?? 0));
  }

  /** The new messages of others among entries that were received. */
  among(room: Id, entries: readonly Entry[], me: Id): Entry[] {
    const known = this.get(room);
    if (known === undefined || !entries.length) return [];
    this.skip(room, entries.at(-1)!.seq);
    return entries.filter((entry) => entry.seq > known && entry.from !== me && !entry.masked && isMessage(entry) && !isImported(entry));
  }
}
