/** The entry `@rookery/sdk/blocks`: blocks users, and lists their profiles. Every client hides blocked users, also without this entry. */
import type { BlockList } from "../blocklist.js";
import type { Client } from "../client.js";
import { hasStatus } from "../protocol/refusal.js";
import type { Id } from "../protocol/wire.js";
import type { Profile } from "../rest/resources.js";
import { Refreshes } from "../rooms/refreshes.js";
import { Emitter } from "../runtime/emitter.js";
import { isEqual } from "../runtime/snapshots.js";

const NONE: readonly Profile[] = [];

export interface BlocksEvents {
  blocks: readonly Profile[];
}

/** Adds the profiles to the client's list of blocked users. `blocksOf` creates it. */
class Blocks extends Emitter<BlocksEvents> {
  #users = NONE;
  /** The user for whom the server was asked before the start. */
  #preloadedFor: Id = "";
  readonly #list: BlockList;
  readonly #refreshes: Refreshes;

  constructor(private readonly client: Client) {
    super();
    const { connection, people } = client;
    this.#refreshes = new Refreshes(connection.platform, connection);
    this.#list = people.blocked;
    this.#list.preload = () => this.#preload();
    this.#list.on("changed", () => this.#follow());
    connection.on("ready", () => this.#follow());
    client.auth.on("signed_out", () => (this.#preloadedFor = ""));
    this.#follow();
  }

  /** The blocked users. The same array until the event `blocks`. */
  get users(): readonly Profile[] {
    return this.#users;
  }

  has(user: Id): boolean {
    return this.#list.has(user);
  }

  /** Blocks a user on all devices. Needs the server: if this rejects, call it again. */
  async block(user: Id): Promise<void> {
    await this.client.rest.block(user);
    await this.#replace();
  }

  /** Ends a block. The user's messages appear again, also those from the time of the block. */
  async unblock(user: Id): Promise<void> {
    await this.client.rest.unblock(user);
    await this.#replace();
  }

  /** Uses a stored copy of `users` until the server has responded, for a start without a network. */
  restore(users: readonly Profile[]): void {
    if (this.#preloadedFor === this.client.me) return;
    this.#show(users);
    this.#list.set(users.map(({ id }) => id));
  }

  /** Once the client is connected, the server's frames keep the list current. */
  async #preload(): Promise<void> {
    const { me, connection } = this.client;
    if (this.#preloadedFor === me || connection.state === "ready") return;
    await this.#replace();
    this.#preloadedFor = me;
  }

  /** Takes the list from the server, unless a frame has changed it meanwhile: that may be newer. */
  async #replace(): Promise<void> {
    const [{ me }, { ids }] = [this.client, this.#list];
    const users = await this.#request();
    if (me !== this.client.me) return;
    if (ids !== this.#list.ids) return this.#showListed(users);
    this.#show(users);
    this.#list.set(users.map(({ id }) => id));
  }

  /** Drops the profiles of ended blocks, and requests those of new ones. */
  #follow(): void {
    this.#showListed(NONE);
    if (this.#users.length < this.#list.ids.size) this.#refreshes.run("blocks", async () => this.#showListed(await this.#request()));
  }

  async #request(): Promise<readonly Profile[]> {
    const { items } = await this.client.rest.blocks().catch((error: unknown) => {
      // Such as for a bot, which can't block.
      if (hasStatus(error, 403)) return { items: NONE };
      throw error;
    });
    return items;
  }

  #showListed(loaded: readonly Profile[]): void {
    const profiles = new Map([...this.#users, ...loaded].map((user) => [user.id, user]));
    this.#show([...profiles.values()].filter(({ id }) => this.#list.has(id)));
  }

  #show(users: readonly Profile[]): void {
    if (isEqual(users, this.#users)) return;
    this.#users = users;
    this.emit("blocks", users);
  }
}
export type { Blocks };

const attached = new WeakMap<Client, Blocks>();

/**
 * Always returns the same object for a client. If it is called before `start`, the client loads the blocks before it shows anything,
 * instead of learning them a moment after it has connected.
 */
export function blocksOf(client: Client): Blocks {
  if (!attached.has(client)) attached.set(client, new Blocks(client));
  return attached.get(client)!;
}
