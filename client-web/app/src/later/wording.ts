/** Times and failures of scheduled items, in words. */
import { Refusal } from "@rookery/sdk";
import { fieldsOf, reason, reasonOf } from "../lib/errors/reasons.js";
import { formatTime, language } from "../lib/settings/language.svelte.js";
import { daysBefore } from "../lib/time/calendar.js";
import { clock } from "../lib/time/clock.svelte.js";
import { words } from "../texts/later.js";

export const timeOfDay = (at: number): string => formatTime(at, { hour: "numeric", minute: "2-digit" });

/** Such as "tomorrow at 9:00". */
export function when(at: number): string {
  const days = -daysBefore(at, Math.max(clock.now, Date.now()));
  const day =
    Math.abs(days) <= 1
      ? new Intl.RelativeTimeFormat(language.locale, { numeric: "auto" }).format(days, "day")
      : formatTime(at, { weekday: "short", day: "numeric", month: "short", ...(Math.abs(days) > 300 && { year: "numeric" }) });
  return words.dayAt(day, timeOfDay(at));
}

export const withZone = (at: number): string =>
  formatTime(at, {
    weekday: "long",
    day: "numeric",
    month: "long",
    year: "numeric",
    hour: "numeric",
    minute: "2-digit",
    timeZoneName: "long",
  });

/** Why the server did not send a message at its time. */
export const whyNotSent = (code = ""): string => words.notSentReasons[code] ?? reasonOf(code);

const because = (reasons: Record<string, string>, error: unknown): string =>
  (error instanceof Refusal && reasons[error.code]) || (fieldsOf(error)[0]?.message ?? reason(error));

export const whyNotCreated = (error: unknown): string => because(words.notCreatedReasons, error);
export const whyNotChanged = (error: unknown): string => because(words.notChangedReasons, error);
