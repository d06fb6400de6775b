/** The filters of a search while they are typed. Functions without side effects. */
import { keyOf } from "../markup/roomtags.js";

export type FilterName = "from" | "in" | "before" | "after" | "on" | "has" | "mentions";

/** A filter whose value is being typed. */
export interface OpenFilter {
  name: FilterName;
  /** What there is of its value, without quotation marks. */
  value: string;
  /** Where its name begins in the query, and where its value ends. */
  start: number;
  end: number;
}

export const FILTER_NAMES = "from|in|before|after|on|has|mentions";
/** As the server reads them. */
export const QUOTES = '"“”„‟«»‹›＂「」『』〝〞';
const OPEN = new RegExp(`(?<=(?:^|\\s)-?)(${FILTER_NAMES})[:：]\\s*([${QUOTES}]?)([^${QUOTES}:：]*)$`, "iu");
const EMPTY = new RegExp(`(?<=^|\\s)-?(?:${FILTER_NAMES})[:：]\\s*(?:[${QUOTES}]?$|(?=-?(?:${FILTER_NAMES})[:：]))`, "giu");
const REST_OF_WORD = /^\S*/u;
const PART_OF_DAY = /^(\d{0,4}|\d{4}-\d{0,2}|\d{4}-\d{1,2}-0?)$/;

/** The values of filters that take only these. */
export const FIXED_VALUES: Partial<Record<FilterName, string[]>> = { has: ["file", "link"], mentions: ["me"] };

/** The filter that ends at the caret; null if there is none, or it is complete. Only names have spaces. */
export function openFilter(query: string, caret = query.length): OpenFilter | null {
  const found = OPEN.exec(query.slice(0, caret));
  if (!found) return null;
  const [name, quote, value] = [found[1]!.toLowerCase() as FilterName, found[2]!, found[3]!];
  const mayHaveSpaces = (name === "from" || name === "in") && !/^(@|me\s)|\s$/i.test(value);
  if (!quote && !mayHaveSpaces && /\s/.test(value)) return null;
  const rest = query.slice(caret);
  const closing = quote ? rest.search(new RegExp(`[${QUOTES}]`, "u")) + 1 : 0;
  return { name, value, start: found.index, end: caret + (closing || REST_OF_WORD.exec(rest)![0].length) };
}

/** What the server is asked: the query without filters that say nothing yet. Empty if nothing is left to look for. */
export function askable(query: string): string {
  const open = openFilter(query);
  const text = (open && isUnfinished(open) ? query.slice(0, open.start).replace(/-$/, "") : query).replace(EMPTY, "");
  return /[\p{L}\p{N}\p{Extended_Pictographic}\u20e3]|(?![\0-\x7f])\p{S}/u.test(text) ? text : "";
}

function isUnfinished({ name, value }: OpenFilter): boolean {
  if (name === "from" || name === "in") return /^[@#]?$/.test(value);
  return (
    FIXED_VALUES[name]?.some((whole) => whole !== value.toLowerCase() && whole.startsWith(value.toLowerCase())) ?? PART_OF_DAY.test(value)
  );
}

/** A day as filters take it, by the user's clock. */
export const dayOf = (date: Date): string =>
  [date.getFullYear(), date.getMonth() + 1, date.getDate()].map((part) => String(part).padStart(2, "0")).join("-");

/** The filter that the user has completed with a space at the end of a query. A name without quotation marks may still go on. */
export function finishedFilter(query: string): string | undefined {
  const found = /(?<=^|\s)((?:from|in):"[^"]+"|(?:from|mentions):me|has:(?:file|link)|(?:before|after|on):(\d{4}-\d\d-\d\d)) $/.exec(query);
  if (!found) return undefined;
  const [, filter, day] = found;
  const isInPhrase = [...query.slice(0, found.index)].filter((char) => QUOTES.includes(char)).length % 2 === 1;
  return isInPhrase || (day && dayOf(new Date(`${day}T12:00`)) !== day) ? undefined : filter;
}

const PHRASE = `[${QUOTES}][^${QUOTES}]*[${QUOTES}]?`;

/** Replaces the spelling of a room link, as in `in:#Old-Mill`, with the room's id. A room with exactly that name comes first. */
export const withLinkedRooms = (query: string, rooms: readonly { id: string; name?: string | null | undefined }[]): string =>
  query.replace(new RegExp(`${PHRASE}|(?<=(?:^|\\s)-?in[:：] ?)#([\\p{L}\\p{N}]\\S*)`, "giu"), (whole, tag?: string) => {
    if (!tag || rooms.some(({ name }) => name?.toLowerCase() === tag.toLowerCase())) return whole;
    return rooms.find(({ name }) => name && keyOf(name) === keyOf(tag))?.id ?? whole;
  });

/** The first name that looks like a filter and is none, such as `is:`. */
export const unknownFilter = (query: string): string | undefined =>
  new RegExp(`(?<=(?:^|\\s)-?)(?!(?:${FILTER_NAMES}):)[a-z]+:(?=[^\\s:/\\\\])`, "i").exec(
    query.replace(new RegExp(PHRASE, "gu"), '"'),
  )?.[0];
