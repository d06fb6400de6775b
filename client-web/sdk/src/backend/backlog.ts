/** The events that are read but not handled. Decides which one is next, which ones are outdated, and how far the cursor may move. */
import { Finished } from "./finished.js";
import type { BackendEvent } from "./types.js";

/** All events before `cursor` are handled, and so are the later ones that `finished` stands for. */
export interface Progress {
  cursor: string | null;
  finished?: string[];
}

interface Batch {
  number: number;
  /** The cursor before it. */
  after: string | null;
}

/** Whether a later event edits, deletes or erases the content of an earlier one. */
function changes(later: BackendEvent, event: BackendEvent): boolean {
  if (later.type === "erasure") return later.user_id === event.from_id;
  return later.room === event.room && (later.target === event.seq || (later.type === "deletion" && later.target === event.target));
}

export class Backlog {
  /** The cursor after the last batch. */
  end: string | null;
  /** No event begins while this is set. */
  isHeld = false;
  #waiting: BackendEvent[] = [];
  #busyRooms = new Set<string>();
  /** The events that count towards the concurrency. One that pauses after a failure does not. */
  #running = new Set<BackendEvent>();
  /** The events whose pause is over. */
  #due: BackendEvent[] = [];
  /** Each event that is not finished, oldest first. */
  #unfinished = new Map<BackendEvent, Batch>();
  #outdated = new WeakSet<BackendEvent>();
  #finished: Finished;
  #batches = 0;

  constructor(
    { cursor, finished = [] }: Progress,
    private readonly concurrency: number,
  ) {
    this.end = cursor;
    this.#finished = new Finished(finished);
  }

  get size(): number {
    return this.#unfinished.size;
  }

  get progress(): Progress {
    const { number, after } = this.#unfinished.values().next().value ?? { number: this.#batches, after: this.end };
    const finished = this.#finished.since(number);
    return { cursor: after, ...(finished.length > 0 && { finished }) };
  }

  /** `isWanted` receives each event, and says whether to handle it. */
  add(events: BackendEvent[], cursor: string, isWanted: (event: BackendEvent) => boolean): void {
    const batch = { number: this.#batches++, after: this.end };
    for (const event of events) {
      if (["edit", "deletion", "erasure"].includes(event.type)) this.outdate((earlier) => changes(event, earlier));
      if (!isWanted(event)) continue;
      if (this.#finished.wasFinished(event.id)) this.#finished.add(event.id, batch.number);
      else {
        this.#unfinished.set(event, batch);
        this.#waiting.push(event);
      }
    }
    this.end = cursor;
  }

  /** Marks unfinished events whose content has to be read again. */
  outdate(matches: (event: BackendEvent) => boolean): void {
    for (const event of this.#unfinished.keys()) if (matches(event)) this.#outdated.add(event);
  }

  isOutdated(event: BackendEvent): boolean {
    return this.#outdated.has(event);
  }

  /** The oldest event that may begin now. Events that are due for another attempt get the free places first. */
  take(): BackendEvent | undefined {
    for (const event of this.#due.splice(0, this.concurrency - this.#running.size)) this.#running.add(event);
    if (this.isHeld || this.#running.size >= this.concurrency) return undefined;
    const at = this.#waiting.findIndex(({ room }) => !this.#busyRooms.has(room));
    if (at < 0) return undefined;
    const event = this.#waiting.splice(at, 1)[0]!;
    this.#busyRooms.add(event.room);
    this.#running.add(event);
    return event;
  }

  /** Leaves the event's place to other rooms. Its own room keeps waiting. */
  pause(event: BackendEvent): void {
    this.#running.delete(event);
  }

  /** The event may continue when `isRunning` says so. */
  resume(event: BackendEvent): void {
    this.#due.push(event);
  }

  isRunning(event: BackendEvent): boolean {
    return this.#running.has(event);
  }

  finish(event: BackendEvent): void {
    this.#finished.add(event.id, this.#unfinished.get(event)!.number);
    this.#busyRooms.delete(event.room);
    this.#running.delete(event);
    this.#unfinished.delete(event);
  }
}
