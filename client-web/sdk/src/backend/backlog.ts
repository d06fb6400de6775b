/** The events that are read but not handled. Decides which one is next, and how far the cursor may move. */
import type { BackendEvent } from "./types.js";

/** The server keeps so many finished events beside a cursor. */
const MAX_FINISHED = 200;

interface Batch {
  number: number;
  /** The cursor before it. */
  after: string | null;
}

export class Backlog {
  #waiting: BackendEvent[] = [];
  #busyRooms = new Set<string>();
  /** Each waiting or running event, oldest first. */
  #unfinished = new Map<BackendEvent, Batch>();
  #remembered: { id: string; batch: number }[] = [];
  #batches = 0;

  /** `end`: the cursor after the last batch. */
  constructor(
    public end: string | null,
    private readonly concurrency: number,
  ) {}

  get size(): number {
    return this.#unfinished.size;
  }

  /** All events before this cursor are handled. */
  get handled(): string | null {
    return this.#oldest.after;
  }

  /** The ids of the remembered events after that cursor, in the order in which they have finished. */
  get finished(): string[] {
    return this.#remembered.map(({ id }) => id);
  }

  get #oldest(): Batch {
    return this.#unfinished.values().next().value ?? { number: this.#batches, after: this.end };
  }

  add(events: BackendEvent[], cursor: string): void {
    const batch = { number: this.#batches++, after: this.end };
    for (const event of events) this.#unfinished.set(event, batch);
    this.#waiting.push(...events);
    this.end = cursor;
  }

  /** The oldest event that may run now. */
  take(): BackendEvent | undefined {
    const at = this.#busyRooms.size < this.concurrency ? this.#waiting.findIndex(({ room }) => !this.#busyRooms.has(room)) : -1;
    const [event] = at < 0 ? [] : this.#waiting.splice(at, 1);
    if (event) this.#busyRooms.add(event.room);
    return event;
  }

  /** `remembers`: lists the event in `finished` until the cursor has passed it. */
  finish(event: BackendEvent, remembers: boolean): void {
    if (remembers) this.#remembered.push({ id: event.id, batch: this.#unfinished.get(event)!.number });
    this.#busyRooms.delete(event.room);
    this.#unfinished.delete(event);
    const { number } = this.#oldest;
    this.#remembered = this.#remembered.filter(({ batch }) => batch >= number).slice(-MAX_FINISHED);
  }
}
