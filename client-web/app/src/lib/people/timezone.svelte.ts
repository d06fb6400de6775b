/** Tells the server the user's time zone, so that their profile shows their local time and their quiet days travel with them. */
import { Refusal } from "@rookery/sdk";
import { untrack } from "svelte";
import { chat } from "../chat.svelte.js";
import { notifications } from "../notifications/notifications.svelte.js";
import { preferences } from "../settings/preferences.svelte.js";
import { account } from "../storage/account.js";
import { clock } from "../time/clock.svelte.js";
import { deviceZone } from "../time/zone.js";

/** A preference that keeps the time zone out of the profile. */
const HIDDEN = "hide-local-time";
/** The zone that this browser has reported. It reports only changes, or devices in two zones would correct each other all the time. */
const REPORTED = "time-zone";

export const showsLocalTime = (): boolean => preferences.values[HIDDEN] !== true;

export function showLocalTime(isShown: boolean): void {
  if (isShown !== showsLocalTime()) preferences.change({ [HIDDEN]: !isShown || null });
}

export async function reportZone(): Promise<void> {
  const [time_zone, reported, { rest }] = [deviceZone(), account.get(REPORTED), chat.rookery];
  // Browsers that hide their zone say UTC.
  if (time_zone === reported || time_zone === "UTC" || chat.me?.external) return;
  // This browser's copy of the preferences may not have arrived yet.
  if ((await rest.preferences()).values[HIDDEN] !== true) await rest.changeMe({ time_zone });
  const quiet = reported ? (await rest.notifications()).quiet_days : null;
  if (quiet) await notifications.changeSilence({ quiet_days: { ...quiet, time_zone } });
  account.set(REPORTED, time_zone);
}

/** For as long as the calling component exists. */
export function followZone(): void {
  /** A zone that the server has refused is not reported again with each connection. */
  let tried: string | undefined;
  $effect(() => {
    if (chat.link.state !== "ready" || tried === clock.zone) return;
    tried = clock.zone;
    untrack(reportZone).catch((error: unknown) => {
      if (error instanceof Refusal && error.status === 0) tried = undefined;
    });
  });
}
