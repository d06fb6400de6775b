/**
 * The status that the user has chosen, and "do not disturb" with an end. On the server, a status belongs to one connection, and the most active
 * one counts. So the choice is a preference, which each page applies. The server pauses the notifications: each page sets the status when it
 * connects during the pause, and takes it back when the pause is over.
 */
import type { Millis, PresenceStatus } from "@rookery/sdk";
import { untrack } from "svelte";
import { when } from "../../later/wording.js";
import { settingsTexts as words } from "../../texts/settings.js";
import { chat } from "../chat.svelte.js";
import { notifications } from "../notifications/notifications.svelte.js";
import { preferences } from "../settings/preferences.svelte.js";
import { presence } from "./presence.js";

/** A preference with the end of the status. */
const STATUS_END = "dnd-until";
/** Its value for a status that stays until the user chooses another. */
const NEVER = 0;
/** A preference with `away` or `invisible`. It stays during "do not disturb", and applies again afterwards. */
const CHOSEN = "chosen-status";
/** Wait after a failure, and if this device's clock is ahead of the server's. */
const AGAIN_MS = 30_000;
/** A longer timer would overflow. */
const LONGEST_WAIT_MS = 2 ** 31 - 1;

/** The user's status apart from "do not disturb". */
export function usualStatus(): "online" | "away" | "invisible" {
  const chosen = preferences.values[CHOSEN];
  return chosen === "away" || chosen === "invisible" ? chosen : "online";
}

export async function pauseUntil(until: Millis): Promise<void> {
  await notifications.changeSilence({ paused_until: until });
  // Another kind of client may have made the user invisible.
  preferences.change({ [STATUS_END]: until, ...(chat.status === "invisible" && { [CHOSEN]: "invisible" }) });
  presence.choose("dnd");
  chat.tell(words.pausedUntil(when(until)));
}

/** Sets a status without an end, and ends the pause. */
export async function chooseStatus(status: PresenceStatus): Promise<void> {
  if (preferences.values[STATUS_END] || notifications.pausedUntil) await notifications.changeSilence({ paused_until: 0 });
  preferences.change(status === "dnd" ? { [STATUS_END]: NEVER } : { [STATUS_END]: null, [CHOSEN]: status === "online" ? null : status });
  presence.choose(status);
}

/**
 * Makes the status agree with the server's pause, and returns the time until the next look. It asks the server, because another device may have
 * changed both while this one slept. `isCurrent`: whether the result is still wanted.
 */
export async function settleStatus(isCurrent: () => boolean): Promise<number | null> {
  const { rest } = chat.rookery;
  const { paused_until } = await rest.notifications();
  const end = paused_until ? undefined : (await rest.preferences()).values[STATUS_END];
  if (!isCurrent()) return null;
  if (paused_until) {
    if (chat.status === "online" || chat.status === "away") presence.choose("dnd");
    return paused_until > Date.now() ? paused_until - Date.now() + 1_000 : AGAIN_MS;
  }
  // This page's own choice may not have reached the server yet.
  if (end === NEVER || preferences.values[STATUS_END] === NEVER) return null;
  // A pause that has ended early was ended by a user who is choosing a status.
  if (typeof end === "number" && end > Date.now()) return end - Date.now();
  if (chat.status === "dnd") presence.choose(usualStatus());
  if (end) preferences.change({ [STATUS_END]: null });
  return null;
}

/** Applies the choices of all devices, for as long as the calling component exists. */
export function followChosenStatus(): void {
  /** Null during a pause. */
  const chosen = $derived.by(() => {
    const end = preferences.values[STATUS_END];
    return end === NEVER ? "dnd" : Number(end) > Date.now() ? null : usualStatus();
  });
  // Without a choice, a new page keeps the status that it has inherited from the other connections.
  let applied: PresenceStatus | null = "online";
  $effect(() => {
    const status = chosen;
    if (status && status !== applied) untrack(() => presence.choose(status));
    applied = status;
  });
}

/** For as long as the calling component exists. */
export function followPause(): void {
  const end = $derived(preferences.values[STATUS_END]);
  const isConnected = $derived(chat.link.state === "ready");
  /** Outlasts the preference: a page that has slept through the end connects with the status of the pause. */
  let isUnsettled = false;
  $effect(() => {
    if (end) isUnsettled = true;
    if (!isConnected || !isUnsettled) return;
    let isCurrent = true;
    let timer: ReturnType<typeof setTimeout> | undefined;
    async function settle(): Promise<void> {
      const wait = await settleStatus(() => isCurrent).catch(() => AGAIN_MS);
      if (!isCurrent) return;
      if (wait === null) isUnsettled = false;
      else timer = setTimeout(() => void settle(), Math.min(wait, LONGEST_WAIT_MS));
    }
    untrack(() => void settle());
    return () => {
      isCurrent = false;
      clearTimeout(timer);
    };
  });
}
