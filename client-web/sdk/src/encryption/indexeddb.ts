/** The keys in browsers: an IndexedDB database that all tabs share, as they share their sign-in. */
import type { Id } from "../protocol/wire.js";
import { REMOVALS, type CachedRecords, type KeyStorage } from "./storage.js";

const VERSION = 1;
const TABLE = "records";
/** Longest wait for another tab. */
const LOCK_MS = 120_000;
/** Records that are kept in memory: those of a few rooms. The oldest are read again. */
const COPIED_RECORDS = 32;

/**
 * See the top of this file. `localStorage` has a device under the same name, which tells the next page to load this code; the server of
 * each device; and the newest revision, which can be read there without waiting.
 */
export class IndexedDbKeys implements KeyStorage {
  #database: Promise<IDBDatabase> | undefined;
  /** Saves several reads for each message. It is valid until another tab stores something, which changes the revision. */
  #copy: { device: Id; revision: string; records: Map<string, Uint8Array | undefined> } | undefined;

  /** `server`: tells this server's devices from those of others that pages of this origin use. */
  constructor(
    private readonly name: string,
    private readonly server: string,
  ) {}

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
    if (this.#servers[device] !== this.server || localStorage.getItem(this.name) !== device)
      this.#servers = { ...this.#servers, [device]: this.server };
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

  async devices(): Promise<Id[]> {
    return Object.entries(this.#servers)
      .filter(([, server]) => server === this.server)
      .map(([device]) => device)
      .reverse();
  }

  async clear(device?: Id): Promise<void> {
    if (!device) return;
    this.#copy = undefined;
    await this.#within("readwrite", (table) => table.delete(IDBKeyRange.bound([device], [device, []])));
    const { [device]: _, ...others } = this.#servers;
    const last = Object.keys(others).at(-1);
    this.#servers = others;
    if (last) localStorage.setItem(this.name, last);
    else for (const key of [this.#revisionKey, `${this.name}.servers`, this.name]) localStorage.removeItem(key);
  }

  /** By device, the oldest first. Releases before 0.2.0 stored only one device. */
  get #servers(): Record<Id, string> {
    const [device, known] = [
      localStorage.getItem(this.name),
      JSON.parse(localStorage.getItem(`${this.name}.servers`) ?? "{}") as Record<Id, string>,
    ];
    return device && !known[device] ? { ...known, [device]: this.server } : known;
  }

  set #servers(servers: Record<Id, string>) {
    localStorage.setItem(`${this.name}.servers`, JSON.stringify(servers));
  }

  get #revisionKey(): string {
    return `${this.name}.revision`;
  }

  /** Tries again with a new connection: browsers end those of background tabs. */
  #within<T>(mode: IDBTransactionMode, work: (table: IDBObjectStore) => IDBRequest<T>): Promise<T> {
    return this.#attempt(mode, work).catch(() => {
      void this.#database?.then(
        (database) => database.close(),
        () => {},
      );
      this.#database = undefined;
      return this.#attempt(mode, work);
    });
  }

  async #attempt<T>(mode: IDBTransactionMode, work: (table: IDBObjectStore) => IDBRequest<T>): Promise<T> {
    const transaction = (await (this.#database ??= this.#open())).transaction(TABLE, mode, { durability: "strict" });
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
