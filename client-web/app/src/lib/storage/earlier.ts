/** What versions up to commit a36f68c kept in the browser, without the name of an account. */
import type { Id, Seq } from "@rookery/sdk";
import { browser } from "./storage.js";

interface EarlierSettings {
  theme?: string;
  density?: string;
  language?: string;
  favourites?: Id[];
  /** Newest first. */
  saved?: { room: Id; seq: Seq }[];
  marks?: Record<Id, Seq>;
}

/** Removes it. Returns it as the unsent values of an account, and whose it is if that is known. */
export function takeEarlierData(): { owner: Id | null; values: Record<string, unknown> } {
  const drafts = browser.names("draft.");
  const notifications = browser.get("notifications") as { on?: boolean | null; user?: Id | null } | null;
  const preferences = earlierPreferences();
  const values = {
    ...Object.fromEntries(drafts.map((name) => [name, { text: browser.text(name) }])),
    ...(Object.keys(preferences).length && { preferences }),
    ...(notifications && { notifications }),
  };
  if (notifications) browser.set("notify", notifications.on ?? null);
  for (const name of [...drafts, "settings", "emoji", "tone", "away", "notifications"]) browser.set(name, null);
  return { owner: notifications?.user ?? null, values };
}

function earlierPreferences(): Record<string, unknown> {
  const { theme, density, language, favourites, saved, marks } = (browser.get("settings") ?? {}) as EarlierSettings;
  const list = <T>(value: T[] | undefined): T[] => (Array.isArray(value) ? value : []);
  const all = [
    // A default was no choice, and must not replace that of another device.
    ["theme", theme !== "system" && theme],
    ["density", density !== "comfortable" && density],
    ["language", language],
    ["emoji.recent", browser.get("emoji")],
    ["emoji.tone", browser.get("tone")],
    ...list(favourites).map((room, at) => [`favourite.${room}`, at + 1]),
    ...list(saved).map(({ room, seq }, at, { length }) => [`saved.${room}.${seq}`, length - at]),
    ...Object.entries(marks ?? {}).map(([room, seq]) => [`unread.${room}`, seq]),
  ];
  return Object.fromEntries(all.filter(([, value]) => value));
}
