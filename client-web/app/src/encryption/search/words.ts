/** Splits texts into the words by which they are found, by the rules of the server's `crates/search/src/words.rs`. */

/** Characters of a word that count. */
const WORD_CHARS = 64;

export interface Word {
  /** Without case and accents. */
  folded: string;
  /** Where it is in the text. */
  start: number;
  end: number;
  /** Where its first character ends, if the word is unspaced. */
  firstEnd: number;
  /** Whether it is of a script without spaces: two characters, or the last one of a text. */
  isUnspaced: boolean;
}

const ALPHANUMERIC = String.raw`[\p{Alphabetic}\p{N}]`;
/** Chinese, Japanese and Korean, Thai, Lao, Burmese and Khmer. */
const UNSPACED =
  String.raw`(?=${ALPHANUMERIC})[\u0e00-\u0eff\u1000-\u109f\u1100-\u11ff\u1780-\u17ff\u3005-\u3007\u3040-\u318f\u31f0-\u31ff` +
  String.raw`\u3400-\u4dbf\u4e00-\u9fff\ua960-\ua97f\uac00-\ud7ff\uf900-\ufaff\uff66-\uffdc\u{20000}-\u{3ffff}]`;
const SKIN_TONE = String.raw`[\u{1f3fb}-\u{1f3ff}]`;
/** These say of which region a flag is. */
const TAG = String.raw`[\u{e0020}-\u{e007f}]`;
/** Emoji, and other signs that are words by themselves. */
const SYMBOL =
  String.raw`(?!${SKIN_TONE})[¢£¥§©®°±‼⁉™ℹⓂ〰〽㊗㊙\u20a0-\u20c0\u20e3\u2190-\u23ff\u25a0-\u27bf\u2900-\u297f\u2b00-\u2bff` +
  String.raw`\u{1f000}-\u{1f0ff}\u{1f170}-\u{1faff}]`;
const SPACED = `(?!${UNSPACED}|${SYMBOL})${ALPHANUMERIC}`;
/** Marks and invisible characters: they neither begin nor end a word. */
const ATTACHED = String.raw`[\p{M}\xad\u200c\u200d\u2060]`;

const RUN = new RegExp(
  `(${UNSPACED}(?:${ATTACHED}|${UNSPACED})*)|(${SYMBOL})(?:${ATTACHED}|${SKIN_TONE}|${TAG})*|${SPACED}(?:${ATTACHED}|${SPACED})*`,
  "gu",
);
/** A character with what folding joins to it: also Korean vowels and final consonants, and the voicing marks of half-width kana. */
const JOINED = new RegExp(String.raw`.(?:${ATTACHED}|[\u1160-\u11ff\uff9e\uff9f])*`, "gu");
const SIGNIFICANT = new RegExp(String.raw`\p{M}|${ALPHANUMERIC}|${SYMBOL}`, "gu");
const TAGS = new RegExp(TAG, "gu");
const INVISIBLE = /[\xad\u200b-\u200d\u2060\ufeff\ufe00-\ufe0f]/gu;
/** Latin letters that Unicode does not decompose, and the sigma that JavaScript writes at the end of a word. */
const PLAIN_LETTERS: Record<string, string> = { æ: "ae", œ: "oe", ø: "o", đ: "d", ð: "d", ħ: "h", ł: "l", ŧ: "t", ı: "i", ς: "σ" };

/** The words of a text, in order. */
export function wordsOf(text: string): Word[] {
  return [...text.matchAll(RUN)].flatMap(({ 0: run, 1: unspaced, 2: symbol, index: start }) => {
    if (unspaced) return pairsOf(run, start);
    const chars = symbol ? [symbol, ...(run.match(TAGS) ?? [])] : foldedChars(run);
    const end = start + run.length;
    return chars.length ? { folded: chars.slice(0, WORD_CHARS).join(""), start, end, firstEnd: end, isUnspaced: false } : [];
  });
}

/** Overlapping pairs of characters, and the last character alone. */
function pairsOf(run: string, offset: number): Word[] {
  const letters = [...run.matchAll(JOINED)].flatMap(({ 0: joined, index }) =>
    foldedChars(joined).map((char) => ({ char, start: offset + index, end: offset + index + joined.length })),
  );
  return letters.map(({ char, start, end }, at) => {
    const next = letters[at + 1];
    return { folded: char + (next?.char ?? ""), start, end: next?.end ?? end, firstEnd: end, isUnspaced: true };
  });
}

const foldedChars = (text: string): string[] => foldWord(text).match(SIGNIFICANT) ?? [];

/** A text without case and accents. Unlike `lib/search/fold.ts`, it agrees with the server in every script. */
export function foldWord(text: string): string {
  if (/^[\0-\x7f]*$/.test(text)) return text.toLowerCase();
  // By way of upper case, because ß and ss have the same one.
  const cased = withoutAccents(text).replace(INVISIBLE, "").toLowerCase().toUpperCase().toLowerCase();
  return [...withoutAccents(cased)]
    .map((char) => PLAIN_LETTERS[char] ?? char)
    .join("")
    .normalize("NFC");
}

const withoutAccents = (text: string): string => text.normalize("NFKD").replace(/\p{M}/gu, (mark) => (isAccent(mark) ? "" : mark));

/** Whether a mark has the combining class 1, 10 to 36, or 200 and above. The marks that it is compared with have 132, 9, 36, 1 and 240. */
function isAccent(mark: string): boolean {
  const isPoint = hasHigherClass(mark, "\u094d") && !hasHigherClass(mark, "\u0711");
  const isOverlay = !hasHigherClass(mark, "\u0334") && hasHigherClass("\u0345", mark);
  return hasHigherClass(mark, "\u0f74") || isPoint || isOverlay;
}

/** JavaScript does not expose combining classes, but normalisation sorts marks by them, except those of class 0. */
const hasHigherClass = (mark: string, other: string): boolean => (mark + other).normalize("NFD") !== mark + other;
