/** Storage in browsers: one IndexedDB database for each server, shared by all tabs. */
import type { Id } from "../protocol/wire.js";
import { openDatabase, resultOf, transact } from "./database.js";
import type { Change, Store, StoredSend, StoredSendQueue } from "./store.js";

const TABLES = ["writers", "lanes", "sends"] as const;
type Table = (typeof TABLES)[number];

function create(database: IDBDatabase): void {
  database.createObjectStore("writers", { keyPath: "id" }).createIndex("user", "user");
  const lanes = database.createObjectStore("lanes", { keyPath: ["writer", "room"] });
  lanes.createIndex("user", "user");
  lanes.createIndex("writer", "writer");
  database.createObjectStore("sends", { keyPath: "local" }).createIndex("user", "user");
}

/** See {@link Store}. Counters are on disk before a promise resolves: with an older counter, a number would be used twice. */
export class IndexedDbStore implements Store {
  #database: Promise<IDBDatabase> | null = null;

  constructor(private readonly name: string) {}

  async #open(): Promise<IDBDatabase> {
    const database = await openDatabase(this.name, create);
    // Lets a tab with a newer version upgrade the database; this one opens it again when needed.
    database.onversionchange = () => database.close();
    return database;
  }

  /** Tries again with a new connection: Safari ends those of background tabs, without an event. */
  #use<T>(work: (database: IDBDatabase) => Promise<T>): Promise<T> {
    const used = (this.#database ??= this.#open());
    return used.then(work).catch(() => {
      if (this.#database === used) this.#database = this.#open();
      used.then(
        (database) => database.close(),
        () => {},
      );
      return this.#database!.then(work);
    });
  }

  #all<T>(table: Table, index: string, key: string): Promise<T[]> {
    return this.#use((database) => resultOf(database.transaction(table).objectStore(table).index(index).getAll(key) as IDBRequest<T[]>));
  }

  /** Runs `work` for each table, in one transaction. */
  #write(work: (store: IDBObjectStore, table: Table) => void, options?: IDBTransactionOptions): Promise<void> {
    return this.#use((database) => transact(database, TABLES, "readwrite", work, options));
  }

  async writers(user: Id): Promise<Id[]> {
    return (await this.#all<{ id: Id }>("writers", "user", user)).map((writer) => writer.id);
  }

  lanes(writer: Id): Promise<StoredSendQueue[]> {
    return this.#all("lanes", "writer", writer);
  }

  sends(user: Id): Promise<StoredSend[]> {
    return this.#all("sends", "user", user);
  }

  commit(change: Change): Promise<void> {
    return this.#write(
      (store, table) => {
        for (const row of change[table] ?? []) store.put(row);
        if (table !== "sends") return;
        for (const local of change.forget ?? []) store.delete(local);
        // This is the last table. An automatic commit would wait for the main thread. Older browsers lack the method.
        store.transaction.commit?.();
      },
      { durability: "strict" },
    );
  }

  clear(user: Id): Promise<void> {
    return this.#write((store) => {
      const keys = store.index("user").getAllKeys(user);
      keys.onsuccess = () => keys.result.forEach((key) => store.delete(key));
    });
  }
}
