/** The conversations that the element's user has muted. */
import type { Id, Rookery } from "@rookery/sdk";
import { Refreshes } from "../../../sdk/src/rooms/refreshes.js";
import { chat } from "../lib/chat.svelte.js";
import { isMuted } from "../lib/notifications/attention.js";
import { beginQueue, Lane } from "../lib/storage/queue.svelte.js";

const LANE = "mutes";

interface Mute {
  room: Id;
  muted: boolean;
}

class Mutes {
  #rooms = $state.raw<ReadonlySet<Id>>(new Set());
  readonly #refreshes: Refreshes;
  readonly #lane = new Lane<Mute>(LANE, { send: ([mute]) => this.#send(mute), isReported: () => true });

  constructor(private readonly rookery: Rookery) {
    const { connection } = rookery;
    this.#refreshes = new Refreshes(connection.platform, connection);
    connection.on("ready", () => this.#refresh());
    rookery.on("preferences", () => this.#refresh());
    // The element's preferences, such as its recent emoji, stay in the browser.
    beginQueue(rookery, chat.tellError, LANE);
  }

  has(room: Id): boolean {
    return this.#lane.changes.find((mute) => mute.room === room)?.muted ?? this.#rooms.has(room);
  }

  set(room: Id, muted: boolean): void {
    this.#lane.add([{ room, muted }], () => room);
  }

  async #send({ room, muted }: Mute): Promise<void> {
    await this.rookery.rest.setRoomNotifications(room, { level: muted ? "nothing" : null, muted_until: null });
    const others = [...this.#rooms].filter((one) => one !== room);
    this.#rooms = new Set(muted ? [...others, room] : others);
    // The response to an earlier request may still arrive.
    this.#refresh();
  }

  #refresh(): void {
    this.#refreshes.run("mutes", async () => {
      const settings = await this.rookery.rest.notifications();
      const muted = settings.rooms.filter(({ level, muted_until }) => isMuted({ level, muted_until: muted_until ?? 0 }, Date.now()));
      this.#rooms = new Set(muted.map(({ room }) => room));
    });
  }
}

export const mutes = new Mutes(chat.rookery);
