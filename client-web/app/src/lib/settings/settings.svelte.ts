/** What the user has chosen, on all devices: colours, density, text size, language, favourite rooms, saved messages, where to continue reading. */
import type { Id, Seq } from "@rookery/sdk";
import { isEmbedded } from "../page/host.js";
import { preferences } from "./preferences.svelte.js";

/** Set once a newcomer has been in a room. The welcome stays until it is dismissed, and later visits must not be redirected. */
export const ARRIVED = "welcome.arrived";

export const THEMES = ["system", "light", "dark"] as const;
export const DENSITIES = ["comfortable", "compact"] as const;
export const TEXT_SIZES = ["small", "normal", "large", "largest"] as const;

/** The numbers whose names begin with `kind`, the smallest first, each with the rest of its name. */
function numbers(kind: string): [name: string, value: number][] {
  const prefix = `${kind}.`;
  return Object.entries(preferences.values)
    .flatMap(([name, value]): [string, number][] =>
      name.startsWith(prefix) && typeof value === "number" ? [[name.slice(prefix.length), value]] : [],
    )
    .sort(([a, first], [b, second]) => first - second || (a < b ? -1 : 1));
}

/** Adds something at the end of a list, or removes it. */
function toggle(kind: string, name: string): void {
  const all = numbers(kind);
  preferences.change({ [`${kind}.${name}`]: all.some(([one]) => one === name) ? null : (all.at(-1)?.[1] ?? 0) + 1 });
}

class Settings {
  readonly theme = $derived(THEMES.find((one) => one === preferences.values["theme"]) ?? "system");
  readonly density = $derived(DENSITIES.find((one) => one === preferences.values["density"]) ?? "comfortable");
  readonly textSize = $derived(TEXT_SIZES.find((one) => one === preferences.values["text_size"]) ?? "normal");
  /** Of the texts; empty for the browser's. */
  readonly language = $derived(String(preferences.values["language"] ?? ""));
  /** From the registration until the user dismisses the welcome. */
  readonly isWelcomed = $derived(preferences.values["welcome"] === true);
  /** In the order of the list. */
  readonly favourites: readonly Id[] = $derived(numbers("favourite").map(([room]) => room));
  /** Messages for later, newest first. Only where they are: their text stays in their room. */
  readonly saved = $derived(
    numbers("saved")
      .reverse()
      .map(([name]) => {
        const [room = "", seq] = name.split(".");
        return { room, seq: Number(seq) };
      }),
  );
  /** Rooms that the user wants to continue reading behind this entry, though the server has them as read. */
  readonly marks: ReadonlyMap<Id, Seq> = $derived(new Map(numbers("unread")));

  change(change: Partial<Record<"theme" | "density" | "text_size" | "language", string>>): void {
    preferences.change(change);
  }

  showWelcome(isShown: boolean): void {
    preferences.change({ welcome: isShown || null, [ARRIVED]: null });
  }

  isFavourite(room: Id): boolean {
    return this.favourites.includes(room);
  }

  toggleFavourite(room: Id): void {
    toggle("favourite", room);
  }

  /** Puts a favourite in the place of another one. */
  moveFavourite(room: Id, to: Id): void {
    const rest = this.favourites.filter((one) => one !== room);
    const at = this.favourites.indexOf(to);
    if (at < 0 || room === to) return;
    const order = [...rest.slice(0, at), room, ...rest.slice(at)];
    preferences.change(Object.fromEntries(order.map((one, place) => [`favourite.${one}`, place + 1])));
  }

  isSaved(room: Id, seq: Seq): boolean {
    return `saved.${room}.${seq}` in preferences.values;
  }

  setSaved(room: Id, seq: Seq, isSaved: boolean): void {
    if (isSaved !== this.isSaved(room, seq)) toggle("saved", `${room}.${seq}`);
  }

  /** Sets where to continue reading a room, or removes that. */
  mark(room: Id, seq: Seq | undefined): void {
    if (this.marks.get(room) !== seq) preferences.change({ [`unread.${room}`]: seq ?? null });
  }
}

export const settings = new Settings();

if (!isEmbedded)
  $effect.root(() => {
    $effect(
      () =>
        void Object.assign(document.documentElement.dataset, {
          theme: settings.theme,
          density: settings.density,
          textSize: settings.textSize,
        }),
    );
  });
