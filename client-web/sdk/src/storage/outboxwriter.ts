/** Writes the outbox's changes to local storage, in order. A change that fails is written again with the next one. */
import { within } from "../runtime/deadline.js";
import type { Clock } from "../runtime/platform.js";
import { FallbackStore, type Change, type Store, type StoredSend, type StoredSendQueue } from "./store.js";

/** Longest wait for local storage: some browsers never open a damaged database. */
export const STORE_MS = 5_000;

/** See the top of this file. */
export class OutboxWriter {
  /** The backlog: the newest version of each record that is not written yet. */
  #lanes = new Map<string, StoredSendQueue>();
  #sends = new Map<string, StoredSend>();
  #forget = new Set<string>();
  /** Whether the next page would find a message, by its `local` id. Missing until the first attempt to write it. */
  #isStored = new Map<string, boolean>();
  #last: Promise<void> = Promise.resolve();

  constructor(private readonly platform: { clock: Clock; store: Store }) {}

  get hasBacklog(): boolean {
    return this.#lanes.size + this.#sends.size + this.#forget.size > 0;
  }

  /** Resolves when all earlier writes have succeeded or failed. */
  get idle(): Promise<void> {
    return this.#last;
  }

  /** Whether a message exists only in memory, because no version of it could be stored. */
  isUnsaved(local: string): boolean {
    return this.#isStored.get(local) === false;
  }

  /** Records that these messages were read from storage. */
  loaded(sends: readonly StoredSend[]): void {
    for (const { local } of sends) this.#isStored.set(local, this.#isDurable);
  }

  /** Resolves when the change and the backlog are written, or when that has failed. */
  write(change: Change): Promise<void> {
    return (this.#last = this.#last.then(() => {
      this.#add(change);
      return this.hasBacklog ? this.#flush() : undefined;
    }));
  }

  get #isDurable(): boolean {
    return !(this.platform.store instanceof FallbackStore);
  }

  #add({ lanes = [], sends = [], forget = [] }: Change): void {
    for (const lane of lanes) this.#lanes.set(`${lane.writer} ${lane.room}`, lane);
    for (const send of sends) this.#sends.set(send.local, send);
    for (const local of forget) {
      this.#sends.delete(local);
      this.#isStored.delete(local);
      this.#forget.add(local);
    }
  }

  async #flush(): Promise<void> {
    const { clock, store } = this.platform;
    const change = { lanes: [...this.#lanes.values()], sends: [...this.#sends.values()], forget: [...this.#forget] };
    const commit = (part: Change) =>
      within(clock, STORE_MS, () => store.commit(part)).then(
        () => true,
        () => false,
      );
    const isWritten = await commit(change);
    for (const { local } of change.sends) this.#isStored.set(local, (isWritten && this.#isDurable) || !!this.#isStored.get(local));
    if (isWritten) for (const records of [this.#lanes, this.#sends, this.#forget]) records.clear();
    // A full storage can still delete. Otherwise the next page would show discarded messages again.
    else if (change.forget.length) void commit({ forget: change.forget });
  }
}
