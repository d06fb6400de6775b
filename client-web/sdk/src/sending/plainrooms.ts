/** Finds out whether a room is still not encrypted before anything is sent there: that may have changed while the client was offline. */
import type { Client } from "../client.js";
import { lastSeq } from "../messages/timeline.js";
import type { Id } from "../protocol/wire.js";

/** See the top of this file. */
export class PlainRooms {
  /** The rooms that were looked up during this connection, which reports all later changes. Null without a connection. */
  #confirmed: Set<Id> | null = null;

  /** A client that can't encrypt leaves messages for rooms outside its list to the server. */
  constructor(
    private readonly client: Client,
    private readonly canEncrypt: boolean,
  ) {
    client.connection.on("state", ({ state }) => (this.#confirmed = state === "ready" ? new Set() : null));
  }

  /** Undefined if the server has to be asked. */
  isEncrypted(room: Id, isForFile = false): boolean | undefined {
    const [listed, timeline] = [this.client.room(room), this.client.timeline(room)];
    const isCurrent = listed ? timeline.live && lastSeq(timeline) >= timeline.head : !this.canEncrypt && !isForFile;
    return listed?.encrypted || (isCurrent || this.#confirmed?.has(room) ? false : undefined);
  }

  async lookUp(room: Id, isForFile = false): Promise<boolean> {
    const [known, confirmed] = [this.isEncrypted(room, isForFile), this.#confirmed];
    if (known !== undefined) return known;
    const told = await this.client.rest.room(room);
    if (told.role) this.client.learnRoom(told);
    if (!told.encrypted) confirmed?.add(room);
    return !!told.encrypted;
  }
}
