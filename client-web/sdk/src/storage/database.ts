/** IndexedDB with promises. */

const VERSION = 1;

export const resultOf = <T>(request: IDBRequest<T>): Promise<T> =>
  new Promise((resolve, reject) => {
    request.onsuccess = () => resolve(request.result);
    request.onerror = () => reject(request.error);
  });

/** Calls `create` if the database is new. */
export function openDatabase(name: string, create: (database: IDBDatabase) => void): Promise<IDBDatabase> {
  const request = indexedDB.open(name, VERSION);
  request.onupgradeneeded = () => create(request.result);
  return resultOf(request);
}

/** Runs `work` for each table in one transaction, and resolves when that is committed. */
export function transact<Table extends string>(
  database: IDBDatabase,
  tables: readonly Table[],
  mode: IDBTransactionMode,
  work: (store: IDBObjectStore, table: Table) => void,
  options?: IDBTransactionOptions,
): Promise<void> {
  return new Promise((resolve, reject) => {
    const transaction = database.transaction(tables, mode, options);
    transaction.oncomplete = () => resolve();
    transaction.onabort = () => reject(transaction.error);
    for (const table of tables) work(transaction.objectStore(table), table);
  });
}
