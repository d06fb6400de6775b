/** Reads what follows `/remind`: a note and a time, in either order. Times are in the device's time zone. Functions without side effects. */
import type { Repeat } from "@rookery/sdk";
import { phraseAt, type Phrase } from "./phrases.js";
import { hasUnknownRepetition } from "./repetition.js";
import { MORNING_HOUR, NOTE_MOST, problemWith } from "./times.js";

export interface TypedReminder {
  note: string;
  at: number;
  every: Repeat["every"] | undefined;
}

export type Mistake = "forOthers" | "noTime" | "noRepeat" | "noNote" | "tooLong" | "past" | "far";

/** Up to this hour, "at 3" means the afternoon. */
const LAST_AFTERNOON_HOUR = 6;
const BEFORE_NOTE = /^(?:to|that|about|of|daran,?(?: dass)?|dass|an) /i;
/** Words beside a phrase that change its meaning in a way that is not understood, as in "next week on Thursday". */
const UNKNOWN_BEFORE = /(?:^| )(?:next week|nächste woche|übernächsten?|\d+\/\d+(?:\/\d+)?)$/i;
const UNKNOWN_AFTER = /^(?:and|und|until|bis|next week|nächste woche|(?:on )?\d+\/\d+|(?:at|um) \d)/i;

export function readReminder(typed: string, now: number): TypedReminder | Mistake {
  const text = typed
    .trim()
    .replace(/\s+/g, " ")
    .replace(/^(?:me|mich)(?: |$)/i, "");
  if (/^[@#]/.test(text) && !/^(?:me|mich)\s/i.test(typed.trim())) return "forOthers";
  if (text.length > NOTE_MOST * 4) return "tooLong";
  const [start, end] = [phraseAt("start", text), phraseAt("end", text)];
  // In "at 3 to book the train for Monday", the last word belongs to the note.
  const isAtStart = start.rest !== text && (BEFORE_NOTE.test(start.rest) || start.rest.length <= end.rest.length);
  const { phrase, rest } = isAtStart ? start : end;
  if (hasUnknownRepetition(phrase, rest, isAtStart ? "start" : "end")) return "noRepeat";
  const at = rest === text || (isAtStart ? UNKNOWN_AFTER : UNKNOWN_BEFORE).test(rest) ? NaN : timeFor(phrase, now);
  const problem = problemWith(at, now);
  if (problem) return problem === "incomplete" ? "noTime" : problem;
  const note = rest
    .replace(BEFORE_NOTE, "")
    .replace(/^["“„](.*)["”“]$/, "$1")
    .trim();
  return !note ? "noNote" : [...note].length > NOTE_MOST ? "tooLong" : { note, at, every: phrase.every };
}

/** The time of a text such as "until tomorrow" or "bis 15 Uhr". NaN for any other text. */
export function readEnd(typed: string, now: number): number {
  const [, time] = /^(?:until|till|bis) (.{1,64})$/i.exec(typed.trim().replace(/\s+/g, " ")) ?? [];
  if (!time) return NaN;
  const { phrase, rest } = phraseAt("start", /^\d\d?$/.test(time) ? `at ${time}` : time);
  return rest || phrase.every ? NaN : timeFor(phrase, now);
}

function hourOf({ clock, period }: Phrase): number {
  if (!clock) return period ?? MORNING_HOUR;
  const isAfternoon =
    period === undefined ? clock.hour <= LAST_AFTERNOON_HOUR : period > 12 || (period === 12 && clock.hour <= LAST_AFTERNOON_HOUR);
  return clock.isVague && isAfternoon && clock.hour < 12 ? clock.hour + 12 : clock.hour;
}

/** The first time that a phrase stands for. NaN if there is none, as for 30 February. */
function timeFor(phrase: Phrase, now: number): number {
  const { minutes, day, every } = phrase;
  if (minutes !== undefined) return now + minutes * 60_000;
  const [today, hour, minute] = [new Date(now), hourOf(phrase), phrase.clock?.minute ?? 0];
  if (hour * 60 + minute > 24 * 60 || minute > 59) return NaN;
  const after = (days: number, months = 0): Date => new Date(today.getFullYear(), today.getMonth() + months, today.getDate() + days);
  const timeOn = (date: Date): number => new Date(date.getFullYear(), date.getMonth(), date.getDate(), hour, minute).getTime();
  const next = (fits: (date: Date) => boolean, from = 0): number =>
    Array.from({ length: 367 }, (_, days) => after(from + days))
      .filter(fits)
      .map(timeOn)
      .find((at) => at > now) ?? NaN;

  if (!day) {
    if (every === "weekday") return next((date) => date.getDay() % 6 !== 0);
    return next((date) => (every === "week" ? date.getDay() === today.getDay() : every !== "month" || date.getDate() === today.getDate()));
  }
  if ("days" in day) return timeOn(after(day.days));
  if ("months" in day) return Math.min(timeOn(after(0, day.months)), timeOn(after(-today.getDate(), day.months + 1)));
  // On a Monday, "on Monday" is in a week, but "every Monday" includes today.
  if ("weekday" in day) return next((date) => date.getDay() === day.weekday, every ? 0 : 1);
  const fits = (date: Date): boolean => date.getDate() === day.date && (day.month ?? date.getMonth()) === date.getMonth();
  if (day.year === undefined) return next(fits);
  const exact = new Date(day.year, day.month!, day.date);
  return fits(exact) ? timeOn(exact) : NaN;
}
