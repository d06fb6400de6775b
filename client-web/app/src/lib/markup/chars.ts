/** Classes of characters. Each function takes one code point, or `undefined` beyond the ends of a line. */
export type Char = string | undefined;

const matcher =
  (pattern: RegExp) =>
  (char: Char): boolean =>
    char !== undefined && pattern.test(char);

export const isOneOf = (char: Char, set: string): boolean => char !== undefined && set.includes(char);
/** The ends of a line count as space. */
export const isSpace = (char: Char): boolean => char === undefined || /\p{White_Space}/u.test(char);
export const isDigit = matcher(/[0-9]/);
export const isAscii = matcher(/[\0-\x7f]/);
/** A letter, digit or accent of any script. The two half-width sound marks are eyes of emoticons. */
export const isLetter = matcher(/(?![\uff9e\uff9f])[\p{Alphabetic}\p{N}\u0300-\u036f]/u);
/** A digit, or a Latin, Greek or Cyrillic letter. Other scripts join words without a space, so a sign may stand between any two letters. */
export const isWord = (char: Char): boolean => isLetter(char) && /[\0-\u052f\u1e00-\u1fff]/.test(char!);
/** Of Thai, Lao, Chinese, Japanese or Korean. */
export const isEastAsian = matcher(/[\u0e00-\u0eff\u2e80-\ud7ff]/u);
export const isEmoji = matcher(/[\u2600-\u27bf\u{1f000}-\u{1faff}]/u);
/** Takes no ink: spaces, controls, what Unicode calls default ignorable, and blank symbols. */
export const isInvisible = matcher(
  /[\p{White_Space}\p{Cc}\u00ad\u034f\u061c\u115f\u1160\u17b4\u17b5\u180b-\u180f\u200b-\u200f\u202a-\u202e\u2060-\u206f\u2800\u3164\ufe00-\ufe0f\ufeff\uffa0\ufff0-\ufffc\u{1bca0}-\u{1bca3}\u{1d159}\u{1d173}-\u{1d17a}\u{e0000}-\u{e0fff}]/u,
);

/** Whether a text has nothing that can be seen. */
export function isBlank(text: string): boolean {
  for (const char of text) if (!isInvisible(char)) return false;
  return true;
}

/** How often the character at `at` stands there in a row. */
export function runAt(chars: ArrayLike<string>, at: number): number {
  let end = at;
  while (end < chars.length && chars[end] === chars[at]) end += 1;
  return end - at;
}

/** Without the characters at its ends for which `drop` holds. */
export function trimmed(text: string, drop: (char: Char) => boolean = isSpace): string {
  const chars = [...text];
  let [start, end] = [0, chars.length];
  while (start < end && drop(chars[start])) start += 1;
  while (start < end && drop(chars[end - 1])) end -= 1;
  return chars.slice(start, end).join("");
}
