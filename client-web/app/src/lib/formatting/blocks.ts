/** Switches lists, quotations and blocks of code on and off, and continues lists and quotations in a new line. */
import { codeBlock } from "../composer/rich.js";
import { isInOpenCode } from "../markup/markup.js";
import { lineBounds, selectedLines, withCursor, withLines, type Selected } from "./selection.js";
import { afterStyles } from "./styles.js";

export type Marker = "numbers" | "bullets" | "quote";

/** What precedes the words of a line. */
interface Prefix {
  quote: string;
  indent: string;
  item: string;
}

function prefixOf({ text }: Selected): Prefix {
  const [, quote = "", indent = "", item = ""] = /^((?:> )*)([ \t]*)((?:[-*+•]|\d{1,9}[.)]) +)?/.exec(text)!;
  return { quote, indent, item };
}

const written = ({ quote, indent, item }: Prefix): string => quote + indent + item;

function withPrefix(line: Selected, change: Partial<Prefix>): Selected {
  const [before, after] = [written(prefixOf(line)), written({ ...prefixOf(line), ...change })];
  const moved = (at: number) => after.length + Math.max(0, at - before.length);
  return { text: after + line.text.slice(before.length), start: moved(line.start), end: moved(line.end) };
}

/** Whether all selected lines with text have this marker. */
export function hasMarker(field: Selected, marker: Marker): boolean {
  const prefixes = selectedLines(field)
    .filter(({ text }) => text.trim())
    .map(prefixOf);
  return (
    prefixes.length > 0 &&
    prefixes.every(({ quote, item }) => (marker === "quote" ? quote : item && /^\d/.test(item) === (marker === "numbers")))
  );
}

export function toggleMarker(field: Selected, marker: Marker): Selected {
  const [lines, isOn] = [selectedLines(field), hasMarker(field, marker)];
  const [above] = selectedLines(withCursor(field.text, Math.max(0, lineBounds(field)[0] - 1)));
  let number = (lineBounds(field)[0] && parseInt(prefixOf(above!).item, 10)) || 0;
  return withLines(
    field,
    lines.map((line) => {
      if (marker === "quote") return withPrefix(line, { quote: isOn ? "" : "> " });
      if (lines.length > 1 && !line.text.trim()) return line;
      return withPrefix(line, { item: isOn ? "" : marker === "bullets" ? "- " : `${++number}. ` });
    }),
  );
}

export const isInCodeBlock = ({ text, start }: Selected): boolean => isInOpenCode(text.slice(0, start));

/** Without a selection, the cursor's line becomes code. */
export function toggleCodeBlock(field: Selected): Selected {
  const { text, start, end } = field;
  for (const { 0: block, 2: code = "", index } of text.matchAll(/(`{3,})(?:[\w+#.-]*\n)?(.*?)(?:\n?\1(?:\n$)?|$)/gs)) {
    const isAround = start < end ? index <= start && end <= index + block.length : isInCodeBlock(field) && start <= index + block.length;
    if (isAround)
      return {
        text: text.slice(0, index) + code + text.slice(index + block.length),
        start: index + (start < end ? 0 : code.length),
        end: index + code.length,
      };
  }
  const [from, to] = start < end ? [start, end] : lineBounds(field);
  const [head, block] = [text.slice(0, from).replace(/[^\n]$/, "$&\n"), codeBlock(text.slice(from, to))];
  const last = head.length + block.lastIndexOf("\n");
  // A line always follows, so that the cursor can leave the block.
  return {
    text: `${head}${block}\n${text.slice(to).replace(/^[ \n]/, "")}`,
    start: start < end ? head.length + block.indexOf("\n") + 1 : last,
    end: last,
  };
}

/** A line break that closes styles, and continues a list or quotation; in an empty item, it ends the list. Null for an ordinary line break. */
export function breakLine(field: Selected): Selected | null {
  if (field.start < field.end || isInCodeBlock(field)) return null;
  const line = selectedLines(field)[0]!;
  const prefix = prefixOf(line);
  const isMarked = !!(prefix.quote || prefix.item) && line.start >= written(prefix).length;
  if (isMarked && line.text === written(prefix))
    return withLines(field, [withPrefix(line, prefix.item ? { indent: "", item: "" } : { quote: "" })]);
  const { text, start } = afterStyles(line);
  if (!isMarked && start === line.start) return null;
  const head = `${text.slice(0, start)}\n${isMarked ? written(prefix).replace(/\d+/, (number) => String(Number(number) + 1)) : ""}`;
  return withLines(field, [withCursor(head + text.slice(start), head.length)]);
}
