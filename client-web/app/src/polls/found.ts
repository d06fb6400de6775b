/** Polls among the hits of a search. A hit has no body, so the hint is recognised by its words. */
import type { TextPart } from "@rookery/sdk";

/** The last character of the emoji from 1️⃣ to 9️⃣. */
const KEYCAP = "\u20e3";
/** An excerpt may end within the hint, which is recognised from this many characters on. */
const LEAST_CHARS = 7;

/** The hint stays if the search has matched a word in it. */
export function excerptWithoutHint(parts: TextPart[], hints: readonly string[]): TextPart[] {
  const last = parts.at(-1);
  if (!last || last.hit || !parts.some(({ text }) => text.includes(KEYCAP))) return parts;
  for (const hint of hints) {
    const at = last.text.lastIndexOf(hint.slice(0, LEAST_CHARS));
    if (at >= 0 && hint.startsWith(last.text.slice(at).replace(/…$/, "")))
      return [...parts.slice(0, -1), { text: last.text.slice(0, at).trimEnd() }];
  }
  return parts;
}
