/** The pinned messages of the rooms that were opened. */
import type { Entry, Id, Rest, Seq } from "@rookery/sdk";
import { SvelteMap } from "svelte/reactivity";
import { messages } from "../state/messages.js";

/** A list that differs from the announced one is loaded again so often: it leaves out deleted messages. */
const RETRIES = 3;
const RETRY_MS = 300;

/** See the top of this file. */
export class Pins {
  readonly #rooms = new SvelteMap<Id, readonly Entry[]>();

  constructor(private readonly rest: Rest) {}

  /** The latest pin comes first. Undefined until they are loaded, and where the server can't pin messages. */
  of(room: Id): readonly Entry[] | undefined {
    return this.#rooms
      .get(room)
      ?.flatMap((pin) => messages.lastKnown(room, pin) ?? [])
      .filter(({ masked }) => !masked);
  }

  has(room: Id, seq: Seq): boolean {
    return !!this.of(room)?.some((entry) => entry.seq === seq);
  }

  load(room: Id): Promise<void> {
    return messages.loading(async (learn) => {
      const { items } = await this.rest.pins(room);
      learn(room, items);
      this.#rooms.set(room, items);
    });
  }

  /** Loads a list that has changed to this one. For a moment, another server may still answer with the one before. */
  async #follow(room: Id, announced: readonly Seq[]): Promise<void> {
    for (let again = 0; ; again++) {
      await this.load(room);
      if (again === RETRIES || String(this.of(room)!.map((entry) => entry.seq)) === String(announced)) return;
      await new Promise((resolve) => setTimeout(resolve, RETRY_MS));
    }
  }

  /** Pins or unpins a message. The list follows with the room's next entry. */
  toggle(room: Id, seq: Seq): Promise<void> {
    return this.has(room, seq) ? this.rest.unpin(room, seq) : this.rest.pin(room, seq);
  }

  /** Follows the changes of the list among the entries of a room. */
  heard(room: Id, entries: readonly Entry[]): void {
    if (!this.#rooms.has(room)) return;
    for (const entry of entries) {
      if (entry.kind === "pins") void this.#follow(room, (entry.body?.["pins"] ?? []) as Seq[]).catch(() => {});
    }
  }
}
