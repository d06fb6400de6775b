/** Where a device keeps its keys. */
import type { Id } from "../protocol/wire.js";

/**
 * The record with hashes of whom the user saw removed from rooms. It outlasts a session that the server revokes: restoring a backup
 * would otherwise bring these people back.
 */
export const REMOVALS = "removals";

/** The record with the keys of a device and its user. */
export const ACCOUNT = "account";

/** Records by name. `undefined` stands for one that is known to be absent. */
export type CachedRecords = ReadonlyMap<string, Uint8Array | undefined>;

/**
 * Storage for secret keys, which an application can replace. A device is one sign-in, or one token of a bot. The record `removals` is
 * stored under the id of the user instead.
 */
export interface KeyStorage {
  /** Names consist of `a-z`, `0-9` and `-`. */
  load(device: Id, name: string): Promise<Uint8Array | undefined>;
  /** Replaces a record, completely or not at all. It is durable when the promise resolves. */
  store(device: Id, name: string, value: Uint8Array): Promise<void>;
  /** Runs `work` while no other tab or process does so for this device. */
  exclusively<T>(device: Id, work: () => Promise<T>): Promise<T>;
  /** Records that are in memory, unless another tab or process has changed any since. With them, sending needs no lock and no read. */
  cached?(device: Id): CachedRecords | undefined;
  /** The devices that have records, the newest first. With this method, keys outlast a session that expires: the next sign-in resumes it. */
  devices?(): Promise<Id[]>;
  /** Deletes the records of a device. Without one, the client has found that nobody is signed in, and the storage has no `devices`. */
  clear(device?: Id): Promise<void>;
}

/** A {@link KeyStorage} has failed to read or write, for example because the disk or the browser's quota is full. */
export class StorageFailure extends Error {
  override name = "StorageFailure";

  constructor(cause: unknown) {
    super(`the storage for keys has failed: ${String(cause)}`, { cause });
  }
}

/** For browsers that block site data, where a sign-in ends with its page, too. */
export class MemoryKeys implements KeyStorage {
  #records = new Map<string, Uint8Array>();

  async load(device: Id, name: string): Promise<Uint8Array | undefined> {
    return this.#records.get(`${device} ${name}`);
  }

  async store(device: Id, name: string, value: Uint8Array): Promise<void> {
    this.#records.set(`${device} ${name}`, value);
  }

  exclusively<T>(_: Id, work: () => Promise<T>): Promise<T> {
    return work();
  }

  async devices(): Promise<Id[]> {
    return [...this.#records.keys()]
      .filter((key) => key.endsWith(` ${ACCOUNT}`))
      .map((key) => key.split(" ")[0]!)
      .reverse();
  }

  async clear(device?: Id): Promise<void> {
    for (const key of this.#records.keys()) if (key.startsWith(`${device} `)) this.#records.delete(key);
  }
}
