/** The user's sections, order and filter of the room list. Each is a preference of its own, so that two devices don't overwrite each other's. */
import type { Id } from "@rookery/sdk";
import { preferences } from "../settings/preferences.svelte.js";
import type { Layout, OwnSection } from "./sections.js";
import { settings } from "../settings/settings.svelte.js";

/** The values whose names begin with `kind`, each with the rest of its name. */
const valuesOf = (kind: string): [name: string, value: unknown][] =>
  Object.entries(preferences.values).flatMap(([name, value]) =>
    name.startsWith(`${kind}.`) ? [[name.slice(kind.length + 1), value]] : [],
  );

const placeOf = (section: string): number => Number(preferences.values[`section-place.${section}`]) || 0;

class ListLayout implements Layout {
  readonly isByActivity = $derived(preferences.values["list.by-activity"] === true);
  readonly isUnreadOnly = $derived(preferences.values["list.unread-only"] === true);
  readonly favourites = $derived(settings.favourites);
  readonly sections: readonly OwnSection[] = $derived(
    valuesOf("section")
      .map(([id, name]) => ({ id, name: String(name) }))
      .sort((a, b) => placeOf(a.id) - placeOf(b.id) || (a.id < b.id ? -1 : 1)),
  );
  readonly sectionOf: ReadonlyMap<Id, string> = $derived(new Map(valuesOf("section-of").map(([room, section]) => [room, String(section)])));

  toggleOrder(): void {
    preferences.change({ "list.by-activity": !this.isByActivity || null });
  }

  toggleFilter(): void {
    preferences.change({ "list.unread-only": !this.isUnreadOnly || null });
  }

  isFolded(section: string): boolean {
    return `folded.${section}` in preferences.values;
  }

  toggleFolded(section: string): void {
    preferences.change({ [`folded.${section}`]: !this.isFolded(section) || null });
  }

  /** Adds a section after the user's others, and returns its id. */
  create(name: string): string {
    const id = crypto.getRandomValues(new Uint32Array(1))[0]!.toString(16);
    preferences.change({
      [`section.${id}`]: name,
      [`section-place.${id}`]: Math.max(0, ...this.sections.map((one) => placeOf(one.id))) + 1,
    });
    return id;
  }

  rename(section: string, name: string): void {
    preferences.change({ [`section.${section}`]: name });
  }

  /** Swaps a section with the next (1) or previous (-1) one. */
  move(section: string, by: 1 | -1): void {
    const order = this.sections.map(({ id }) => id);
    const at = order.indexOf(section);
    order.splice(at + by, 0, ...order.splice(at, 1));
    preferences.change(Object.fromEntries(order.map((id, place) => [`section-place.${id}`, place + 1])));
  }

  /** Its rooms return to the built-in sections. */
  remove(section: string): void {
    const rooms = [...this.sectionOf].flatMap(([room, id]) => (id === section ? `section-of.${room}` : []));
    preferences.change(
      Object.fromEntries([`section.${section}`, `section-place.${section}`, `folded.${section}`, ...rooms].map((name) => [name, null])),
    );
  }

  /** Moves a room into a section of the user, or with null back to its built-in section. It is no favourite afterwards. */
  assign(room: Id, section: string | null): void {
    if (settings.isFavourite(room)) settings.toggleFavourite(room);
    preferences.change({ [`section-of.${room}`]: section });
  }
}

export const layout = new ListLayout();
