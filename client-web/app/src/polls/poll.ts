/**
 * Writes and reads the text of a poll. The text is the only copy of the question and the options, so clients without polls, the search
 * and moderators see what voters see. Functions without side effects.
 */
import { reactionKey, textOf, type Body } from "@rookery/sdk";
import { withoutHint } from "./hint.js";

/** The reactions that stand for the options. */
const NUMBERS = [..."123456789"].map((digit) => `${digit}\ufe0f\u20e3`).concat("🔟");
export const [LEAST_OPTIONS, MOST_OPTIONS] = [2, NUMBERS.length];
const OPTION = /^([1-9]\ufe0f?\u20e3|🔟) +(\S.*)$/u;

export interface NewPoll {
  question: string;
  options: string[];
  multiple: boolean;
}

export interface PollBody {
  text: string;
  /** `hint`: the end of the text, which explains voting to users of clients without polls. */
  poll: { multiple: boolean; hint: string };
}

export interface Option {
  emoji: string;
  label: string;
  /** The label with which the poll was sent, if an edit has changed it; null if an edit has added the option. */
  original?: string | null;
}

export interface Poll {
  /** The text before the options. */
  question: string;
  /** The question with which the poll was sent, if an edit has changed it. */
  original?: string;
  options: Option[];
  /** The options that edits have removed, if there are any. Their votes are ordinary reactions. */
  removed?: Option[];
  /** The text after the options, without the hint. */
  rest: string;
  multiple: boolean;
}

const oneLine = (text: string): string => text.trim().replace(/\s+/g, " ");

export function pollBody({ question, options, multiple }: NewPoll, hint: string): PollBody {
  const lines = options.map((label, at) => `${NUMBERS[at]} ${oneLine(label)}`);
  return { text: [`📊 ${oneLine(question)}`, ...lines, "", hint].join("\n"), poll: { multiple, hint } };
}

/** The options are the first consecutive lines that begin with different numbers. */
function split(text: string): Pick<Poll, "question" | "options" | "rest"> {
  const lines = text.split(/\r?\n/);
  const first = Math.max(
    0,
    lines.findIndex((line) => OPTION.test(line)),
  );
  const options: Option[] = [];
  for (const line of lines.slice(first)) {
    const [, number = "", label = ""] = OPTION.exec(line) ?? [];
    const emoji = NUMBERS.find((one) => reactionKey(one) === reactionKey(number));
    if (!emoji || options.some((option) => option.emoji === emoji)) break;
    options.push({ emoji, label: label.trimEnd() });
  }
  return {
    question: lines.slice(0, first).join("\n").trim(),
    options,
    rest: lines
      .slice(first + options.length)
      .join("\n")
      .trim(),
  };
}

/** Null if a message is no poll. `sent`: the body that it was sent with, because an edit need not repeat `poll`. `text`: its text now. */
export function readPoll(sent: Body | undefined, text: string): Poll | null {
  const mark = sent?.["poll"];
  if (!mark || typeof mark !== "object") return null;
  const { multiple } = mark as Body;
  const [before, now] = [split(textOf({ body: sent })), split(text)];
  if (now.options.length < LEAST_OPTIONS) return null;
  const options = now.options.map((option) => {
    const original = before.options.find(({ emoji }) => emoji === option.emoji)?.label ?? null;
    return original === option.label ? option : { ...option, original };
  });
  const removed = before.options.filter(({ emoji }) => !options.some((option) => option.emoji === emoji));
  const rest = withoutHint(now.rest, sent).trim();
  return {
    question: now.question,
    ...(before.question !== now.question && { original: before.question }),
    options,
    ...(removed.length && { removed }),
    rest,
    multiple: multiple === true,
  };
}

export const isOption = ({ options }: Poll, emoji: string): boolean =>
  options.some((option) => reactionKey(option.emoji) === reactionKey(emoji));

/** What follows `/poll`: `Lunch? | Pizza | Soup`, or each part in quotation marks, or on a line of its own. */
export function typedPoll(text: string): NewPoll {
  const QUOTED = /["“„]([^"“”„]*)["“”]/g;
  const parts = text.replace(QUOTED, "").trim()
    ? text.split(text.includes("\n") ? "\n" : "|")
    : [...text.matchAll(QUOTED)].map(([, part]) => part!);
  const [question = "", ...options] = parts.map(oneLine);
  return { question, options: options.filter(Boolean), multiple: false };
}
