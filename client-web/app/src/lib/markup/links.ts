/** Where an address begins and ends, and whether the text of a link names another one. */
import { isAscii, isDigit, isEastAsian, isEmoji, isInvisible, isLetter, isOneOf, isSpace, trimmed, type Char } from "./chars.js";

/** Only addresses that cannot run anything. */
export const PREFIXES = ["https://", "http://", "www.", "mailto:"];
/** Belongs to the sentence if it is last. */
const TRAILING = ".,;:!?'|([{’…—–";
/** Quotation marks and the punctuation of other scripts: never part of an address. */
const ENDS = /[<>"`«»‘‚‛“”„‟‹›،؛؟۔।॥\u3000-\u3004\u3008-\u303f\uff01-\uff0f\uff1a-\uff1f\uff3b\uff3d\uff5b-\uff64]/;
/** Extensions of files that are no top-level domains. */
const EXTENSIONS = new Set(
  "css csv docx gif htm html jpeg jpg js json jsx log pdf php png pptx svg toml ts tsx txt xlsx xml yaml yml".split(" "),
);

/** The two joiners are part of Persian and Indian words. */
const ends = (char: Char): boolean =>
  char === undefined || ENDS.test(char) || isEmoji(char) || (isInvisible(char) && !isOneOf(char, "\u200c\u200d"));

export const prefixAt = (chars: string[], at: number): string | undefined =>
  PREFIXES.find((prefix) => [...prefix].every((char, index) => isAscii(chars[at + index]) && chars[at + index]!.toLowerCase() === char));

/** The end of the host and port that begin at `from`. */
function hostEnd(chars: string[], from: number): number {
  let [end, hasDot] = [from, false];
  if (chars[end] === "[") {
    do end += 1;
    while (isOneOf(chars[end], "0123456789abcdefABCDEF:."));
    if (chars[end] !== "]") return from;
    end += 1;
  } else {
    for (; !ends(chars[end]) && (isLetter(chars[end]) || (end > from && isOneOf(chars[end], "-._"))); end += 1) {
      // The sentence goes on without a space.
      if (hasDot && isEastAsian(chars[end]) && isAscii(chars[end - 1]) && isLetter(chars[end - 1])) break;
      hasDot ||= chars[end] === ".";
    }
  }
  if (end > from && chars[end] === ":" && isDigit(chars[end + 1]))
    do end += 1;
    while (isDigit(chars[end]));
  return end;
}

/**
 * Where the address at `at` ends. `open`: the signs of formatting that wait for their end, such as `**_`. An address that ends with
 * one of them leaves it to the formatting; otherwise it keeps it.
 */
export function addressEnd(chars: string[], at: number, prefix: string, open: string): number {
  const from = at + prefix.length;
  let end = prefix === "mailto:" ? from : hostEnd(chars, from);
  if (prefix === "mailto:" || isOneOf(chars[end], "/?#@") || (chars[end] === ":" && isLogin(chars, end))) {
    for (let depth = 0; !ends(chars[end]); end += 1) {
      const char = chars[end]!;
      if (isOneOf(char, "([{")) depth += 1;
      if (isOneOf(char, ")]}") && depth-- === 0) break;
      if (isOneOf(char, "*~") && chars[end + 1] === char && open.includes(char + char)) break;
    }
  }
  for (; end > from; end -= 1) {
    const last = chars[end - 1]!;
    if (open.includes(last)) open = open.replace(last, "");
    else if (!TRAILING.includes(last)) break;
  }
  return end;
}

/** Whether a password and `@` follow. */
function isLogin(chars: string[], at: number): boolean {
  for (let end = at; end < at + 100 && !ends(chars[end]) && chars[end] !== "/"; end += 1) if (chars[end] === "@") return true;
  return false;
}

/** What an address opens; null if it is none. `https://bank.example@evil.example` is none: it reads as another host than it has. */
export function hrefOf(chars: string[]): string | null {
  const prefix = prefixAt(chars, 0);
  if (!prefix || chars.some((char) => isInvisible(char) && ends(char))) return null;
  const address = chars.join("");
  if (prefix === "mailto:") return chars.includes("@") ? address : null;
  const end = hostEnd(chars, prefix.length);
  if (end === prefix.length || (end < chars.length && !isOneOf(chars[end], "/?#"))) return null;
  if (prefix !== "www.") return address;
  return chars.slice(prefix.length, end).includes(".") ? `https://${address}` : null;
}

/** Whether the text of a link names an address that the link does not open. */
export function isMisleading(text: string, href: string): boolean {
  const real = comparable(href);
  const seen = [...text].map((char) => (isSpace(char) ? " " : isInvisible(char) ? "" : char)).join("");
  return seen.split(" ").some((word) => {
    if (!looksLikeAddress([...word])) return false;
    const named = comparable(word);
    return !real.startsWith(named) || (real.length > named.length && !isOneOf(real[named.length], "/?#"));
  });
}

function comparable(address: string): string {
  return trimmed(address, (char) => !isLetter(char))
    .replace(/[A-Z]/g, (char) => char.toLowerCase())
    .replace(/^(?:https?:\/\/|mailto:)?(?:www\.)?/, "");
}

function looksLikeAddress(chars: string[]): boolean {
  const word = chars.join("");
  const dots = chars.flatMap((char, at) =>
    isOneOf(char, ".\u2024\u3002\ufe52\uff0e\uff61") && isLetter(chars[at - 1]) && isLetter(chars[at + 1]) ? at : [],
  );
  const isEnding = (char: Char) => isLetter(char) && !isDigit(char) && !isEastAsian(char);
  const endings = dots.filter((at) => isEnding(chars[at + 1]) && isEnding(chars[at + 2]));
  const isFile = endings.length === 1 && EXTENSIONS.has(comparable(chars.slice(endings[0]! + 1).join("")));
  return word.includes("://") || dots.filter((at) => isDigit(chars[at + 1])).length >= 3 || (endings.length > 0 && !isFile);
}
