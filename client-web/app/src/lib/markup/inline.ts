/** Formatting, code, links and names within a line. A sign that may be part of a path, a formula or an emoticon stays text. */
import { isAscii, isBlank, isDigit, isEmoji, isLetter, isOneOf, isSpace, isWord, runAt, trimmed, type Char } from "./chars.js";
import { addressEnd, hrefOf, isMisleading, prefixAt } from "./links.js";

export type Inline =
  | { type: "text"; text: string }
  | { type: "code"; text: string }
  /** `@name`, perhaps with punctuation behind it, and perhaps nobody's. */
  | { type: "name"; text: string }
  | { type: "bold" | "italic" | "struck"; children: Inline[] }
  | { type: "link"; href: string; children: Inline[] };

/** Signs that wait for their end. `node`: the index of the text that they are until then. */
interface Opener {
  sign: string;
  length: number;
  node: number;
}

/** How many characters a decision looks ahead. */
const AHEAD = 60;
/** The longest user name. */
const NAME = 32;
/** Signs that mean something only in pairs. */
const PAIRED = "*_~`";
/** Between two pairs of underscores, these are names in programs. */
const IDENTIFIERS = new Set(
  "all call class dict dirname doc enter eq exit file func future init len line main mocks name new proto pycache repr slots str tests version".split(
    " ",
  ),
);

const text = (text: string): Inline => ({ type: "text", text });
const isSlash = (char: Char): boolean => isOneOf(char, "/\\");

/** The text of nodes without their formatting. */
export const flat = (nodes: Inline[]): string => nodes.map((node) => ("children" in node ? flat(node.children) : node.text)).join("");

/** Formatting ends with its line. */
export const inline = (lines: string[]): Inline[] =>
  merged(lines.flatMap((line, at) => [text(at ? "\n" : ""), ...new Line([...line], false).read()]));

/** The signs that would close what is open at the end of a line: the backticks of code, or else those of its formatting. */
export function openSigns(line: string): string {
  const reader = new Line([...line], false);
  reader.read();
  return reader.closers;
}

/** Joins neighbouring texts. */
function merged(nodes: Inline[]): Inline[] {
  const all: Inline[] = [];
  for (const node of nodes) {
    const last = all.at(-1);
    if (node.type === "text" && last?.type === "text") all[all.length - 1] = text(last.text + node.text);
    else if (node.type !== "text" || node.text) all.push(node);
  }
  return all;
}

/** The title of a link is dropped: its tooltip says where it leads. */
function withoutTitle(target: string[]): string[] {
  const space = target.indexOf(" ");
  const title = space < 0 ? [] : target.slice(space + 1);
  return title.length > 1 && isOneOf(title[0], "\"'") && title[0] === title.at(-1) ? target.slice(0, space) : target;
}

/** Reads a line once, from left to right. Each method that reads at a position returns where it ended, or null. */
class Line {
  #nodes: Inline[] = [];
  /** At most one of each sign and length, which bounds the depth of the tree. */
  #openers: Opener[] = [];
  /** The signs that a backslash has turned into text so far. */
  #escaped = new Set<string>();
  /** The numbers of backticks that don't occur again. */
  #unclosed = new Set<number>();
  /** Where the last link or name ended. */
  #ended = -1;
  /** Where the last search for the end of a word stopped. A word with many signs is searched only once. */
  #wordEnd = 0;
  readonly #hasLabel: boolean;

  /** `isLabel`: the text of a link, which holds no links and no names. */
  constructor(
    private readonly chars: string[],
    private readonly isLabel: boolean,
  ) {
    this.#hasLabel = chars.some((char, at) => char === "]" && chars[at + 1] === "(");
  }

  read(): Inline[] {
    for (let at = 0; at < this.chars.length;) at = this.#markup(at) ?? this.#text(at, at + 1);
    return merged(this.#nodes);
  }

  /** See `openSigns`. */
  get closers(): string {
    const [backticks] = this.#unclosed;
    return backticks ? "`".repeat(backticks) : [...this.#waiting].reverse().join("");
  }

  #markup(at: number): number | null {
    switch (this.chars[at]) {
      case "\\":
        return this.#escape(at);
      case "`":
        return this.#code(at);
      case "*":
      case "_":
      case "~":
        return this.#signs(at);
      case "[":
        return this.isLabel ? null : this.#labelled(at);
      case "@":
        return this.isLabel ? null : this.#name(at);
      case "h":
      case "H":
      case "m":
      case "M":
      case "w":
      case "W":
        return this.isLabel ? null : this.#address(at);
      default:
        return null;
    }
  }

  #slice(from: number, to: number): string {
    return this.chars.slice(from, to).join("");
  }

  #text(from: number, to: number): number {
    this.#nodes.push(text(this.#slice(from, to)));
    return to;
  }

  /** The characters from `at` to the next space, as far as a decision looks. */
  #word(at: number): string[] {
    let end = Math.max(at, this.#wordEnd);
    while (end < at + AHEAD && !isSpace(this.chars[end])) end += 1;
    this.#wordEnd = end;
    return this.chars.slice(at, end);
  }

  /** Whether a word can begin at `at`. `joins`: the letters that would continue one. */
  #begins(at: number, joins: (char: Char) => boolean): boolean {
    const before = this.chars[at - 1];
    return isSpace(before) || (isAscii(before) ? isOneOf(before, "([{\"'*_~") : !joins(before));
  }

  /** A backslash turns signs into text at the beginning of a word that is no path, and from there on before the same sign. */
  #escape(at: number): number | null {
    const sign = this.chars[at + 1];
    if (!(isOneOf(sign, PAIRED) || (at === 0 && isOneOf(sign, "#>-")) || (this.#hasLabel && isOneOf(sign, "[]")))) return null;
    const word = this.#word(at);
    const isPath = !isOneOf(sign, "[]") && word.some((char, index) => char === "/" || (char === "\\" && isLetter(word[index + 1])));
    if (isPath || !(this.#escaped.has(sign!) || this.#begins(at, isWord))) return null;
    const end = at + 1 + runAt(this.chars, at + 1);
    // A sign that has no partner needs no backslash: `find -name \*.txt`.
    if (!this.#escaped.has(sign!) && isOneOf(sign, PAIRED) && !this.chars.includes(sign!, end)) return null;
    this.#escaped.add(sign!).add(sign === "[" ? "]" : sign!);
    return this.#text(at + 1, end);
  }

  #code(at: number): number {
    const { chars } = this;
    const length = runAt(chars, at);
    const from = at + length;
    // An apostrophe, or an eyebrow of (´・ω・`).
    const isOther =
      length === 1 && ((isWord(chars[at - 1]) && isWord(chars[from])) || chars.slice(Math.max(0, at - 4), at + 5).includes("´"));
    if (length > 2 || isOther || this.#unclosed.has(length)) return this.#text(at, from);
    for (let end = from; end < chars.length; end += runAt(chars, end)) {
      if (chars[end] !== "`" || runAt(chars, end) !== length) continue;
      const code = this.#slice(from, end);
      this.#nodes.push({ type: "code", text: length === 2 ? trimmed(code) : code });
      return end + length;
    }
    this.#unclosed.add(length);
    return this.#text(at, from);
  }

  #signs(at: number): number {
    const sign = this.chars[at]!;
    const length = runAt(this.chars, at);
    const end = at + length;
    if (sign === "~" ? length !== 2 : length > 3) return this.#text(at, end);
    const left = this.#mayClose(at, end) ? this.#close(sign, length) : length;
    if (left === length && this.#mayOpen(at, end)) this.#open(sign, length);
    else this.#text(end - left, end);
    return end;
  }

  #mayOpen(at: number, end: number): boolean {
    const [before, sign, after] = [this.chars[at - 1], this.chars[at]!, this.chars[end]];
    if (isSpace(after) || before === "\\") return false;
    if (sign === "~") return !isSlash(after);
    const word = this.#word(end);
    const next = word.indexOf(sign);
    if (sign === "*" && end - at > 1) {
      if (isDigit(before) || (isSlash(before) && isOneOf(after, "/."))) return false;
      // Powers and globs: only what ends in the same word is bold.
      return !(isWord(before) || isSlash(after)) || (next > 0 && word[next + 1] === "*" && !isSlash(word[next - 1]));
    }
    const inner = next < 0 ? word : word.slice(0, next);
    if (!this.#begins(at, sign === "*" ? isWord : isLetter) || isOneOf(after, "./\\")) return false;
    if (end - at === 2 && IDENTIFIERS.has(inner.join("").toLowerCase()) && next >= 0) return false;
    // Emoticons have no words: (*^o^*).
    return (
      isLetter(inner.find((char) => !isOneOf(char, '(["“„«¿¡*_~`#$'))) ||
      inner.some((char, index) => isEmoji(char) || (isLetter(char) && isLetter(inner[index + 1])))
    );
  }

  #mayClose(at: number, end: number): boolean {
    const [before, sign, after] = [this.chars[at - 1], this.chars[at]!, this.chars[end]];
    if (isSpace(before) || isOneOf(before, "([{\\")) return false;
    if (sign === "~") return true;
    if (sign === "*" && end - at > 1) return !(isWord(before) && isDigit(after)) && !(isSlash(before) && isSlash(after));
    const isPath = (before === "/" && at !== this.#ended) || isSlash(after) || (after === "." && isWord(this.chars[end + 1]));
    return !isPath && !(sign === "*" ? isWord(after) : isLetter(after) || after === "(");
  }

  #open(sign: string, length: number): void {
    this.#openers = this.#openers.filter((one) => one.sign !== sign || one.length !== length);
    this.#openers.push({ sign, length, node: this.#nodes.length });
    this.#nodes.push(text(sign.repeat(length)));
  }

  /** Ends what these signs can end, and returns how many are left. Three signs are one and two, in either order. */
  #close(sign: string, length: number): number {
    while (length > 0) {
      const fits = this.#openers.map((one) => one.sign === sign && (one.length === length || one.length === 3 || length === 3));
      const index = fits.lastIndexOf(true);
      if (index < 0) break;
      const opener = this.#openers.splice(index)[0]!;
      const used = Math.min(length, opener.length);
      let children = merged(this.#nodes.splice(opener.node).slice(1));
      if (used !== 2) children = [{ type: "italic", children }];
      if (used !== 1) children = [{ type: sign === "~" ? "struck" : "bold", children }];
      if (opener.length > used) this.#open(sign, opener.length - used);
      this.#nodes.push(...children);
      length -= used;
    }
    return length;
  }

  get #waiting(): string {
    return this.#openers.map(({ sign, length }) => sign.repeat(length)).join("");
  }

  #name(at: number): number | null {
    const { chars } = this;
    if (isWord(chars[at - 1]) || (isOneOf(chars[at - 1], "/\\@") && at - 1 !== this.#ended)) return null;
    let end = at + 1;
    while (end <= at + NAME && ((isAscii(chars[end]) && isLetter(chars[end])) || isOneOf(chars[end], "_.-"))) end += 1;
    // An address elsewhere, or a package: @room@example.org, @room/sdk.
    if (isWord(chars[end]) || (isOneOf(chars[end], "@/") && isWord(chars[end + 1]))) return null;
    if (this.#waiting.includes("_")) while (isOneOf(chars[end - 1], "_.-")) end -= 1;
    if (end - at <= 3) return null;
    this.#nodes.push({ type: "name", text: this.#slice(at, end) });
    return (this.#ended = end);
  }

  #address(at: number): number | null {
    const before = this.chars[at - 1];
    const prefix = isWord(before) ? undefined : prefixAt(this.chars, at);
    if (!prefix || (prefix === "www." && isOneOf(before, "@./\\-"))) return null;
    const end = addressEnd(this.chars, at, prefix, this.#waiting);
    const href = hrefOf(this.chars.slice(at, end));
    if (href === null) return this.#text(at, end);
    this.#nodes.push({ type: "link", href, children: [text(this.#slice(at, end))] });
    return (this.#ended = end);
  }

  /** `[text](address)`, or `[text](address "title")`. */
  #labelled(at: number): number | null {
    const middle = this.#pair(at, "[", "]");
    const end = middle === null ? null : this.#pair(middle + 1, "(", ")");
    if (middle === null || end === null) return null;
    const address = withoutTitle(this.chars.slice(middle + 2, end));
    const href = hrefOf(address);
    if (href === null) return null;
    const children = new Line(this.chars.slice(at + 1, middle), true).read();
    const real: Inline = { type: "link", href, children: [text(address.join(""))] };
    if (isBlank(flat(children))) this.#nodes.push(real);
    else if (isMisleading(flat(children), href)) this.#nodes.push(...children, text(" ("), real, text(")"));
    else this.#nodes.push({ type: "link", href, children });
    return end + 1;
  }

  /** Where the bracket at `at` is closed. The limit of depth keeps a line of brackets from being read again for each. */
  #pair(at: number, open: string, close: string): number | null {
    if (this.chars[at] !== open) return null;
    for (let [end, depth] = [at, 0]; end < this.chars.length && depth <= 3; end += 1) {
      if (this.chars[end] === open) depth += 1;
      if (this.chars[end] === close && --depth === 0) return end;
    }
    return null;
  }
}
