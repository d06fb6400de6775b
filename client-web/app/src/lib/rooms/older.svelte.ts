/** `chat.rooms` begins with the 100 most recent rooms. This adds the older ones that the page needs. */
import type { Id } from "@rookery/sdk";
import { untrack } from "svelte";
import { chat } from "../chat.svelte.js";
import { notifications } from "../notifications/notifications.svelte.js";
import { settings } from "../settings/settings.svelte.js";
import { layout } from "./layout.svelte.js";
import { countMissingUnread, RoomQuery } from "./roomquery.js";

/** Rooms are loaded for the badge until it has reached this number. From then on, it says that there may be more. */
const EXACT_BADGE = 100;
/** After the last key, before the server is asked for rooms. */
const PAUSE_MS = 200;

const { rookery } = chat;
const newQueries = () => ({
  unread: new RoomQuery(rookery, { unread: true }),
  forUser: [new RoomQuery(rookery, { mentioned: true }), new RoomQuery(rookery, { unread: true, direct: true })],
});
let queries = newQueries();
/** Requested on this connection. Those that the list still lacks are not the user's. */
const asked = new Set<Id>();
rookery.on("state", () => {
  queries = newQueries();
  asked.clear();
});

const canLoad = (): boolean => chat.hasMoreRooms && chat.link.state === "ready";

/** Whether rooms with unread messages are not loaded. */
export const lacksUnread = (): boolean => chat.hasMoreRooms && countMissingUnread(chat) > 0 && !queries.unread.isComplete;

/** Loads rooms with unread messages until `isEnough`, or all. */
export const loadUnread = (isEnough?: () => boolean): Promise<void> => queries.unread.load(isEnough);

/** Loads further rooms with mentions, and unread conversations. */
export async function loadForUser(isEnough: () => boolean): Promise<void> {
  // Every message in a backend's room concerns staff, and no filter selects these rooms.
  const forUser = rookery.rooms.some(({ external_id }) => external_id) ? [queries.unread] : queries.forUser;
  for (const query of forUser) await query.load(isEnough);
  chat.isBadgePartial = lacksUnread() && forUser.some(({ isComplete }) => !isComplete);
}

/** Loads a page of the rooms with this text in their names. Returns whether the list may still lack some. */
export async function loadNamed(text: string): Promise<boolean> {
  const q = text.trim().replace(/^[#@]/, "");
  return (
    rookery.hasMoreRooms &&
    (!q ||
      rookery.findRooms({ q }).then(
        ({ next }) => !!next,
        () => true,
      ))
  );
}

/** Calls `loadNamed` while the user types into the calling component. */
export function searchRooms(text: () => string): { isPartial: boolean } {
  const search = $state({ isPartial: false });
  $effect(() => {
    const wanted = text();
    search.isPartial = chat.hasMoreRooms;
    const pause = setTimeout(
      () => void loadNamed(wanted).then((isPartial) => wanted === text() && (search.isPartial = isPartial)),
      PAUSE_MS,
    );
    return () => clearTimeout(pause);
  });
  return search;
}

/** Loads the rooms that the calling component names. After a failure, the next change of the list tries again. */
export function needRooms(rooms: () => readonly Id[]): void {
  $effect(() => {
    const missing = canLoad() ? rooms().filter((room) => !chat.room(room) && !asked.has(room) && /^[0-9a-f]{32}$/.test(room)) : [];
    for (const room of missing) asked.add(room);
    untrack(() => rookery.includeRooms(missing)).catch(() => missing.forEach((room) => asked.delete(room)));
  });
}

/** Loads the rooms that the user has singled out, and those that the badge counts, for as long as the calling component exists. */
export function needImportantRooms(): void {
  needRooms(() => [
    ...settings.favourites,
    ...layout.sectionOf.keys(),
    ...settings.marks.keys(),
    ...notifications.roomsWithAll,
    ...[...(chat.threads.followed ?? []), ...(chat.overrides?.all.filter(({ unread }) => unread) ?? [])].map(({ room }) => room),
  ]);
  $effect(() => {
    if (!lacksUnread()) chat.isBadgePartial = false;
    else if (canLoad()) loadForUser(() => chat.badge >= EXACT_BADGE).catch(() => (chat.isBadgePartial = true));
  });
}
