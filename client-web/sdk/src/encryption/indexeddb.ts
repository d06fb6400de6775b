/** The keys in browsers: one IndexedDB database for each server, shared by all tabs, as their sign-in is. */
import type { Id } from "../wire.js";
import { REMOVALS, type CachedRecords, type KeyStorage } from "./storage.js";

const VERSION = 1;
const TABLE = "records";
/** Longest wait for another tab. */
const LOCK_MS = 120_000;
/** Records that are kept in memory: those of a few rooms. The oldest are read again. */
const COPIED_RECORDS = 32;

/**
 * See the top of this file. `localStorage` has the device under the same name, which tells the next page to load this code, and the newest
 * revision, which can be read there without waiting.
 */
export class IndexedDbKeys implements KeyStorage {
  #database: Promise<IDBDatabase> | undefined;
  /** Saves several reads for each message. It is valid until another tab stores something, which changes the revision. */
  #copy: { device: Id; revision: string; records: Map<string, Uint8Array | undefined> } | undefined;

  /** `hasCookie`: a page that finds nobody signed in knows that the last sign-in has ended. */
  constructor(private readonly name: string, private readonly hasCookie: boolean) {}

  async load(device: Id, name: string): Promise<Uint8Array | undefined> {
    const records = this.#copy?.device === device ? this.#copy.records : undefined;
    if (records?.has(name)) return records.get(name);
    const value = await this.#within<Uint8Array | undefined>("readonly", (table) => table.get([device, name]));
    if (records && records.size >= COPIED_RECORDS) records.delete(records.keys().next().value!);
    records?.set(name, value);
    return value;
  }

  async store(device: Id, name: string, value: Uint8Array): Promise<void> {
    if (name === REMOVALS) return void (await this.#within("readwrite", (table) => table.put(value, [device, name])));
    const before = localStorage.getItem(this.name);
    if (before && before !== device) await this.clear(before);
    localStorage.setItem(this.name, device);
    const revision = crypto.randomUUID();
    // First, so that no tab takes its copy for current after the write.
    localStorage.setItem(this.#revisionKey, revision);
    await this.#within("readwrite", (table) => {
      table.put(revision, [device]);
      return table.put(value, [device, name]);
    });
    if (this.#copy?.device !== device) return;
    this.#copy.revision = revision;
    if (this.#copy.records.has(name)) this.#copy.records.set(name, value);
  }

  async exclusively<T>(device: Id, work: () => Promise<T>): Promise<T> {
    return (await navigator.locks.request(`${this.name} ${device}`, { signal: AbortSignal.timeout(LOCK_MS) }, async () => {
      const revision = await this.#within<string | undefined>("readonly", (table) => table.get([device]));
      if (revision !== this.#copy?.revision) this.#copy = revision ? { device, revision, records: new Map() } : undefined;
      return work();
    })) as T;
  }

  cached(device: Id): CachedRecords | undefined {
    const copy = this.#copy;
    return copy?.device === device && copy.revision === localStorage.getItem(this.#revisionKey) ? copy.records : undefined;
  }

  async clear(device = (this.hasCookie && localStorage.getItem(this.name)) || undefined): Promise<void> {
    if (!device) return;
    this.#copy = undefined;
    await this.#within("readwrite", (table) => table.delete(IDBKeyRange.bound([device], [device, []])));
    if (localStorage.getItem(this.name) === device) for (const key of [this.#revisionKey, this.name]) localStorage.removeItem(key);
  }

  get #revisionKey(): string {
    return `${this.name}.revision`;
  }

  async #within<T>(mode: IDBTransactionMode, work: (table: IDBObjectStore) => IDBRequest<T>): Promise<T> {
    const begin = async () => (await (this.#database ??= this.#open())).transaction(TABLE, mode, { durability: "strict" });
    // Browsers close databases, such as those of a page in the background.
    const transaction = await begin().catch(() => {
      this.#database = undefined;
      return begin();
    });
    const request = work(transaction.objectStore(TABLE));
    // An automatic commit would wait for the main thread. Only for writes: Chromium completes a committed read before a large value arrives.
    if (mode === "readwrite") transaction.commit?.();
    return new Promise((resolve, reject) => {
      if (mode === "readonly") request.onsuccess = () => resolve(request.result);
      else transaction.oncomplete = () => resolve(request.result);
      transaction.onabort = () => reject(transaction.error);
    });
  }

  #open(): Promise<IDBDatabase> {
    return new Promise((resolve, reject) => {
      const opening = indexedDB.open(this.name, VERSION);
      opening.onupgradeneeded = () => void opening.result.createObjectStore(TABLE);
      opening.onerror = () => reject(opening.error);
      opening.onsuccess = () => {
        opening.result.onversionchange = () => opening.result.close();
        resolve(opening.result);
      };
    });
  }
}
