/** Finds, writes and removes the link at the selection. */
import { hrefOf } from "../markup/links.js";
import { isInCodeBlock } from "./blocks.js";
import { narrowed, withCursor, type Selected } from "./selection.js";
import { hasStyle } from "./styles.js";

export interface Link {
  label: string;
  url: string;
}

const LINK = /\[((?:\\.|[^[\]\\\n]|\[[^[\]\n]*\])*)\]\(((?:[^()\s]|\([^()\s]*\))+)\)/g;

const isUrl = (text: string): boolean => hrefOf([...text]) !== null;

/** The link around the selection, or else the selected words of one line, and their position. */
export function linkAt(field: Selected): Link & { from: number; to: number } {
  const { text, start, end } = narrowed(field, /\s/);
  for (const { 0: whole, 1: label = "", 2: url = "", index: from } of text.matchAll(LINK)) {
    const to = from + whole.length;
    if (from < end && start < to && isUrl(url)) return { label: label.replace(/\\([[\]])/g, "$1"), url, from, to };
  }
  const words = text.slice(start, end).split("\n")[0]!;
  return { ...(isUrl(words) ? { label: "", url: words } : { label: words, url: "" }), from: start, to: start + words.length };
}

/** The URL that a user means by `example.org` or `ada@example.org`. Null if a message can't link to it. */
export function urlOf(typed: string): string | null {
  const text = typed.trim().replace(/[ ()]/g, (char) => `%${char.charCodeAt(0).toString(16)}`);
  const scheme = /^[^@/:]+@[^@/:]+$/.test(text) ? "mailto:" : /^[^/:]+\.[^/:]/.test(text) ? "https://" : "";
  return hrefOf([...(scheme + text)]);
}

/** Replaces what `linkAt` finds. Without a URL, only the label stays. */
export function withLink(field: Selected, { label, url }: Link): Selected {
  const { from, to } = linkAt(field);
  // A bracket without a partner would end the label.
  const paired = label.replace(/\[[^[\]]*\]|[[\]]/g, (found) => (found === "[" ? "(" : found === "]" ? ")" : found));
  const link = label && url ? `[${paired}](${url})` : label || url;
  return withCursor(field.text.slice(0, from) + link + field.text.slice(to), from + link.length);
}

/** A URL that is pasted over ordinary words links them. Null for any other paste. */
export function withPastedLink(field: Selected, pasted: string): Selected | null {
  const [{ text, start, end }, { label, url: present }] = [field, linkAt(field)];
  const url = isUrl(pasted.trim()) && urlOf(pasted);
  const isWords = label && !present && !/\n|:\/\//.test(text.slice(start, end)) && !isInCodeBlock(field) && !hasStyle(field, "code");
  return url && isWords ? withLink(field, { label, url }) : null;
}
