/** Keeps the entries of `latest` frames until the `heads` frame that announces them. Makes no requests. */
import type { Entry, Id, Seq } from "../protocol/wire.js";

/** Entries that are kept for each room: as many as one frame may have. Beyond that, the oldest are dropped. */
export const LATEST_ENTRIES = 100;

/** Entries that end at `end`; consecutive unless they are previews. Empty if they were applied with an earlier head. */
export interface Batch {
  entries: Entry[];
  end: Seq;
}

/** See the top of this file. */
export class LatestEntries extends Map<Id, Batch> {
  /** Appends to the entries that wait, if there is no gap between them. Otherwise replaces them. */
  add(room: Id, entries: readonly Entry[]): void {
    const [first, last] = [entries[0], entries.at(-1)];
    if (!first || !last) return;
    const waiting = this.get(room);
    const before = waiting && waiting.end >= first.seq - 1 ? waiting.entries.filter(({ seq }) => seq < first.seq) : [];
    this.set(room, { entries: [...before, ...entries].slice(-LATEST_ENTRIES), end: last.seq });
  }

  /** The oldest entry that waits. */
  first(room: Id): Seq | undefined {
    return this.get(room)?.entries[0]?.seq;
  }

  /** Removes and returns the batch of a room. */
  take(room: Id): Batch | undefined {
    const batch = this.get(room);
    this.delete(room);
    return batch;
  }

  /** Entries up to `end` were applied before their head was announced. The server need not send them again. */
  appliedAhead(room: Id, end: Seq): void {
    this.set(room, { entries: [], end });
  }
}
