/**
 * The pool of writers. A writer numbers the messages of one running tab. Through the pool in storage, a new tab continues
 * with the writer of a closed one, so that the number of a user's writers stays small.
 */
import type { Platform, Release } from "../runtime/platform.js";
import type { Id } from "../protocol/wire.js";

/** See the top of this file. */
export class WriterPool {
  #held = new Map<Id, Release>();
  /** The writers that this tab has created. */
  readonly created = new Set<Id>();

  constructor(
    private readonly platform: Platform,
    private readonly user: Id,
  ) {}

  /** Takes a writer that no running tab uses, or a new one. */
  async take(): Promise<Id> {
    for (const id of await this.platform.store.writers(this.user)) if (await this.#hold(id)) return id;
    return this.fresh();
  }

  /** A new random writer, which has never sent anything. */
  async fresh(): Promise<Id> {
    const id = this.platform.randomId();
    await this.#hold(id);
    this.created.add(id);
    // If that fails, no later tab takes this writer from the pool.
    this.platform.store.commit({ writers: [{ id, user: this.user }] }).catch(() => {});
    return id;
  }

  /** Takes those of these writers that no running tab uses. */
  async adopt(ids: Iterable<Id>): Promise<Id[]> {
    const adopted: Id[] = [];
    for (const id of new Set(ids)) if (await this.#hold(id)) adopted.push(id);
    return adopted;
  }

  /** Releases a writer for other tabs. */
  release(id: Id): void {
    this.#held.get(id)?.();
    this.#held.delete(id);
    this.created.delete(id);
  }

  releaseAll(): void {
    for (const id of this.#held.keys()) this.release(id);
  }

  async #hold(id: Id): Promise<boolean> {
    if (this.#held.has(id)) return false;
    const release = await this.platform.locks.tryHold(`rookery-writer-${id}`);
    if (release) this.#held.set(id, release);
    return !!release;
  }
}
