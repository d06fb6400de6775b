/** Files that were chosen for messages and not sent. As the texts of drafts, they survive a reload, and are gone after signing out. */
import type { Id, Millis } from "@rookery/sdk";
import { ownCopy, within } from "../lib/storage/database.js";
import { ownName } from "../lib/page/place.js";

const DATABASE = ownName("rookery.drafts");
/** Bytes of all of them. For more, the oldest are here only until the page is closed. */
const MOST = 500_000_000;

export interface DraftFile {
  id: string;
  user: Id;
  /** The writing field. */
  place: string;
  at: Millis;
  file: File;
}

/** What was asked is done in this order, so that a file that was sent does not come back. */
let last: Promise<unknown> = Promise.resolve();

function next<T>(work: () => Promise<T>): Promise<T | null> {
  const result = last.then(work).catch(() => null);
  last = result;
  return result;
}

const all = async (): Promise<DraftFile[]> =>
  (await within<DraftFile[]>(DATABASE, "readonly", (table) => table.getAll())).sort((one, other) => one.at - other.at);
const remove = (id: string): Promise<unknown> => within(DATABASE, "readwrite", (table) => table.delete(id));

export const keepDraftFile = (file: DraftFile): Promise<unknown> =>
  next(async () => {
    await within(DATABASE, "readwrite", (table) => table.put(file, file.id));
    let bytes = 0;
    for (const { id, file } of (await all()).reverse()) if ((bytes += file.size) > MOST) await remove(id);
  });

/** The wanted files of a user, in the order in which they were chosen. Those of others are deleted. */
export const readDraftFiles = async (user: Id, isWanted: (file: DraftFile) => boolean): Promise<DraftFile[]> =>
  (await next(async () => {
    const files = await all();
    for (const file of files) if (file.user !== user) await remove(file.id);
    return Promise.all(
      files.filter((one) => one.user === user && isWanted(one)).map(async (one) => ({ ...one, file: await ownCopy(one.file, one.file) })),
    );
  })) ?? [];

export const deleteDraftFile = (id: string): Promise<unknown> => next(() => remove(id));
export const deleteDraftFiles = (): Promise<unknown> => next(() => within(DATABASE, "readwrite", (table) => table.clear()));
