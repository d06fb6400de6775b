/** Lists in which people choose stand still. */

/** Keeps things in the order in which it has first seen them. New ones come last. */
export class FixedOrder<T> {
  readonly #places = new Map<string, number>();

  constructor(private readonly keyOf: (item: T) => string) {}

  of(items: readonly T[]): T[] {
    for (const key of items.map(this.keyOf)) if (!this.#places.has(key)) this.#places.set(key, this.#places.size);
    const place = (item: T) => this.#places.get(this.keyOf(item))!;
    return [...items].sort((a, b) => place(a) - place(b));
  }

  /** The next list gives the order. */
  reset(): void {
    this.#places.clear();
  }
}
