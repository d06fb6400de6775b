/** Messages of one room as they are now, for quotes and saved messages. They are requested when they are needed. */
import { applyChange, Refusal, type Entry, type Id, type Rest, type Seq } from "@rookery/sdk";
import { SvelteMap } from "svelte/reactivity";

/** Most messages of one request. */
const AT_ONCE = 100;
/** Time between two requests, so that scrolling makes few. */
const EVERY_MS = 200;

/** See the top of this file. */
export class PresentMessages {
  /** Null for those that the user can't read. */
  readonly #known = new SvelteMap<Seq, Entry | null>();
  /** Those that are known, requested, or will be. */
  #asked = new Set<Seq>();
  #wanted: Seq[] = [];
  #timer: ReturnType<typeof setTimeout> | undefined;
  /** Changes when all have to be requested again. */
  #round = $state(0);

  constructor(private readonly rest: Rest, private readonly room: Id) {}

  /** Undefined until it is loaded. */
  get(seq: Seq): Entry | null | undefined {
    void this.#round;
    if (!this.#asked.has(seq)) {
      this.#asked.add(seq);
      this.#wanted.push(seq);
      this.#timer ??= setTimeout(() => void this.#load());
    }
    return this.#known.get(seq);
  }

  /** Adds messages that came with a page. */
  learn(messages: readonly Entry[]): void {
    for (const message of messages) {
      this.#asked.add(message.seq);
      this.#known.set(message.seq, message);
    }
  }

  /** Follows the edits and deletions among new entries of the room. */
  heard(entries: readonly Entry[]): void {
    for (const entry of entries) {
      const known = entry.target === undefined ? undefined : this.#known.get(entry.target);
      if (known) this.#known.set(known.seq, applyChange(known, entry));
    }
  }

  /** As `heard`, for a room that is not open. Its entries may be cut or encrypted, so the messages are requested again when they are shown. */
  heardPreviews(entries: readonly Entry[]): void {
    for (const { kind, target = 0 } of entries) if ((kind === "edit" || kind === "deletion") && this.#asked.delete(target)) this.#round++;
  }

  /** Entries may have been missed. What is known is shown until it is loaded again. */
  refresh(): void {
    this.#asked = new Set(this.#wanted);
    this.#round++;
  }

  async #load(): Promise<void> {
    const seqs = this.#wanted.splice(0, AT_ONCE);
    if (!seqs.length) return void (this.#timer = undefined);
    try {
      const { items } = await this.rest.messages(this.room, seqs);
      for (const seq of seqs) this.#known.set(seq, items.find((entry) => entry.seq === seq) ?? null);
    } catch (error) {
      // After other failures, the next connection asks again.
      if (error instanceof Refusal && (error.status === 403 || error.status === 404)) for (const seq of seqs) this.#known.set(seq, null);
    }
    this.#timer = setTimeout(() => void this.#load(), EVERY_MS);
  }
}
