/** Local storage: writers, their counters, and messages that are not acknowledged. */
import type { Upload } from "../files/fileinfo.js";
import type { Body, Id, Kind, Seq } from "../protocol/wire.js";

/** A message in storage. */
export interface StoredSend {
  /** The client's own id for it. */
  local: string;
  user: Id;
  room: Id;
  /** Missing if it was definitely refused or given up: then it waits for the user, not for the server. */
  writer?: Id;
  n?: number;
  /** Until it has a number, because files are missing: the writer of the tab that has it. */
  owner?: Id;
  uploads?: readonly Upload[];
  kind: Kind;
  target?: Seq;
  body: Body;
  /** The last entry that the user had been shown when they wrote it. */
  seen?: Seq;
  /** An edit whose body lacks what its message keeps. That is read from the server before the edit is sent. */
  partial?: true;
  /** In an encrypted room: what may have been sent instead of the body. */
  sealed?: Body;
  createdAt: number;
  state: "queued" | "failed" | "unknown";
  /** The error code, if it failed. */
  code?: string;
  /** With the code `rejected`: why. */
  reason?: string;
}

/** The counter of one writer in one room. Storage calls these `lanes`. */
export interface StoredSendQueue {
  user: Id;
  room: Id;
  writer: Id;
  /** The number of the next message. */
  next: number;
  /** The highest acknowledged number. */
  acked: number;
  /** Never to be used again: nobody knows whether its last message was stored. */
  retired: boolean;
}

/** Changes that are stored together or not at all. */
export interface Change {
  writers?: { id: Id; user: Id }[];
  lanes?: StoredSendQueue[];
  sends?: StoredSend[];
  forget?: string[];
}

/** Storage, which an application can replace. */
export interface Store {
  writers(user: Id): Promise<Id[]>;
  lanes(writer: Id): Promise<StoredSendQueue[]>;
  sends(user: Id): Promise<StoredSend[]>;
  /** The change is durable when the promise resolves. */
  commit(change: Change): Promise<void>;
  /** Deletes all data of this user. */
  clear(user: Id): Promise<void>;
}

/** Storage in memory. */
export class MemoryStore implements Store {
  #writers = new Map<Id, Id>();
  #lanes = new Map<string, StoredSendQueue>();
  #sends = new Map<string, StoredSend>();

  async writers(user: Id): Promise<Id[]> {
    return [...this.#writers].filter(([, owner]) => owner === user).map(([writer]) => writer);
  }

  async lanes(writer: Id): Promise<StoredSendQueue[]> {
    return [...this.#lanes.values()].filter((lane) => lane.writer === writer).map((lane) => ({ ...lane }));
  }

  async sends(user: Id): Promise<StoredSend[]> {
    return [...this.#sends.values()].filter((send) => send.user === user).map((send) => ({ ...send }));
  }

  async commit(change: Change): Promise<void> {
    for (const writer of change.writers ?? []) this.#writers.set(writer.id, writer.user);
    for (const lane of change.lanes ?? []) this.#lanes.set(`${lane.writer} ${lane.room}`, { ...lane });
    for (const send of change.sends ?? []) this.#sends.set(send.local, { ...send });
    for (const local of change.forget ?? []) this.#sends.delete(local);
  }

  async clear(user: Id): Promise<void> {
    for (const [writer, owner] of this.#writers) if (owner === user) this.#writers.delete(writer);
    for (const [key, lane] of this.#lanes) if (lane.user === user) this.#lanes.delete(key);
    for (const [key, send] of this.#sends) if (send.user === user) this.#sends.delete(key);
  }
}

/** What the SDK uses where it has no storage: in Node, and in browsers without a usable IndexedDB. Messages in it count as `unsaved`. */
export class FallbackStore extends MemoryStore {}
