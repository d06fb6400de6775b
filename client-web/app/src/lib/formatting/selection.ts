/** The content of a message field, as the formatting functions receive and return it. */

/** A text, and the selected part of it. Without a selection, `start` and `end` are both the cursor's position. */
export interface Selected {
  text: string;
  start: number;
  end: number;
}

export const withCursor = (text: string, at: number): Selected => ({ text, start: at, end: at });

/** Where the lines that the selection touches begin and end. A line break at the end of a selection does not select the next line. */
export function lineBounds({ text, start, end }: Selected): [from: number, to: number] {
  const last = end > start && text[end - 1] === "\n" ? end - 1 : end;
  return [text.slice(0, start).lastIndexOf("\n") + 1, `${text}\n`.indexOf("\n", last)];
}

/** The lines that the selection touches, each with its part of the selection. */
export function selectedLines(field: Selected): Selected[] {
  const [from, to] = lineBounds(field);
  let at = from;
  return field.text
    .slice(from, to)
    .split("\n")
    .map((text) => {
      const line = { text, start: Math.max(0, field.start - at), end: Math.min(text.length, field.end - at) };
      at += text.length + 1;
      return line;
    });
}

/** Puts `lines` in place of the `selectedLines`. */
export function withLines(field: Selected, lines: Selected[]): Selected {
  const [from, to] = lineBounds(field);
  const [head, last] = [field.text.slice(0, from) + lines.map(({ text }) => text).join("\n"), lines.at(-1)!];
  return { text: head + field.text.slice(to), start: from + lines[0]!.start, end: head.length - last.text.length + last.end };
}

/** Shrinks the selection until it has no such character at either end. */
export function narrowed({ text, start, end }: Selected, char: RegExp): Selected {
  while (start < end && char.test(text[start]!)) start += 1;
  while (start < end && char.test(text[end - 1]!)) end -= 1;
  return { text, start, end };
}

/** Extends the selection over such characters on both sides. */
export function widened({ text, start, end }: Selected, char: RegExp): Selected {
  while (start > 0 && char.test(text[start - 1]!)) start -= 1;
  while (end < text.length && char.test(text[end]!)) end += 1;
  return { text, start, end };
}
