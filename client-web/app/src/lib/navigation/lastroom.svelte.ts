/** Opens the page in the room in which the user was last. */
import { chat } from "../chat.svelte.js";
import { isNarrow } from "../page/platform.js";
import { account, INTERRUPTED_AT } from "../storage/account.js";
import { keepLastRoom, lastRoom } from "./places.js";
import { roomHref, router, threadHref } from "./route.svelte.js";

/** Goes there unless the URL names a page, and then keeps track of it for as long as the calling component exists. */
export function resumeLastRoom(): void {
  const last = lastRoom();
  // The copy of the last visit may lack a room that was just joined.
  const exists = last && (!chat.started || chat.hasMoreRooms || chat.room(last.room)?.role);
  const interrupted = account.get(INTERRUPTED_AT);
  account.set(INTERRUPTED_AT, null);
  // The set-up opens only from the list of rooms.
  const mayResume = router.current.page === "rooms" && !chat.permissions.needs_setup;
  if (mayResume && typeof interrupted === "string") router.replace(interrupted);
  else if (mayResume && exists && !location.hash) router.replace(last.thread ? threadHref(last.room, last.thread) : roomHref(last.room));
  // A link or a notification opens a window without a history.
  if (isNarrow() && (mayResume || history.length === 1)) addWayBack();

  const route = $derived(router.current);
  const isMember = $derived(route.page === "room" && !!chat.room(route.room)?.role);
  const keep = () => void (route.page === "room" && isMember && keepLastRoom({ room: route.room, thread: route.thread }));
  $effect(() => {
    keep();
    // Of several tabs, the one that was used last counts.
    addEventListener("focus", keep);
    return () => removeEventListener("focus", keep);
  });
  /** A list with only some rooms proves nothing about a room that it never had. */
  let listed: string | undefined;
  $effect(() =>
    chat.rookery.on("rooms", (rooms) => {
      const kept = lastRoom();
      if (!chat.started || !kept) return;
      if (rooms.some(({ id, role }) => id === kept.room && role)) listed = kept.room;
      else if (!chat.rookery.hasMoreRooms || listed === kept.room) keepLastRoom(null);
    }),
  );
}

/** Puts the room list, and the room of a thread, into the history before the current page. Back would otherwise leave the application. */
function addWayBack(): void {
  const [route, { hash }] = [router.current, location];
  if (route.page !== "room" && route.page !== "view") return;
  history.replaceState(null, "", "#/");
  if (route.page === "room" && route.thread) history.pushState(null, "", roomHref(route.room));
  history.pushState(null, "", hash);
}
