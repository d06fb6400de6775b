/** The texts of the first `most` items, followed by a text that counts the others, and `unlisted` more. Empty without items. */
export function abridged<T>(
  items: readonly T[],
  most: number,
  textOf: (item: T) => string,
  andMore: (count: number) => string,
  unlisted = 0,
): string {
  const listed = items
    .slice(0, most)
    .map((item) => textOf(item))
    .join(", ");
  const others = Math.max(0, items.length - most) + unlisted;
  return listed && others ? `${listed} ${andMore(others)}` : listed;
}
