/** The ids of the users whom the user has blocked. The client's parts ask here before they show or count something of another user. */
import type { Connection } from "./connection/connection.js";
import type { Id, ServerFrame } from "./protocol/wire.js";
import { Emitter } from "./runtime/emitter.js";

/** A connection's first counts can be late, and a user without rooms gets none. After this time, the known list is used. */
const WAIT_MS = 2_000;

export interface BlockListEvents {
  /** `ids` has changed. `hasShrunk`: a block has ended. */
  changed: { hasShrunk: boolean };
}

/** See the top of this file. */
export class BlockList extends Emitter<BlockListEvents> {
  /** The same set until the event `changed`. */
  ids: ReadonlySet<Id> = new Set();
  /** For the client's own parts: the list of rooms waits for it. `blocksOf` sets it. */
  declare preload?: () => Promise<void>;
  /** Whether this connection has said who is blocked. */
  #isTold = false;
  /** What waits for that; null while nothing has to wait. */
  #held: (() => void)[] | null = null;

  constructor(connection: Connection) {
    super();
    const { clock } = connection.platform;
    let timer: unknown;
    connection.on("ready", () => {
      this.#isTold = false;
      this.#held ??= [];
      timer = clock.setTimeout(() => this.#release(), WAIT_MS);
    });
    connection.on("down", () => clock.clearTimeout(timer));
  }

  has(user: Id): boolean {
    return this.ids.has(user);
  }

  /** Replaces the list until the server sends its own, such as by a stored copy. It blocks nobody on the server. */
  set(users: Iterable<Id>): void {
    const ids = new Set(users);
    const hasShrunk = [...this.ids].some((user) => !ids.has(user));
    if (!hasShrunk && ids.size === this.ids.size) return;
    this.ids = ids;
    this.emit("changed", { hasShrunk });
  }

  /** Calls `run` at once, or in order when a new connection has said who is blocked. The entries of open rooms can arrive before that. */
  whenCurrent(run: () => unknown): void {
    if (this.#held) this.#held.push(run);
    else run();
  }

  /** The server sends `blocks` before a connection's first counts, unless nobody is blocked. */
  heard(frame: ServerFrame): void {
    if (frame.type === "blocks") this.set(frame.users);
    else if (!this.#isTold && ["heads", "totals", "view"].includes(frame.type)) this.set([]);
    else return;
    this.#isTold = true;
    this.#release();
  }

  /** Forgets the user's blocks, and what waits. */
  clear(): void {
    this.#held = null;
    this.set([]);
  }

  #release(): void {
    const held = this.#held ?? [];
    this.#held = null;
    for (const run of held) run();
  }
}
