/** Turns a backend's own JSON into rows that staff can read. Functions without side effects. */

export interface Fact {
  label: string;
  value: string | boolean;
}

/** Deeper values are shown as JSON, so that labels stay short. */
const MAX_DEPTH = 3;

const isNested = (value: unknown): value is object => typeof value === "object" && value !== null;

/** `last_order` and `lastOrder` become "Last order". */
function labelOf(key: string): string {
  const words = key
    .replaceAll("_", " ")
    .replace(/(\p{Ll})(\p{Lu}\p{Ll})/gu, (_, end: string, start: string) => `${end} ${start.toLowerCase()}`)
    .trim();
  return words.charAt(0).toUpperCase() + words.slice(1);
}

/** One row for each value that is not empty. A list of plain values is one value. */
export function factsOf(value: unknown, path: readonly string[] = []): Fact[] {
  const label = path.join(" › ");
  if (value === undefined || value === null || value === "") return [];
  if (!isNested(value)) return [{ label, value: typeof value === "boolean" ? value : String(value) }];
  if (Array.isArray(value) && !value.some(isNested)) return factsOf(value.join(", "), path);
  if (path.length === MAX_DEPTH) return [{ label, value: JSON.stringify(value) }];
  return Object.entries(value).flatMap(([key, inner], at) =>
    factsOf(inner, [...path, Array.isArray(value) ? String(at + 1) : labelOf(key)]),
  );
}
