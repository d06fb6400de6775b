/**
 * The Markdown of messages. Pure: text in, tree out. The tree is rendered as elements and text nodes, so nothing that a user
 * writes is ever read as HTML. `protocol/fixtures/markup.json` says what a text means; `protocol/src/markup.rs` is the same parser in Rust.
 */
import { isBlank, isDigit, isOneOf, isSpace, runAt, trimmed } from "./chars.js";
import { flat, inline, type Inline } from "./inline.js";

export { isBlank, type Inline };

export type Align = "left" | "center" | "right" | null;

/** `marker`: as it was written, such as `24.`; empty for a bullet, which says nothing. */
export interface Item {
  marker: string;
  blocks: Block[];
}

export type Block =
  | { type: "code"; text: string; language: string }
  | { type: "text"; children: Inline[] }
  | { type: "heading"; level: number; children: Inline[] }
  | { type: "quote"; blocks: Block[] }
  | { type: "list"; numbered: boolean; items: Item[] }
  | { type: "table"; align: Align[]; head: Inline[][]; rows: Inline[][][] }
  | { type: "rule" };

/** Deeper quotations and lists are text. */
const DEPTH = 4;
/** Wider tables are text. */
const COLUMNS = 20;

const LANGUAGE = /^[\w+#.-]{1,20}$/;
const QUOTE = /^ {0,3}> ?/;
/** Not `>5`, `>=`, `>:(` or `>_<`. */
const QUOTE_START = /^ {0,3}>+(?:[ \t]|[^>\d_:;.=<^/-](?!<))/u;
const HEADING = /^ {0,3}(#{1,6})[ \t]/;
const ITEM = /^[ \t]*([-*+•]|\d{1,9}[.)])[ \t]+(?=[^ \t])/;

const linesOf = (text: string): string[] => text.split(/\r\n|\r|\n/);
const isEmpty = (line: string): boolean => !/\P{White_Space}/u.test(line);

/** The blocks of a message. Markup around nothing, such as `***`, is text. */
export function parseMarkup(text: string): Block[] {
  const blocks = new Parser(linesOf(text), 0).read();
  return isBlank(flatBlocks(blocks)) && !isBlank(text) ? [{ type: "text", children: [{ type: "text", text }] }] : blocks;
}

/** Whether a text ends inside a block of code that is not closed. */
export function isInOpenCode(before: string): boolean {
  const parser = new Parser(linesOf(before), 0);
  parser.read();
  return parser.isOpen;
}

/** Reads from line to line. Each method that reads a block returns whether there is one. */
class Parser {
  isOpen = false;
  #at = 0;
  #blocks: Block[] = [];
  /** The lines of the paragraph that is being read. */
  #paragraph: string[] = [];
  /** For each line, the most backticks in a row in the lines behind it. */
  #fences: number[] = [];

  constructor(
    private readonly lines: string[],
    private readonly depth: number,
  ) {
    let most = 0;
    for (const line of [...lines].reverse()) {
      this.#fences.push(most);
      for (const [run] of line.matchAll(/`+/g)) most = Math.max(most, run.length);
    }
    this.#fences.reverse();
  }

  read(): Block[] {
    while (this.#at < this.lines.length) {
      const line = this.lines[this.#at]!;
      if (this.#quote(line) || this.#list(line) || this.#code(line) || this.#table(line) || this.#single(line)) continue;
      this.#paragraph.push(line);
      this.#at += 1;
    }
    this.#flush();
    return this.#blocks;
  }

  #push(block: Block): true {
    this.#flush();
    this.#blocks.push(block);
    return true;
  }

  #flush(): void {
    const lines = this.#paragraph.splice(0);
    const filled = lines.map((line) => !isEmpty(line));
    if (filled.includes(true))
      this.#blocks.push({ type: "text", children: inline(lines.slice(filled.indexOf(true), filled.lastIndexOf(true) + 1)) });
  }

  #nested(lines: string[]): Block[] {
    const parser = new Parser(lines, this.depth + 1);
    const blocks = parser.read();
    this.isOpen ||= parser.isOpen && this.#at === this.lines.length;
    return blocks;
  }

  /** Code between three or more backticks, which may begin and end within a line. */
  #code(line: string): boolean {
    const start = line.indexOf("```");
    if (start < 0) return false;
    const fence = "`".repeat(runAt(line, start));
    const [before, first] = [line.slice(0, start), line.slice(start + fence.length)];
    if (first.includes(fence)) return this.#fenced(before, first.slice(0, this.#closeFence(first, fence)), "");
    // A sentence about backticks.
    if (!isEmpty(before) && isSpace(first[0]) && !isEmpty(first)) return false;
    if (this.#fences[this.#at]! < fence.length) {
      this.isOpen = true;
      return false;
    }
    const lines: string[] = [];
    for (this.#at += 1; !this.lines[this.#at]!.includes(fence); this.#at += 1) lines.push(this.lines[this.#at]!);
    const closing = this.lines[this.#at]!;
    const last = closing.slice(0, this.#closeFence(closing, fence));
    if (!isEmpty(last)) lines.push(last);
    const language = lines.length && LANGUAGE.test(trimmed(first)) ? trimmed(first).toLowerCase() : "";
    const code = lines.map((one) => dedented(one, isEmpty(before) ? indentOf(before) : 0));
    return this.#fenced(before, (language || isEmpty(first) ? code : [first, ...code]).join("\n"), language);
  }

  /** Leaves what follows the fence as the current line, and returns where the fence begins. */
  #closeFence(line: string, fence: string): number {
    const at = line.indexOf(fence);
    this.lines[this.#at] = line.slice(at + runAt(line, at)).replace(/^[ \t]+/, "");
    return at;
  }

  #fenced(before: string, text: string, language: string): true {
    this.#paragraph.push(before);
    return this.#push({ type: "code", text, language });
  }

  #quote(line: string): boolean {
    if (this.depth >= DEPTH || !QUOTE_START.test(line)) return false;
    const lines: string[] = [];
    for (; QUOTE_START.test(`${this.lines[this.#at] ?? ""} `); this.#at += 1) lines.push(this.lines[this.#at]!.replace(QUOTE, ""));
    return this.#push({ type: "quote", blocks: this.#nested(lines) });
  }

  #list(line: string): boolean {
    const first = this.depth < DEPTH ? itemOf(line) : null;
    if (!first) return false;
    const [indent, numbered] = [indentOf(line), isDigit(first.marker[0])];
    const isInside = (one = "") => !isEmpty(one) && indentOf(one) >= indent + 2;
    const items: { marker: string; lines: string[] }[] = [];
    for (; this.#at < this.lines.length; this.#at += 1) {
      const next = this.lines[this.#at]!;
      const [item, last] = [itemOf(next), items.at(-1)];
      if (item && !isInside(next) && isDigit(item.marker[0]) === numbered) items.push({ marker: item.marker, lines: [item.rest] });
      else if (last && (isInside(next) || (isEmpty(next) && isInside(this.lines[this.#at + 1]))))
        last.lines.push(dedented(next, indent + last.marker.length + 1));
      else break;
    }
    // Plus and minus are signs in `+ cheap`, `- slow`, and before a single number.
    const keeps =
      numbered || items.some(({ marker }) => marker === "+") || (items.length === 1 && first.marker === "-" && isDigit(first.rest[0]));
    return this.#push({
      type: "list",
      numbered,
      items: items.map(({ marker, lines }) => ({ marker: keeps ? marker : "", blocks: this.#nested(lines) })),
    });
  }

  #table(line: string): boolean {
    const divider = this.lines[this.#at + 1] ?? "";
    if (!line.includes("|") || !divider.includes("|")) return false;
    const [head, marks] = [cells(line), cells(divider)];
    if (marks.length !== head.length || head.length > COLUMNS || !marks.every((mark) => /^:?-+:?$/.test(mark))) return false;
    const rows: Inline[][][] = [];
    for (this.#at += 2; this.lines[this.#at]?.includes("|"); this.#at += 1) {
      const found = cells(this.lines[this.#at]!);
      // The last column takes the cells that are too many.
      rows.push(head.map((_, column) => inline([found.slice(column, column === head.length - 1 ? undefined : column + 1).join(" | ")])));
    }
    return this.#push({ type: "table", align: marks.map(alignOf), head: head.map((cell) => inline([cell])), rows });
  }

  #single(line: string): boolean {
    const heading = HEADING.exec(line);
    const title = heading ? trimmed(line.slice(heading[0].length)) : "";
    if (!title && !isRule(line)) return false;
    this.#at += 1;
    if (!heading) return this.#push({ type: "rule" });
    const closing = ` ${heading[1]}`;
    return this.#push({
      type: "heading",
      level: heading[1]!.length,
      children: inline([title.endsWith(closing) ? trimmed(title.slice(0, -closing.length)) : title]),
    });
  }
}

const isRule = (line: string): boolean => /^(?:-{3,}|\*{3,}|_{3,})$/.test(line.replaceAll(" ", ""));

function itemOf(line: string): { marker: string; rest: string } | null {
  const found = ITEM.exec(line);
  return found && !isRule(line) ? { marker: found[1]!, rest: line.slice(found[0].length) } : null;
}

/** In columns; a tab is four. */
function indentOf(line: string): number {
  let columns = 0;
  for (let at = 0; isOneOf(line[at], " \t"); at += 1) columns += line[at] === " " ? 1 : 4;
  return columns;
}

/** Removes up to `most` columns of indentation. */
function dedented(line: string, most: number): string {
  let at = 0;
  for (let columns = 0; columns < most && isOneOf(line[at], " \t"); at += 1) columns += line[at] === " " ? 1 : 4;
  return line.slice(at);
}

/** The texts in a row of a table. */
export const cells = (line: string): string[] =>
  trimmed(line)
    .replace(/^\||(?<!\\)\|$/g, "")
    .split(/(?<!\\)\|/)
    .map((cell) => trimmed(cell).replaceAll("\\|", "|"));

function alignOf(mark: string): Align {
  const [left, right] = [mark.startsWith(":"), mark.endsWith(":")];
  return left && right ? "center" : right ? "right" : left ? "left" : null;
}

/** A message in one line, without its markup and without what would turn the direction of the text around it. Empty if it is blank. */
export function plain(text: string, parse = parseMarkup): string {
  if (isBlank(text)) return "";
  return flatBlocks(parse(text))
    .replace(/[\u202a-\u202e\u2066-\u2069]/g, "")
    .split(/[\p{White_Space}\p{Cc}]/u)
    .filter(Boolean)
    .join(" ");
}

const flatBlocks = (blocks: Block[]): string => blocks.map(flatBlock).join(" ");

function flatBlock(block: Block): string {
  switch (block.type) {
    case "code":
      return block.text;
    case "text":
    case "heading":
      return flat(block.children);
    case "quote":
      return flatBlocks(block.blocks);
    case "list":
      return block.items.map(({ marker, blocks }) => `${marker} ${flatBlocks(blocks)}`).join(" ");
    case "table":
      return [block.head, ...block.rows].flat().map(flat).join(" ");
    case "rule":
      return "";
  }
}

const EMOJI = /^(?:\p{Extended_Pictographic}|\p{Regional_Indicator}|\p{Emoji_Modifier}|[\u200d\ufe0f\u20e3\s]|[\u{e0020}-\u{e007f}])+$/u;

/** Whether a message is nothing but a few emoji, which are shown larger. */
export const isEmojiOnly = (text: string): boolean =>
  text.length <= 40 && EMOJI.test(text) && /\p{Extended_Pictographic}|\p{Regional_Indicator}/u.test(text);
