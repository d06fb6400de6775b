/** The texts of the first `most` items, followed by a text that counts the others. */
export function abridged<T>(items: readonly T[], most: number, textOf: (item: T) => string, andMore: (count: number) => string): string {
  const listed = items.slice(0, most).map((item) => textOf(item)).join(", ");
  return items.length > most ? `${listed} ${andMore(items.length - most)}` : listed;
}
