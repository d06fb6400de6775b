/** The files of messages that are being sent, in browsers: a database of its own, which versions without files leave alone. */
import type { Id, Millis } from "../protocol/wire.js";
import { openDatabase, transact } from "./database.js";

/** A file in storage. */
export interface StoredFile {
  id: string;
  user: Id;
  /** When it was chosen: time of day, by the local clock. */
  at: Millis;
  blob: Blob;
}

/** Storage for files, which an application can replace. */
export interface FileStore {
  put(files: readonly StoredFile[]): Promise<void>;
  get(id: string): Promise<Blob | null>;
  remove(ids: readonly string[]): Promise<void>;
  /** Deletes the files of a user: all, or those from before a time that are not in `needed`. */
  clear(user: Id, before?: Millis, needed?: ReadonlySet<string>): Promise<void>;
}

const TABLE = "files";

/** See the top of this file. */
export class IndexedDbFiles implements FileStore {
  constructor(private readonly name: string) {}

  put(files: readonly StoredFile[]): Promise<void> {
    return this.#within("readwrite", (table) => files.forEach((file) => table.put(file)));
  }

  async get(id: string): Promise<Blob | null> {
    let found: IDBRequest<StoredFile | undefined> | undefined;
    await this.#within("readonly", (table) => void (found = table.get(id)));
    return found?.result?.blob ?? null;
  }

  remove(ids: readonly string[]): Promise<void> {
    return this.#within("readwrite", (table) => ids.forEach((id) => table.delete(id)));
  }

  clear(user: Id, before: Millis = Infinity, needed: ReadonlySet<string> = new Set()): Promise<void> {
    return this.#within("readwrite", (table) => {
      const search = table.openCursor();
      search.onsuccess = () => {
        const file = search.result?.value as StoredFile | undefined;
        if (file?.user === user && file.at < before && !needed.has(file.id)) search.result!.delete();
        search.result?.continue();
      };
    });
  }

  async #within(mode: IDBTransactionMode, work: (table: IDBObjectStore) => void): Promise<void> {
    const database = await openDatabase(this.name, (created) => created.createObjectStore(TABLE, { keyPath: "id" }));
    await transact(database, [TABLE], mode, work).finally(() => database.close());
  }
}
