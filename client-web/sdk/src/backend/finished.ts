/** The finished events after a cursor, which a restart must not repeat although an unfinished event holds the cursor back. */

/** The server keeps so many ids beside a cursor. Beyond that, those that have finished first are left out. */
const MAX_FINISHED = 200;

/** A room's entries are handled in order, so the id of one entry stands for all earlier ones. Any other id stands only for itself. */
function placeOf(id: string): { log: string; seq: number; at: number } {
  const [, log = id, seq = 0, at = 0] = /^([0-9a-f]{32})_(\d+)_(\d+)$/.exec(id) ?? [];
  return { log, seq: Number(seq), at: Number(at) };
}

export class Finished {
  /** What an earlier start has stored. */
  #earlier: ReturnType<typeof placeOf>[];
  /** The last finished event of each log, the oldest first. */
  #last = new Map<string, { id: string; batch: number }>();

  constructor(earlier: string[]) {
    this.#earlier = earlier.map(placeOf);
  }

  /** Whether an earlier start has finished this event. The time counts too, because a restore gives sequence numbers to new entries. */
  wasFinished(id: string): boolean {
    const { log, seq, at } = placeOf(id);
    return this.#earlier.some((last) => log === last.log && seq <= last.seq && at <= last.at);
  }

  add(id: string, batch: number): void {
    const { log } = placeOf(id);
    this.#last.delete(log);
    this.#last.set(log, { id, batch });
    if (this.#last.size > MAX_FINISHED) this.#last.delete(this.#last.keys().next().value!);
  }

  /** The ids to store with the cursor before this batch. */
  since(batch: number): string[] {
    return [...this.#last.values()].filter((one) => one.batch >= batch).map(({ id }) => id);
  }
}
