/** Parses the query language of docs/operate/search.md, by the rules of the server's `crates/search/src/query.rs`. */
import type { Millis } from "@rookery/sdk";
import { FILTER_NAMES, QUOTES, type FilterName } from "../../lib/search/filters.js";
import { wordsOf } from "./words.js";

/** Most words after the first that may belong to a name without quotation marks. */
const NAME_WORDS = 5;

/** Words that stand side by side. */
export interface Term {
  words: string[];
  /** Whether the last word may be the beginning of a longer one. */
  isPrefix: boolean;
}

/** What follows `from:` or `in:`. */
export interface Name {
  isRoom: boolean;
  isExcluded: boolean;
  /** Its first word, or all that is in quotation marks. */
  text: string;
  /** The words after it: each is either a part of the name, or a term. */
  following: { text: string; terms: Term[] }[];
}

export interface Query {
  terms: Term[];
  excluded: Term[];
  names: Name[];
  /** From this time on, and before that time. */
  since?: Millis;
  until?: Millis;
  hasFile?: boolean;
  hasLink?: boolean;
  mentionsMe?: true;
}

/** Why a query can't be used. */
export type QueryProblem = "day" | "has" | "mentions" | "name" | "minus";

interface Token {
  filter: FilterName | undefined;
  value: string;
  isQuoted: boolean;
  isExcluded: boolean;
  isPrefix: boolean;
}

const FILTER = `(?:${FILTER_NAMES})[:：]`;
/** A minus, a filter, and a value: in straight quotation marks, which may enclose others; in any, perhaps still open; or a word. */
const TOKEN = new RegExp(
  String.raw`(?=\S)(-(?=[^-\s]))?(?:(${FILTER_NAMES})[:：](?:(?!\s*${FILTER})\s*)?)?(?:"([^"]*)"|[${QUOTES}]([^${QUOTES}]*)([${QUOTES}])?|([^\s${QUOTES}]*))`,
  "gi",
);

/** Days are those of this device's time zone. */
export function parseQuery(text: string): Query | QueryProblem {
  const query: Query = { terms: [], excluded: [], names: [] };
  let openName: Name | undefined;
  for (const token of tokensOf(text)) {
    const { filter, value, isQuoted, isExcluded, isPrefix } = token;
    if (openName && openName.following.length < NAME_WORDS && !filter && !isQuoted && !isExcluded) {
      openName.following.push({ text: value, terms: termsOf(value, isPrefix) });
      continue;
    }
    const problem = add(query, token);
    if (problem) return problem;
    openName = (filter === "from" || filter === "in") && !isQuoted ? query.names.at(-1) : undefined;
  }
  return query;
}

function tokensOf(text: string): Token[] {
  return [...text.matchAll(TOKEN)].map(({ 0: whole, 1: minus, 2: filter, 3: straight, 4: quoted, 5: closing, 6: word, index }) => {
    const isBeingTyped = straight === undefined && !closing && index + whole.length === text.length;
    return {
      filter: filter?.toLowerCase() as FilterName | undefined,
      value: (straight ?? quoted ?? word!).trim(),
      isQuoted: word === undefined,
      isExcluded: !!minus,
      isPrefix: (isBeingTyped && !minus) || !!word?.endsWith("*"),
    };
  });
}

function add(query: Query, { filter, value, isExcluded, isPrefix }: Token): QueryProblem | void {
  if (!filter) return void query[isExcluded ? "excluded" : "terms"].push(...termsOf(value, isPrefix));
  if (filter === "from" || filter === "in")
    return value ? void query.names.push({ isRoom: filter === "in", isExcluded, text: value, following: [] }) : "name";
  if (filter === "has") {
    if (/^files?$/i.test(value)) return void (query.hasFile = !isExcluded);
    return /^links?$/i.test(value) ? void (query.hasLink = !isExcluded) : "has";
  }
  if (isExcluded) return "minus";
  if (filter === "mentions") return /^me$/i.test(value) ? void (query.mentionsMe = true) : "mentions";
  const day = boundsOf(value);
  if (!day) return "day";
  if (filter !== "before") query.since = filter === "on" ? day.start : day.end;
  if (filter !== "after") query.until = filter === "on" ? day.end : day.start;
}

function boundsOf(text: string): { start: Millis; end: Millis } | null {
  const [year = NaN, month = NaN, day = NaN] = /^(\d{4})-(\d+)-(\d+)$/.exec(text)?.slice(1).map(Number) ?? [];
  const start = new Date(year, month - 1, day);
  return start.getMonth() === month - 1 && start.getDate() === day
    ? { start: start.getTime(), end: new Date(year, month - 1, day + 1).getTime() }
    : null;
}

/** The words of a text as one term; none if it has no words. */
export function termsOf(text: string, isPrefix: boolean): Term[] {
  const words = wordsOf(text);
  const [pair, single] = words.slice(-2);
  // The last character of a text without spaces stands alone only if the searched text ends there, too.
  if (pair?.isUnspaced && single?.isUnspaced && pair.end === single.end) words.pop();
  const last = words.at(-1);
  if (!last) return [];
  // A single character of these scripts begins the pair with the next one. Single letters begin too many words.
  const isSingle = [...last.folded].length === 1;
  return [{ words: words.map(({ folded }) => folded), isPrefix: last.isUnspaced ? isSingle : isPrefix && !isSingle }];
}
