/** Tracks up to which entry the settings and members of each room in the list are current. Makes no requests. */
import { bodyOf } from "../protocol/bodies.js";
import type { Entry, Id, Seq } from "../protocol/wire.js";

/** Changes that are kept for each room. They are needed only for a response that was in flight when they arrived. */
const KEPT_CHANGES = 20;

interface Position {
  seq: Seq;
  /** The newest changes up to `seq`. */
  changes: Entry[];
  /** The head of the newest description. */
  describedAt?: Seq;
}

/** See the top of this file. A *change* is an entry about a room's settings, or about the user's own membership. */
export class RoomChanges extends Map<Id, Position> {
  /** The newest entry that the list reflects; undefined for a room that is not tracked. */
  position(room: Id): Seq | undefined {
    return this.get(room)?.seq;
  }

  /** Starts to track a room, unless it is tracked already. */
  begin(room: Id, seq: Seq): void {
    if (!this.has(room)) this.set(room, { seq, changes: [] });
  }

  /** Whether a description as of `head` is older than one that has arrived before. */
  isOutdated(room: Id, head: Seq): boolean {
    return head < (this.get(room)?.describedAt ?? 0);
  }

  /** The server has described a room as of `head`. Returns the changes that are newer than that description. */
  described(room: Id, head: Seq): Entry[] {
    const known = this.get(room);
    const changes = known?.changes.filter(({ seq }) => seq > head) ?? [];
    this.set(room, { seq: Math.max(head, known?.seq ?? 0), changes, describedAt: Math.max(head, known?.describedAt ?? 0) });
    return changes;
  }

  /** Accepts consecutive entries. Returns those that the list does not reflect yet, and whether entries before them were missed. */
  advance(room: Id, entries: readonly Entry[], me: Id): { fresh: Entry[]; hasGap: boolean } {
    const known = this.get(room);
    const fresh = known ? entries.filter(({ seq }) => seq > known.seq) : [];
    if (!known || !fresh.length) return { fresh, hasGap: false };
    const changes = fresh.filter((entry) => entry.kind === "room" || bodyOf(entry, "membership")?.user === me);
    this.set(room, { ...known, seq: fresh.at(-1)!.seq, changes: [...known.changes, ...changes].slice(-KEPT_CHANGES) });
    return { fresh, hasGap: fresh[0]!.seq > known.seq + 1 };
  }

  /** The log of a room has restarted, and has reached `head`. */
  reset(room: Id, head: Seq): void {
    if (this.has(room)) this.set(room, { seq: head, changes: [] });
  }
}
