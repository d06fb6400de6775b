/** The events that are read but not handled. Decides which one is next, and how far the cursor may move. */
import type { BackendEvent } from "./types.js";

export class Backlog {
  #waiting: BackendEvent[] = [];
  #busyRooms = new Set<string>();
  /** Each waiting or running event, oldest first, with the cursor before its batch. */
  #unfinished = new Map<BackendEvent, string | null>();

  /** `end`: the cursor after the last batch. */
  constructor(public end: string | null, private readonly concurrency: number) {}

  get size(): number {
    return this.#unfinished.size;
  }

  /** All events before this cursor are handled. */
  get handled(): string | null {
    const oldest = this.#unfinished.values().next();
    return oldest.done ? this.end : oldest.value;
  }

  add(events: BackendEvent[], cursor: string): void {
    for (const event of events) this.#unfinished.set(event, this.end);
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

  finish(event: BackendEvent): void {
    this.#busyRooms.delete(event.room);
    this.#unfinished.delete(event);
  }
}
