/** Shows the names of emoji in a found text as emoji. */
import type { TextPart } from "@rookery/sdk";

/** A hit within a name, such as "tada" in `:tada:`, marks the whole emoji. */
export function partsWithEmoji(found: readonly TextPart[], replace: (text: string) => string): TextPart[] {
  const parts = found.map((part) => ({ ...part }));
  for (const [at, part] of parts.entries()) {
    const [before, after] = [parts[at - 1], parts[at + 1]];
    if (!part.hit || !before || !after) continue;
    const [head, tail] = [/(?<!\S):[\w+-]*$/.exec(before.text)?.[0], /^[\w+-]*:/.exec(after.text)?.[0]];
    if (!head || !tail) continue;
    const name = head + part.text + tail;
    if (replace(name) !== name)
      [before.text, part.text, after.text] = [before.text.slice(0, -head.length), name, after.text.slice(tail.length)];
  }
  return parts.map((part) => ({ ...part, text: replace(part.text) }));
}
