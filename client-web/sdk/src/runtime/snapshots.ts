/** Getters return the same object until it changes: frameworks compare by identity, and React draws without end otherwise. */

/** Returns a function that answers with the former value of a key as long as the new one is equal. */
export function snapshots<T>(): (key: string, value: T) => T {
  const all = new Map<string, T>();
  return (key, value) => {
    if (!isEqual(all.get(key), value)) all.set(key, value);
    return all.get(key)!;
  };
}

/** Whether two values have the same content. */
export function isEqual(a: unknown, b: unknown): boolean {
  if (a === b) return true;
  if (typeof a !== "object" || typeof b !== "object" || !a || !b) return false;
  const [keys, others] = [Object.keys(a), Object.keys(b)];
  return (
    keys.length === others.length && keys.every((key) => isEqual((a as Record<string, unknown>)[key], (b as Record<string, unknown>)[key]))
  );
}
