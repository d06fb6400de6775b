/**
 * The entry `@rookery/sdk/blocks`: blocks users, and makes a client leave out what they write. The server delivers their messages in
 * every room but a direct one, and counts them as unread.
 *
 * In reading order: this file (who is blocked) · `listing` (the list of rooms without them) · `recent` (what that list needs to know).
 */
import type { Client } from "../client.js";
import { hasStatus } from "../protocol/refusal.js";
import type { Id } from "../protocol/wire.js";
import type { Profile } from "../rest/resources.js";
import { Refreshes } from "../rooms/refreshes.js";
import { Emitter } from "../runtime/emitter.js";
import { isEqual } from "../runtime/snapshots.js";
import { FilteredListing } from "./listing.js";

const NONE: readonly Profile[] = [];

export interface BlocksEvents {
  blocks: readonly Profile[];
}

/** Keeps the user's blocks current. `blocksOf` creates it. */
class Blocks extends Emitter<BlocksEvents> {
  #users = NONE;
  #ids: ReadonlySet<Id> = new Set();
  /** The user whose blocks these are. */
  #owner: Id = "";
  /** Counts the loads that have begun, and the last one whose result is shown. A slow response must not replace a newer one. */
  #begun = 0;
  #shown = 0;
  readonly #listing: FilteredListing;
  readonly #refreshes: Refreshes;

  constructor(private readonly client: Client) {
    super();
    const { auth, connection, people } = client;
    this.#refreshes = new Refreshes(connection.platform, connection);
    this.#listing = new FilteredListing(
      client,
      () => this.#ids,
      () => this.#load(),
    );
    people.filter = this.#listing;
    client.on("preferences", () => this.#refresh());
    auth.on("session", ({ user }) => this.#owner && this.#owner !== user.id && this.#show("", NONE));
    auth.on("signed_out", () => this.#show("", NONE));
    // A client that has started may have loaded its rooms, and with them it would have loaded the blocks.
    if (connection.state === "ready") this.#refresh();
    connection.on("ready", () => this.#owner || this.#refresh());
  }

  /** The blocked users. The same array until the event `blocks`. */
  get users(): readonly Profile[] {
    return this.#owner === this.client.me ? this.#users : NONE;
  }

  has(user: Id): boolean {
    return this.#owner === this.client.me && this.#ids.has(user);
  }

  /** Blocks a user on all devices. Needs the server: if this rejects, call it again. */
  block(user: Id): Promise<void> {
    return this.#change(this.client.rest.block(user));
  }

  /** Ends a block. The user's messages appear again, also those from the time of the block. */
  unblock(user: Id): Promise<void> {
    return this.#change(this.client.rest.unblock(user));
  }

  /** Uses a stored copy of `users` until the server has responded, for a start without a network. */
  restore(users: readonly Profile[]): void {
    if (this.#owner !== this.client.me) this.#show(this.client.me, users);
  }

  async #change(request: Promise<void>): Promise<void> {
    await request;
    await this.#load();
  }

  #refresh(): void {
    this.#refreshes.run("blocks", () => this.#load());
  }

  async #load(): Promise<void> {
    const [turn, user] = [++this.#begun, this.client.me];
    const { items } = await this.client.rest.blocks().catch((error: unknown) => {
      // Such as for a bot, which can't block.
      if (hasStatus(error, 403)) return { items: NONE };
      throw error;
    });
    if (turn < this.#shown || user !== this.client.me) return;
    this.#shown = turn;
    this.#show(user, items);
  }

  #show(owner: Id, users: readonly Profile[]): void {
    if (owner !== this.#owner) this.#listing.clear();
    this.#owner = owner;
    if (isEqual(users, this.#users)) return;
    [this.#users, this.#ids] = [users, new Set(users.map(({ id }) => id))];
    this.#listing.usersChanged();
    this.emit("blocks", users);
  }
}
export type { Blocks };

const attached = new WeakMap<Client, Blocks>();

/**
 * Makes a client leave out what blocked users write, and always returns the same object for it. Call it before `start`, which then loads
 * the blocks before it shows anything.
 */
export function blocksOf(client: Client): Blocks {
  if (!attached.has(client)) attached.set(client, new Blocks(client));
  return attached.get(client)!;
}
