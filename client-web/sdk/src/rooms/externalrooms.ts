/** Opens rooms by the ids that the product has given them, whenever they enter the list: also for the next user. */
import type { Client } from "../client.js";
import type { ListedRoom } from "./roomlist.js";
import type { Id } from "../protocol/wire.js";

/** See the top of this file. */
export class ExternalRooms {
  /** By the product's id: the room, while it is in the list. */
  #wanted = new Map<string, Id | undefined>();

  constructor(
    private readonly client: Client,
    private readonly openRoom: (room: Id) => void,
  ) {
    client.on("rooms", () => this.#openListed());
  }

  find(id: string): ListedRoom | undefined {
    return this.client.rooms.find((room) => room.external_id === id);
  }

  /** `started`: settles when the list is loaded. */
  async open(id: string, started: Promise<void> | null): Promise<ListedRoom> {
    this.#wanted.set(id, undefined);
    this.#openListed();
    await started;
    const listed = this.find(id);
    if (listed) return listed;
    const room = await this.client.rest.externalRoom(id);
    this.client.learnRoom(room);
    return this.client.room(room.id)!;
  }

  /** Stops opening a room. Returns its id if it is open. */
  close(id: string): Id | undefined {
    const room = this.#wanted.get(id);
    this.#wanted.delete(id);
    return room;
  }

  #openListed(): void {
    for (const [id, before] of this.#wanted) {
      const room = this.find(id)?.id;
      this.#wanted.set(id, room);
      if (room && room !== before) this.openRoom(room);
    }
  }
}
