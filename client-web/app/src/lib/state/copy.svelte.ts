/** Writes and restores the copy with which the next visit begins. See `storage/cache.ts`. */
import type { Id, OwnProfile } from "@rookery/sdk";
import { feedItemsOf, merged } from "../inbox/feeditem.js";
import { listedInbox } from "../inbox/listed.svelte.js";
import { settings } from "../settings/settings.svelte.js";
import { writeCopy, type Copy } from "../storage/cache.js";
import { listsToStore, MOST_KEPT, viewToStore, type Lists } from "../storage/lists.js";
import { RoomLog } from "../timeline/log.svelte.js";
import { rookery } from "./client.js";
import { kept } from "./kept.svelte.js";
import { logs } from "./logs.svelte.js";
import { messages } from "./messages.js";
import { profiles } from "./people.svelte.js";
import { showWaitingReads } from "./reads.js";
import { roomList } from "./rooms.svelte.js";
import { session } from "./session.svelte.js";
import { unread } from "./unread.svelte.js";

/** The copy for the next visit is written at most this often. */
const COPY_EVERY_MS = 3_000;
/** What the copy has: some screens of the rooms that were open last. */
const COPIED = { rooms: 200, logs: 12, entries: 60 };

let timer: ReturnType<typeof setTimeout> | undefined;

/** Writes the copy after each change of what it has. */
export function keepCopy(): void {
  rookery.on("rooms", copyLater);
  rookery.view.on("changed", copyLater);
  rookery.on("timeline", copyLater);
  $effect.root(() => {
    $effect(() => {
      void [kept.inbox, kept.scheduled, unread.threads.followed, settings.saved, messages.version];
      copyLater();
    });
  });
}

/** Writes the copy soon, unless the user has been signed out by then. */
function copyLater(): void {
  timer ??= setTimeout(() => {
    timer = undefined;
    if (session.started && session.me) void writeCopy(copyFor(session.me));
  }, COPY_EVERY_MS);
}

export function restore(copy: Copy): void {
  if (copy.view) rookery.view.state = copy.view;
  roomList.rooms = copy.rooms;
  showWaitingReads();
  for (const profile of copy.profiles) profiles.set(profile.id, profile);
  for (const [room, past] of copy.logs) logs.set(room, new RoomLog(rookery, room, past));
  if (!copy.lists) return;
  const { inbox, threads, scheduled, quoted } = copy.lists;
  [kept.inbox, kept.threads, kept.scheduled] = [inbox, threads, scheduled];
  for (const { room, seq, entry } of quoted) messages.restore(room, seq, entry);
}

function listsNow(): Lists {
  const reminded = kept.scheduled?.flatMap(({ type, room, target }) => (type === "reminder" && target ? { room, seq: target } : [])) ?? [];
  const quoted = [...reminded, ...settings.saved]
    .filter(({ room }) => roomList.room(room)?.role)
    .slice(0, MOST_KEPT)
    .flatMap(({ room, seq }) => {
      const entry = messages.known(room, seq);
      // It is requested once, and is in the next copy.
      if (entry === undefined) messages.get(room, seq);
      return entry === undefined ? [] : { room, seq, entry };
    });
  // The view also receives items while the inbox is closed.
  const inbox = merged(kept.inbox, feedItemsOf(listedInbox.items ?? []));
  return listsToStore(
    { inbox, threads: unread.threads.toKeep, scheduled: kept.scheduled, quoted },
    { room: (id) => roomList.room(id), present: (room, entry) => messages.lastKnown(room, entry) },
  );
}

function copyFor(me: OwnProfile): Copy {
  const lists = listsNow();
  const { inbox, threads, scheduled, quoted } = lists;
  const named = new Set([inbox, threads ?? [], scheduled ?? [], quoted].flatMap((list) => list.map(({ room }) => room)));
  const listed = [...inbox.map(({ entry }) => entry), ...(threads ?? []).map(({ last }) => last), ...quoted.map(({ entry }) => entry)];
  const rooms = roomList.rooms.filter(({ id }, at) => at < COPIED.rooms || named.has(id));
  const pasts = [...logs].slice(-COPIED.logs).flatMap(([room, log]) => {
    const past = log.newest(COPIED.entries);
    return past && roomList.room(room) ? [[room, past] as [Id, typeof past]] : [];
  });
  const users = new Set([
    ...rooms.flatMap((room) => [room.peer?.id, room.last?.from]),
    ...[...listed, ...pasts.flatMap(([, past]) => past.entries)].map((entry) => entry?.from),
  ]);
  const view = viewToStore(rookery.view.state, (id) => roomList.room(id));
  return { me, rooms, logs: pasts, lists, view, profiles: [...users].flatMap((user) => (user && profiles.get(user)) || []) };
}
