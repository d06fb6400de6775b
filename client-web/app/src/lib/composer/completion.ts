/** Which word before the cursor may become a name, a room or an emoji. Functions without side effects. */
import { isInOpenCode } from "../markup/markup.js";

/** Behind these, `@` and `:` belong to a word, an address or a time. Scripts without spaces may stand right before them. */
const JOINED = "\\p{Script=Latin}\\p{Script=Cyrillic}\\p{Script=Greek}\\p{N}_.:/@\\\\-";
/** No emoticon such as `:-D` or `:P` is the beginning of an emoji. Input methods write the wide `＠`. */
const WORD = new RegExp(
  `(?<![${JOINED}])(?::(?:[+-]1|[\\p{L}\\p{N}][\\p{L}\\p{N}_+-]{1,63}):?|[@＠][\\p{L}\\p{M}\\p{N}_.-]{0,32}|(?<![#&])#[\\p{L}\\p{M}\\p{N}_-]{0,64})$`,
  "u",
);

/** The `@name`, `#room` or `:emoji` with which a text ends; empty without one, and in code. */
export function wordToComplete(before: string): string {
  const line = before.slice(before.lastIndexOf("\n") + 1);
  const word = WORD.exec(line)?.[0] ?? "";
  return word && line.split("`").length % 2 === 1 && !isInOpenCode(before) ? word : "";
}

/** Whether somebody who has typed `:word` surely means this emoji. Otherwise it may be a face such as `:DD`, and Enter sends it as it is. */
export function isMeant(word: string, { codes, name }: { codes: readonly string[]; name: string }): boolean {
  const typed = word.slice(1);
  if (codes.includes(typed)) return true;
  const begins =
    codes.some((code) => code.startsWith(typed)) || ` ${name.toLowerCase()}`.includes(` ${typed.toLowerCase().replaceAll("_", " ")}`);
  return begins && /\p{L}/u.test(typed) && !/^\p{Lu}+$|^.\p{Lu}/u.test(typed) && !/^(.)\1+$/.test(typed);
}
