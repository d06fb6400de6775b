/** Small tables in the browser, each in a database of its own. A browser may refuse storage: then everything here fails. */
import { isEmbedded } from "../page/host.js";

const TABLE = "copies";
/** A later version with another shape does not read this one. */
const VERSION = 1;

const done = <T>(request: IDBRequest<T>): Promise<T> =>
  new Promise((resolve, reject) => {
    request.onsuccess = () => resolve(request.result);
    request.onerror = () => reject(request.error);
  });

/** Returns what `work` asks of the table. */
export async function within<T>(name: string, mode: IDBTransactionMode, work: (table: IDBObjectStore) => IDBRequest<T>): Promise<T> {
  if (isEmbedded) throw new Error("the element keeps no copies");
  const opening = indexedDB.open(name, VERSION);
  opening.onupgradeneeded = () => {
    for (const old of opening.result.objectStoreNames) opening.result.deleteObjectStore(old);
    opening.result.createObjectStore(TABLE);
  };
  const database = await done(opening);
  try {
    return await done(work(database.transaction(TABLE, mode).objectStore(TABLE)));
  } finally {
    database.close();
  }
}

/** A file that outlives its record. Firefox can't read a stored one once that is deleted. */
export async function ownCopy(stored: Blob, { name, type }: Pick<File, "name" | "type">): Promise<File> {
  return new File([await new Response(stored.stream()).blob().catch(() => stored)], name, { type });
}
