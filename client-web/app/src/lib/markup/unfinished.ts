/**
 * Reads the beginning of a text as it will probably look when the rest has come: closes open code and formatting, and holds back
 * signs at the end whose meaning is not known yet. Functions without side effects.
 */
import { isOneOf, isSpace, isWord, type Char } from "./chars.js";
import { flat, openSigns, type Inline } from "./inline.js";
import { PREFIXES } from "./links.js";
import { cells, isInOpenCode, parseMarkup, plain, type Block } from "./markup.js";

const FENCE = "```";
/** The start of an item, a heading, a quotation, a rule, a fence or the divider of a table. */
const ONLY_SIGNS = /^[\s>#*+_~`|:•[-]*$/;
const ROW = /^\s*\|/;
const HALF_DIVIDER = /^\s*\|[\s|:]*-[\s|:-]*$/;
/** From `[text](` to `[text](address "title"`. */
const HALF_LINK = /^\[([^\]]*)\](\(\S*(?: (?:"[^"]*"?)?)?)$/;
/** The server cuts a preview at the last whole character within this size, and appends `…`. */
const PREVIEW_BYTES = 200;

/** The blocks of a text that may go on. `isFinal`: it was cut off and stays so, so nothing is held back. */
export function parseUnfinished(text: string, isFinal = false): Block[] {
  if (text.includes(FENCE) && isInOpenCode(text)) return parseMarkup(withClosedCode(text, isFinal));
  const [before, line] = splitLastLine(text);
  const start = line.includes(FENCE) ? line.lastIndexOf(FENCE) + FENCE.length : 0;
  const isHidden = isFinal ? HALF_DIVIDER.test(line) && withDivider(before) !== before : ONLY_SIGNS.test(line.slice(start));
  const last = isHidden ? "" : withoutHalfLink(line.slice(start));
  const blocks = parseMarkup(withDivider(before + line.slice(0, start) + (isFinal ? withMissingSigns(last) : withClosedSigns(last))));
  unlink(blocks, last.slice(withoutEnd(last, (char) => !isSpace(char)).length));
  return blocks;
}

/** As `plain`, for a text that the server may have cut in the middle of its markup. */
export function plainPreview(text: string): string {
  const bytes = text.endsWith("…") ? new TextEncoder().encode(text.slice(0, -1)).length : 0;
  return bytes > PREVIEW_BYTES - 4 && bytes <= PREVIEW_BYTES ? `${plain(text.slice(0, -1), parseUnfinished)}…` : plain(text);
}

function splitLastLine(text: string): [before: string, line: string] {
  const start = text.lastIndexOf("\n") + 1;
  return [text.slice(0, start), text.slice(start)];
}

function withoutEnd(text: string, drops: (char: Char) => boolean): string {
  let end = text.length;
  while (end > 0 && drops(text[end - 1])) end -= 1;
  return text.slice(0, end);
}

/** The fence follows on the last line, so that it is inside the same list or quotation. */
function withClosedCode(text: string, isFinal: boolean): string {
  const [before, line] = splitLastLine(text.trimEnd());
  // Backticks behind code belong to it. The space separates them from the fence.
  const code =
    isFinal && line.endsWith("`") && /[^\s>`]/.test(line) ? `${before}${line} ` : withoutEnd(text, (char) => isSpace(char) || char === "`");
  // The name of a language is no code.
  if (/```[\w+#.-]{0,20}$/.test(line) && !isInOpenCode(before))
    return before + withoutEnd(line.slice(0, line.lastIndexOf(FENCE)), (char) => char === "`");
  return code + text.match(/`{3,}/g)!.reduce((longest, fence) => (fence.length > longest.length ? fence : longest));
}

/** Leaves the text of a link whose address is incomplete. */
function withoutHalfLink(line: string): string {
  const start = line.lastIndexOf("[");
  const [half, label, address = "("] = (start >= 0 && HALF_LINK.exec(line.slice(start))) || [];
  if (!half || isWord(line[start - 1]) || address.split(")").length >= address.split("(").length) return line;
  if (!PREFIXES.some((prefix) => prefix.startsWith(address.slice(1, prefix.length + 1).toLowerCase()))) return line;
  return openSigns(line.slice(0, start + 1)).includes("`") ? line : line.slice(0, start) + label;
}

function closersOf(line: string): string {
  const cell = ROW.test(line) ? line.slice(line.lastIndexOf("|") + 1) : line;
  const first = openSigns(cell);
  return first.includes("`") ? first + openSigns(cell + first) : first;
}

/** Closes formatting without removing anything. A single sign stays text, as in `*args` and `_private`. */
function withMissingSigns(line: string): string {
  const words = withoutEnd(line, (char) => isSpace(char) || isOneOf(char, "([{\\/"));
  const signs = closersOf(words);
  // The first closing sign may be there already.
  const missing = /^[*_]?$/.test(signs) ? undefined : [signs.slice(1), signs].find((end) => !closersOf(words + end));
  return missing ? words + missing + line.slice(words.length) : line;
}

function withClosedSigns(line: string): string {
  // Formatting can't end after a space, an opening bracket or a slash.
  const words = withoutEnd(line, (char) => isSpace(char) || isOneOf(char, "*_~`([{\\/"));
  const signs = closersOf(words);
  if (signs && !closersOf(words + signs)) return words + signs;
  return withoutEnd(line, (char) => isSpace(char) || isOneOf(char, "*_~`\\"));
}

/** Makes a table of a first row. */
function withDivider(text: string): string {
  const [before, line] = splitLastLine(text.trimEnd());
  const start = ROW.exec(line)?.[0];
  if (!start || splitLastLine(before.slice(0, -1))[1].includes("|")) return text;
  const table = `${line}\n${start}${"-|".repeat(cells(line).length)}`;
  return parseMarkup(table)[0]?.type === "table" ? before + table : text;
}

/** Turns an address in the last word into text: `https://example.co` opens another site than `https://example.com`. */
function unlink(blocks: Block[], word: string): void {
  const nodes = blocks.slice(-1).flatMap(runsOf);
  const [last] = nodes.flatMap(linksIn).slice(-1);
  const text = last ? flat(last.link.children) : "";
  if (last?.link.href.endsWith(text) && word.includes(text) && !word.includes(`](${last.link.href})`)) last.replace({ type: "text", text });
}

function runsOf(block: Block): Inline[][] {
  switch (block.type) {
    case "text":
    case "heading":
      return [block.children];
    case "quote":
      return block.blocks.flatMap(runsOf);
    case "list":
      return block.items.flatMap((item) => item.blocks).flatMap(runsOf);
    case "table":
      return [block.head, ...block.rows].flat();
    case "code":
    case "rule":
      return [];
  }
}

function linksIn(nodes: Inline[]): { link: Extract<Inline, { type: "link" }>; replace(node: Inline): void }[] {
  return nodes.flatMap((node, at) => {
    if (node.type === "link") return [{ link: node, replace: (other: Inline) => void (nodes[at] = other) }];
    return "children" in node ? linksIn(node.children) : [];
  });
}
