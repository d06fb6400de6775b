/** The order of an inbox that stays open: reading moves nothing, what arrives comes first, and older pages come last. */
import type { Millis } from "@rookery/sdk";
import type { Item } from "./items.js";

/** Undefined for invitations and drafts. */
const timeOf = ({ kind, entry, room, reminder }: Item): Millis | undefined => (kind === "room" ? room.last : (reminder ?? entry))?.at;

/** See the top of this file. */
export class InboxOrder {
  #shown: readonly Item[] = [];
  /** The items that the user is making new again. */
  readonly #held = new Set<string>();

  /** `current`: the key of the open item, which keeps its place. Any other item that becomes unread again moves to the top. */
  of(items: readonly Item[], current?: string): readonly Item[] {
    const byKey = new Map(items.map((item) => [item.key, item]));
    const staying = new Set(
      this.#shown.flatMap(({ key, isNew }) => {
        const item = byKey.get(key);
        return item && (isNew || !item.isNew || key === current || this.#held.delete(key)) ? item : [];
      }),
    );
    const newest = Math.max(0, ...[...staying].map((item) => timeOf(item) ?? 0));
    const isFirst = (item: Item): boolean => item.isNew || (timeOf(item) ?? Infinity) > newest;
    const others = items.filter((item) => !staying.has(item));
    return (this.#shown = [...others.filter(isFirst), ...staying, ...others.filter((item) => !isFirst(item))]);
  }

  /** An item keeps its place the next time that it becomes new. */
  hold(key: string): void {
    this.#held.add(key);
  }

  /** The next list gives the order. */
  reset(): void {
    this.#shown = [];
  }
}
