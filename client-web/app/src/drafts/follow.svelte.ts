/** Connects the synchronisation of drafts to the page. The elements keep their drafts in the tab instead. */
import { isMessage, Refusal, textOf, type Id, type StoredDraft } from "@rookery/sdk";
import { untrack } from "svelte";
import { on } from "svelte/events";
import { chat } from "../lib/chat.svelte.js";
import { drafts } from "./drafts.svelte.js";
import { isolated } from "../lib/markup/direction.js";
import { router } from "../lib/navigation/route.svelte.js";
import { needRooms } from "../lib/rooms/older.svelte.js";
import { onView } from "../lib/state/view.js";
import { draftTexts as words } from "../texts/drafts.js";
import { fieldAt } from "./place.js";
import { DraftSync, type Offer } from "./sync.js";

/** The most messages of one page. */
const SEARCHED = 100;
const { rookery } = chat;
const { view, connection } = rookery;

/** An ephemeral room promises that the server stores nothing of what is written there. */
async function mayStore(room: Id): Promise<boolean> {
  if (!rookery.room(room)) await rookery.includeRooms([room]);
  const { role, durability } = rookery.room(room) ?? {};
  try {
    return !!role && durability === "durable" && !(await rookery.isEncrypted(room));
  } catch (error) {
    if (error instanceof Refusal && [403, 404].includes(error.status)) return false;
    throw error;
  }
}

async function wasSent(room: Id, { text, after }: Offer): Promise<boolean> {
  const { items } = await rookery.rest.timeline(room, { after, limit: SEARCHED, replies: true, counts: true });
  return items.some((item) => item.from === rookery.me && isMessage(item) && textOf(item).startsWith(text.trim()));
}

function onmerge(place: string): void {
  const room = chat.room(fieldAt(place).room);
  if (room) chat.tell(words.merged(isolated(chat.title(room))));
}

/** Synchronises the drafts for as long as the calling component exists. */
export function followDrafts(): void {
  const sync = new DraftSync({
    requests: rookery.rest.drafts,
    viewed: () => ({ items: [...view.under<StoredDraft>("drafts/").values()], incarnation: view.get<number>("incarnation")! }),
    mayStore,
    wasSent,
    onmerge,
    head: (room) => rookery.room(room)?.head ?? 0,
    places: () => drafts.storedPlaces,
    get: (place) => drafts.stored(place),
    put: (place, change) => drafts.store(place, change),
  });
  $effect(() => {
    if (!chat.started) return;
    const stop = untrack(() =>
      onView("drafts/", (_, changed, isSnapshot) => {
        if (isSnapshot) sync.connected();
        else for (const key of changed) sync.announced(key.split("/")[0]!);
      }),
    );
    return () => (stop(), sync.disconnected());
  });
  $effect(() => {
    void router.current;
    untrack(() => sync.flush());
  });
  $effect(() => {
    const stops = [
      drafts.onwrite((place, isInOtherTab) => untrack(() => sync.changed(place, isInOtherTab))),
      connection.on("state", ({ state }) => state === "connecting" && untrack(() => sync.connecting())),
      connection.on("down", () => sync.disconnected()),
      connection.on("awake", () => sync.wake()),
      on(window, "blur", () => sync.flush()),
      on(document, "visibilitychange", () => document.hidden && sync.flush()),
    ];
    return () => stops.forEach((stop) => stop());
  });
  // A string, so that typing changes nothing that depends on it.
  const rooms = $derived(drafts.places.map((place) => fieldAt(place).room).join());
  needRooms(() => rooms.split(","));
}
