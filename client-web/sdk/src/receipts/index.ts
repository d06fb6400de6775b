/** The entry `@rookery/sdk/receipts`: how far the other members of a room have read. */
import type { Client } from "../client.js";
import { removesUser } from "../protocol/bodies.js";
import { hasStatus } from "../protocol/refusal.js";
import type { Id, Receipt, Seq, ServerFrame } from "../protocol/wire.js";
import { Refreshes } from "../rooms/refreshes.js";
import { Emitter } from "../runtime/emitter.js";
import { isEqual } from "../runtime/snapshots.js";

const NONE: readonly Receipt[] = [];

export interface ReceiptsEvents {
  receipts: { room: Id; receipts: readonly Receipt[] };
}

interface Watched {
  watchers: number;
  shown: readonly Receipt[];
  /** The frames since the last request began. They may be newer than its response. */
  recent: readonly Receipt[];
  /** The room's head when that request began. */
  head: Seq;
}

/** The highest mark of each user, in the order of their ids. */
function highest(receipts: readonly Receipt[]): Receipt[] {
  const marks = new Map<Id, Seq>();
  for (const { user, seq } of receipts) marks.set(user, Math.max(seq, marks.get(user) ?? 0));
  return [...marks].sort().map(([user, seq]) => ({ user, seq }));
}

/** Keeps the receipts of watched rooms current. `receiptsOf` creates it. */
class Receipts extends Emitter<ReceiptsEvents> {
  #rooms = new Map<Id, Watched>();
  #refreshes: Refreshes;

  constructor(private readonly client: Client) {
    super();
    const { connection } = client;
    this.#refreshes = new Refreshes(connection.platform, connection);
    connection.on("ready", () => this.#rooms.forEach((_, room) => this.#request(room)));
    connection.on("frame", (frame) => this.#heard(frame));
    // Outside a backend's rooms, a preference switches receipts on.
    client.on("preferences", () => this.#rooms.forEach((_, room) => client.room(room)?.external_id || this.#request(room)));
    client.people.blocked.on("changed", () => this.#rooms.forEach((_, room) => this.#request(room)));
    // A change of the user empties the list of rooms, too.
    for (const event of ["rooms", "signed_out"] as const)
      client.on(event, () => this.#rooms.forEach((_, room) => client.room(room) || this.#show(room, NONE)));
  }

  /** Loads a room's receipts, and follows them until the returned function is called. The room need not be open. */
  watch(room: Id): () => void {
    const watched = this.#rooms.get(room) ?? { watchers: 0, shown: NONE, recent: NONE, head: 0 };
    this.#rooms.set(room, watched);
    if (watched.watchers++ === 0) this.#request(room);
    let isWatching = true;
    return () => {
      if (isWatching && --watched.watchers === 0) this.#rooms.delete(room);
      isWatching = false;
    };
  }

  /** The read marks of the others in a watched room; empty while receipts are off. The same array until the event `receipts`. */
  of(room: Id): readonly Receipt[] {
    return this.#rooms.get(room)?.shown ?? NONE;
  }

  #heard(frame: ServerFrame): void {
    const watched = "room" in frame && this.#rooms.get(frame.room!);
    if (!watched) return;
    if (frame.type === "receipt" && frame.user !== this.client.me) {
      watched.recent = highest([...watched.recent, frame]);
      this.#show(frame.room, highest([...watched.shown, frame]));
    } else if (frame.type === "reset") {
      this.#show(frame.room, NONE);
      this.#request(frame.room);
    } else if (frame.type === "entries" || frame.type === "latest") {
      const changes = frame.entries.filter(({ kind, seq }) => kind === "membership" && seq > watched.head);
      // The server refuses the request of a user whom it has just removed.
      if (changes.length && !changes.some((entry) => removesUser(entry, this.client.me))) this.#request(frame.room);
    }
  }

  #request(room: Id): void {
    this.#refreshes.run(room, async () => {
      const watched = this.#rooms.get(room);
      if (!watched) return;
      [watched.recent, watched.head] = [NONE, this.client.room(room)?.head ?? 0];
      const { items } = await this.client.rest.receipts(room).catch((error: unknown) => {
        // The user is no member.
        if (hasStatus(error, 403, 404)) return { items: NONE };
        throw error;
      });
      // The server stores marks up to a second late.
      const known = watched.shown.filter(({ user }) => items.some((item) => item.user === user));
      this.#show(room, highest([...items, ...known, ...watched.recent]));
    });
  }

  #show(room: Id, all: readonly Receipt[]): void {
    const [watched, receipts] = [this.#rooms.get(room), all.filter(({ user }) => !this.client.people.blocked.has(user))];
    if (watched && !isEqual(receipts, watched.shown)) this.emit("receipts", { room, receipts: (watched.shown = receipts) });
  }
}
export type { Receipts };

const attached = new WeakMap<Client, Receipts>();

/** The read receipts of a client. Each call returns the same object. */
export function receiptsOf(client: Client): Receipts {
  if (!attached.has(client)) attached.set(client, new Receipts(client));
  return attached.get(client)!;
}
