/**
 * The last rooms and messages, so that the application opens at once, and without a connection. Only a copy: the server's
 * answers replace it. Signing out deletes it.
 */
import type { Id, ListedRoom, OwnProfile, Profile, ViewState } from "@rookery/sdk";
import { within } from "./database.js";
import type { Excerpt } from "../timeline/past.js";
import { ownName } from "../page/place.js";
import type { Lists } from "./lists.js";
import { openCache } from "./storage.js";

const DATABASE = ownName("rookery.cache");
const KEY = "last";
/** The small pictures that were seen last: see `lib/files/thumbnails.ts`. */
export const THUMBNAILS = ownName("rookery.thumbnails");

export interface Copy {
  me: OwnProfile;
  rooms: ListedRoom[];
  profiles: Profile[];
  /** The newest messages of the rooms that were open last. */
  logs: [room: Id, past: Excerpt][];
  /** Copies of earlier versions have neither these lists nor the view. */
  lists?: Lists;
  view?: ViewState;
}

/** Null without a copy. A browser may refuse storage: then there is none. */
export const readCopy = (): Promise<Copy | null> =>
  within(DATABASE, "readonly", (table) => table.get(KEY) as IDBRequest<Copy | undefined>).then(
    (copy) => copy ?? null,
    () => null,
  );
export const writeCopy = (copy: Copy): Promise<unknown> => within(DATABASE, "readwrite", (table) => table.put(copy, KEY)).catch(() => null);
export const deleteCopy = (): Promise<unknown> =>
  Promise.allSettled([
    within(DATABASE, "readwrite", (table) => table.clear()),
    openCache(THUMBNAILS).then(() => caches.delete(THUMBNAILS)),
  ]);
