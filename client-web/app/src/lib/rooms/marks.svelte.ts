/** Counts the messages that the user has marked as unread. The server's read marks never go back, so it is asked for each such room. */
import type { Id, ListedRoom, Rest, Seq } from "@rookery/sdk";
import { SvelteMap } from "svelte/reactivity";

/** A busy room is counted at most this often. */
const EVERY_MS = 1_000;

/** See the top of this file. */
export class MarkedCounts {
  /** `state`: the mark and the head for which it was counted. */
  readonly #counts = new SvelteMap<Id, { state: string; unread: number }>();
  readonly #counting = new Set<Id>();

  constructor(private readonly rest: Rest) {}

  /** The messages behind `after`. At least one, so that the mark is seen. */
  of({ id, head }: ListedRoom, after: Seq): number {
    const state = `${after} ${head}`;
    const known = this.#counts.get(id);
    if (known?.state !== state && !this.#counting.has(id)) void this.#count(id, after, state);
    return Math.max(1, known?.unread ?? 0);
  }

  async #count(room: Id, after: Seq, state: string): Promise<void> {
    this.#counting.add(room);
    const { unread } = await this.rest.unread(room, after).catch(() => this.#counts.get(room) ?? { unread: 0 });
    this.#counts.set(room, { state, unread });
    await new Promise((resolve) => setTimeout(resolve, EVERY_MS));
    this.#counting.delete(room);
    // Whoever shows it looks again whether it is still current.
    this.#counts.set(room, { state, unread });
  }
}
