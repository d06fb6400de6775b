/** Loads the other people of the conversations that the element has on the screen. */
import type { Id, Rookery, Seq, ServerFrame } from "@rookery/sdk";
import { SvelteMap } from "svelte/reactivity";
import { withStatus } from "../../../sdk/src/rest/rest.js";
import { Refreshes } from "../../../sdk/src/rooms/refreshes.js";
import { chat } from "../lib/chat.svelte.js";

/** Most rooms of one request. */
const ROOMS_AT_ONCE = 50;
/** Rows that appear within this time share a request, and rows that only pass by need none. */
const BATCH_MS = 50;

class Parties {
  /** By room. A room is missing until its first request has ended. */
  readonly users = new SvelteMap<Id, Id[]>();
  /** One item for each element that shows a room. */
  readonly #shown = new Set<{ room: Id }>();
  /** The rooms whose people are current, with their heads at the time of the request. */
  readonly #loaded = new Map<Id, Seq>();
  readonly #refreshes: Refreshes;
  #timer: unknown;

  constructor(private readonly rookery: Rookery) {
    const { connection } = rookery;
    this.#refreshes = new Refreshes(connection.platform, connection);
    connection.on("frame", (frame) => this.#heard(frame));
    connection.on("ready", () => {
      this.#loaded.clear();
      this.#schedule();
    });
  }

  /** Keeps a room's people current until the returned function is called. */
  show(room: Id): () => void {
    const item = { room };
    this.#shown.add(item);
    this.#schedule();
    return () => void this.#shown.delete(item);
  }

  #heard(frame: ServerFrame): void {
    if (frame.type !== "entries" && frame.type !== "latest") return;
    const head = this.#loaded.get(frame.room) ?? Infinity;
    if (!frame.entries.some(({ kind, seq }) => kind === "membership" && seq > head)) return;
    this.#loaded.delete(frame.room);
    this.#schedule();
  }

  #schedule(): void {
    const { clock } = this.rookery.connection.platform;
    clock.clearTimeout(this.#timer);
    this.#timer = clock.setTimeout(() => this.#refreshes.run("people", () => this.#load()), BATCH_MS);
  }

  async #load(): Promise<void> {
    const rooms = [...new Set([...this.#shown].map(({ room }) => room))].filter((room) => !this.#loaded.has(room)).slice(0, ROOMS_AT_ONCE);
    if (!rooms.length) return;
    for (const room of rooms) this.#loaded.set(room, this.rookery.room(room)?.head ?? 0);
    try {
      const { items } = await this.rookery.rest.peopleIn(rooms);
      this.rookery.people.learn(items.flatMap(({ users }) => users.map(withStatus)));
      for (const { room, users } of items)
        this.users.set(
          room,
          users.map(({ id }) => id),
        );
    } catch (error) {
      for (const room of rooms) this.#loaded.delete(room);
      throw error;
    } finally {
      for (const room of rooms) if (!this.users.has(room)) this.users.set(room, []);
    }
    this.#schedule();
  }
}

export const parties = new Parties(chat.rookery);
