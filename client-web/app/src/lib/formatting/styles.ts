/** Switches bold, italic, struck text and code on and off. The parser of messages decides which signs count, so `2*3*4` is left alone. */
import { codeSpan } from "../composer/rich.js";
import { flat, inline } from "../markup/inline.js";
import { isInOpenCode } from "../markup/markup.js";
import { narrowed, selectedLines, widened, withCursor, withLines, type Selected } from "./selection.js";

/** The first sign is written, and all are recognised. */
const SIGNS = { bold: ["**", "__"], italic: ["*", "_"], struck: ["~~"], code: ["`", "``"] } as const;
export type Style = keyof typeof SIGNS;

/** Styled text in a line, including its signs. */
interface Span {
  from: number;
  to: number;
  sign: string;
}

const SIGN = /[*_~`]/;
const LETTER = /[\p{L}\p{M}\p{N}]/u;
/** URLs, e-mail addresses, mentions, room links and names of emoji. A sign inside would break them. */
const TOKEN =
  /(?:https?:\/\/|www\.)(?:\([^\s()]*\)|[^\s()<>`])+(?<![.,:;!?'"*_~])|(?:[\w.+-]{0,64}@|#)[\p{L}\p{M}\p{N}_.-]+(?<![_.-])|(?<![\p{L}\p{N}])(?::[\w+-]+:)+/giu;
/** The markers of quotations, lists and headings have to stay in front of any sign. */
const MARKERS = /^\s*(?:(?:>|[-*+•]|\d{1,9}[.)]|#{1,6})\s+)*/;

export const isStyle = (name: string): name is Style => name in SIGNS;

const readsSame = (one: string, other: string): boolean => flat(inline([one])) === flat(inline([other]));
const contentOf = (text: string, { from, to, sign }: Span): string => text.slice(from + sign.length, to - sign.length);
const withoutSigns = (text: string, span: Span): string => text.slice(0, span.from) + contentOf(text, span) + text.slice(span.to);
/** Three stars are both bold and italic. */
const hasSign = (run: string, sign: string): boolean => run === sign || (/^(?:\*{3}|_{3})$/.test(run) && run.startsWith(sign));
/** White space has to stay outside the signs. */
const enclosed = (text: string, style: Style): string =>
  text.replace(/\S(?:.*\S)?/, (core) => (style === "code" ? codeSpan(core) : SIGNS[style][0] + core + SIGNS[style][0]));

/** The spans of a line that its selection touches. */
function spansOf({ text, start, end }: Selected, style: Style): Span[] {
  const spans: Span[] = [];
  for (const sign of SIGNS[style]) {
    let from: number | null = null;
    for (const { 0: run, 1: backticks, index } of text.matchAll(/(``?)(?!`).+?\1|\*+|_+|~+/g)) {
      const to = index + run.length;
      if (backticks === sign) spans.push({ from: index, to, sign });
      if (!hasSign(run, sign)) continue;
      if (from !== null && text[index - 1]!.trim()) {
        spans.push({ from, to: index + sign.length, sign });
        from = null;
      } else if (text[to]?.trim()) from = to - sign.length;
    }
  }
  return spans.filter((span) => span.from <= end && start <= span.to && (style === "code" || readsSame(text, withoutSigns(text, span))));
}

function spanAround(line: Selected, style: Style): Span | undefined {
  const { text, start, end } = narrowed(line, SIGN);
  // The cursor may stand among the three closing stars of bold and italic text.
  const at = start === end && SIGN.test(text[start] ?? "") ? widened(withCursor(text, start), SIGN).start : start;
  return spansOf({ text, start: at, end }, style).find(({ from, to }) => from < at && (start === end ? at : end) < to);
}

/** Whether the cursor is between signs that have no text yet. */
function isInEmptyPair({ text, start, end }: Selected, style: Style): boolean {
  const [sign] = SIGNS[style];
  const run = widened({ text, start, end }, new RegExp(`[${sign}]`));
  return start === end && start - run.start === run.end - end && hasSign(text.slice(end, run.end), sign);
}

/** The selected lines, without markers and outer white space in their selections. */
const selectedWords = (field: Selected): Selected[] =>
  selectedLines(field).map(({ text, start, end }) =>
    narrowed({ text, start: Math.min(end, Math.max(start, MARKERS.exec(text)![0].length)), end }, /\s/),
  );

/** Whether all selected text has this style, or the text that is typed at the cursor will have it. */
export function hasStyle(field: Selected, style: Style): boolean {
  const lines = selectedWords(field);
  const filled = lines.filter(({ start, end }) => start < end);
  if (filled.length) return filled.every((line) => spanAround(line, style));
  return isInEmptyPair(lines[0]!, style) || !!spanAround(lines[0]!, style) || !!afterSpan(lines[0]!, style);
}

/** Formatting ends with its line, so each line gets its own signs. */
export function toggleStyle(field: Selected, style: Style): Selected {
  const lines = selectedWords(field);
  if (field.start === field.end) return withLines(field, [toggleAtCursor(lines[0]!, style)]);
  const change = hasStyle(field, style) ? remove : add;
  return withLines(
    field,
    lines.map((line) => (line.start < line.end ? change(line, style) : line)),
  );
}

function toggleAtCursor(line: Selected, style: Style): Selected {
  const [{ text, start: at }, [sign]] = [line, SIGNS[style]];
  if (isInEmptyPair(line, style)) return withCursor(text.slice(0, at - sign.length) + text.slice(at + sign.length), at - sign.length);
  const after = afterSpan(line, style);
  if (after) return after;
  const span = spanAround(line, style);
  if (span) return withCursor(withoutSigns(text, span), Math.max(span.from, at - span.sign.length));
  const word = withTokens(widened(line, LETTER));
  const isInWord = word.start < at && at < word.end;
  return withCursor(isInWord ? add(word, style).text : text.slice(0, at) + sign + sign + text.slice(at), at + sign.length);
}

/** Moves the cursor out of a span at whose end it is, with the spaces that were typed last. Null if the cursor is elsewhere. */
function afterSpan({ text, start }: Selected, style: Style): Selected | null {
  const [head, closers] = [text.slice(0, start).trimEnd(), /^[*_~`]*/.exec(text.slice(start))![0]];
  const moved = head + closers + text.slice(head.length, start) + text.slice(start + closers.length);
  const span = closers ? spanAround(withCursor(moved, head.length), style) : undefined;
  if (!span || span.to > head.length + closers.length) return null;
  return withCursor(moved, start + (head.length === start && closers.startsWith(span.sign) ? span.sign : closers).length);
}

/** Moves the cursor out of all spans at whose end it is. */
export const afterStyles = (line: Selected): Selected =>
  (Object.keys(SIGNS) as Style[]).reduce((moved, style) => afterSpan(moved, style) ?? moved, line);

/** The text for sending: without the empty pair of signs at the cursor, and with the spaces that were typed last outside their style. */
export function withStylesClosed(field: Selected): string {
  const line = selectedLines(field)[0]!;
  const [head, tail] = [line.text.slice(0, line.start), line.text.slice(line.start)];
  const closers = /^[*~`]+(?=[\s.,:;!?)]|$)/.exec(tail)?.[0];
  if (!closers || field.start < field.end || isInOpenCode(field.text.slice(0, field.start))) return field.text;
  const openers = [...closers].reverse().join("");
  const isEmpty = ` ${head}`.endsWith(` ${openers}`) || (head.trim() === openers && tail === closers);
  return withLines(field, [
    isEmpty ? withCursor(head.trimEnd().slice(0, -openers.length) + tail.slice(closers.length), 0) : afterStyles(line),
  ]).text;
}

/** Extends the selection over the tokens that it cuts. */
const withTokens = (line: Selected): Selected =>
  including(
    line,
    [...line.text.matchAll(TOKEN)]
      .map(({ 0: token, index }) => ({ from: index, to: index + token.length }))
      .filter(({ from, to }) => from < line.end && line.start < to),
  );

const including = ({ text, start, end }: Selected, spans: Omit<Span, "sign">[]): Selected => ({
  text,
  start: Math.min(start, ...spans.map(({ from }) => from)),
  end: Math.max(end, ...spans.map(({ to }) => to)),
});

/** Where signs would stay text, such as single stars within a word, they go around the whole word. */
function add(line: Selected, style: Style): Selected {
  const whole = including(line, spansOf(line, "code"));
  const attempts = [line, widened(whole, LETTER), widened(whole, /\S/)].map((one) => wrapped(withTokens(one), style));
  const works = ({ text }: Selected) =>
    style === "code" ? countCode(text) > countCode(line.text) - spansOf(line, style).length : readsSame(text, line.text);
  return attempts.find(works) ?? attempts[0]!;
}

const countCode = (text: string): number => inline([text]).filter(({ type }) => type === "code").length;

/** Spans of the same style become part of the new one. */
function wrapped(line: Selected, style: Style): Selected {
  const spans = spansOf(line, style).sort((one, other) => other.from - one.from);
  const { text, start, end } = including(line, spans);
  const content = spans.reduce(withoutSigns, text.slice(0, end)).slice(start);
  const styled = enclosed(content, style);
  const from = start + (styled.length - content.length) / 2;
  return { text: text.slice(0, start) + styled + text.slice(end), start: from, end: from + content.length };
}

/** The rest of the span keeps its style, if Markdown can express that. */
function remove(line: Selected, style: Style): Selected {
  const [{ text }, span] = [line, spanAround(line, style)!];
  const [first, last] = [span.from + span.sign.length, span.to - span.sign.length];
  const [start, end] = [Math.max(line.start, first), Math.min(line.end, last)];
  const head = text.slice(0, span.from) + enclosed(text.slice(first, start), style);
  const split = head + text.slice(start, end) + enclosed(text.slice(end, last), style) + text.slice(span.to);
  if (readsSame(split, text)) return { text: split, start: head.length, end: head.length + end - start };
  return { text: withoutSigns(text, span), start: start - span.sign.length, end: end - span.sign.length };
}
