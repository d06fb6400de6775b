/** What is found of a message, where it has the terms, and how well it fits: as in the server's `crates/search/src/finder.rs`. */
import { filesOf, textOf, type Entry, type FoundMessage, type TextPart } from "@rookery/sdk";
import { parseMarkup, plain, type Block, type Inline } from "../../lib/markup/markup.js";
import type { Term } from "./query.js";
import { foldWord, wordsOf, type Word } from "./words.js";

/** Characters of a text that an excerpt shows, and those of them that come before the first hit. */
const EXCERPT_CHARS = 300;
const CHARS_BEFORE = 60;

/** The parts of a message that can be found. */
export interface Content {
  /** Without markup. */
  text: string;
  /** The names of its files. */
  files: string[];
  hasLink: boolean;
  /** The words of the text as it is read and as it was written, and of each name: one line each, with spaces around every word. */
  folded: string;
}

type Span = [start: number, end: number];

export function contentOf(entry: Pick<Entry, "body">): Content {
  const written = textOf(entry);
  const [text, files] = [plain(written), filesOf(entry).map(({ name }) => name)];
  const lines = [...new Set([text, written, ...files])].map(
    (part) =>
      ` ${wordsOf(part)
        .map(({ folded }) => folded)
        .join(" ")} `,
  );
  return { text, files, hasLink: parseMarkup(written).some(hasLink), folded: [...new Set(lines)].join("\n") };
}

function hasLink(node: Block | Inline): boolean {
  if (node.type === "link") return /^h/i.test(node.href);
  if (node.type === "quote") return node.blocks.some(hasLink);
  if (node.type === "list") return node.items.some(({ blocks }) => blocks.some(hasLink));
  if (node.type === "table") return [node.head, ...node.rows].flat(2).some(hasLink);
  return "children" in node && node.children.some(hasLink);
}

/** What `Content.folded` contains if the message has the term. */
export const needleOf = ({ words, isPrefix }: Term): string => ` ${words.join(" ")}${isPrefix ? "" : " "}`;

/** Where the words of a text have a term. */
export function placesOf({ words: wanted, isPrefix }: Term, words: Word[]): Span[] {
  const last = wanted.length - 1;
  const fits = (word: Word | undefined, at: number) =>
    isPrefix && at === last ? word?.folded.startsWith(wanted[at]!) : word?.folded === wanted[at];
  // A single character of a script without spaces is found in a pair, of which it is the first.
  const end = [...wanted[last]!].length === 1 ? "firstEnd" : "end";
  return words.flatMap(({ start }, first): Span[] =>
    wanted.every((_, at) => fits(words[first + at], at)) ? [[start, words[first + last]![end]]] : [],
  );
}

/** The part of a text around its first hit, divided at hits. An ellipsis shows that there is more. */
export function excerpt(text: string, terms: Term[]): TextPart[] {
  const words = wordsOf(text);
  const hits = terms.flatMap((term) => placesOf(term, words)).sort((one, other) => one[0] - other[0]);
  const start = [...text].length > EXCERPT_CHARS ? startBefore(text, hits[0]?.[0] ?? 0) : 0;
  const end = start + [...text.slice(start)].slice(0, EXCERPT_CHARS).join("").length;
  const parts: TextPart[] = [];
  const add = (part: string, hit = false) => {
    const last = parts.at(-1);
    if (last && !!last.hit === hit) last.text += part;
    else if (part) parts.push({ text: part, ...(hit && { hit }) });
  };
  if (start > 0) add("…");
  let at = start;
  for (const hit of hits) {
    const [from, upto] = hit.map((place) => Math.min(Math.max(place, at), end)) as Span;
    add(text.slice(at, from));
    add(text.slice(from, upto), true);
    at = upto;
  }
  add(text.slice(at, end));
  if (end < text.length) add("…");
  return parts;
}

/** Where an excerpt begins: at a word, if there is one close to the hit. */
function startBefore(text: string, hit: number): number {
  const before = [...text.slice(0, hit)];
  return before.length > CHARS_BEFORE
    ? hit -
        before
          .slice(-CHARS_BEFORE - 1)
          .join("")
          .replace(/^\S*\s/, "").length
    : 0;
}

/** Higher if the words of a query with so many `terms` stand together, occur often, and the message has little else. */
export function relevance({ text, files }: FoundMessage, terms: number): number {
  const parts = [text, ...files].flat();
  const hits = parts.filter(({ hit }) => hit).map((part) => foldWord(part.text));
  const others = parts.reduce((sum, part) => sum + (part.hit ? 0 : [...part.text].length), 0);
  const gaps = text.filter((part, at) => text[at - 1]?.hit && text[at + 1]?.hit && [...part.text].length === 1).length;
  const together = Math.min(gaps, Math.max(terms - 1, 0));
  return (
    1000 * together +
    200 * Math.min(hits.length, 5) +
    50 * Math.min(new Set(hits).size, 5) +
    Math.floor(1000 / (1 + Math.floor(others / 50)))
  );
}
