/** The times that a user can choose, in the device's time zone. Days are calendar days, which don't always have 24 hours. */

const MINUTE_MS = 60_000;
export const MORNING_HOUR = 9;
/** The server's limit. */
export const FURTHEST_MS = 366 * 86_400_000;
/** The server's limit for a note, in characters. */
export const NOTE_MOST = 256;

export type Preset = "in20Minutes" | "in1Hour" | "in3Hours" | "thisMorning" | "tomorrow" | "monday";

export function timeOf(preset: Preset, now: number): number {
  const today = new Date(now);
  const morning = (days: number) => new Date(today.getFullYear(), today.getMonth(), today.getDate() + days, MORNING_HOUR).getTime();
  switch (preset) {
    case "in20Minutes":
      return now + 20 * MINUTE_MS;
    case "in1Hour":
      return now + 60 * MINUTE_MS;
    case "in3Hours":
      return now + 180 * MINUTE_MS;
    case "thisMorning":
      return morning(0);
    case "tomorrow":
      return morning(1);
    case "monday":
      return morning(7 - ((today.getDay() + 6) % 7));
  }
}

export function presetsFor(type: "message" | "reminder", now: number): Preset[] {
  const presets: Preset[] = type === "reminder" ? ["in20Minutes", "in1Hour", "in3Hours"] : ["in1Hour"];
  if (timeOf("thisMorning", now) > timeOf(presets.at(-1)!, now)) presets.push("thisMorning");
  presets.push("tomorrow");
  if (timeOf("monday", now) > timeOf("tomorrow", now)) presets.push("monday");
  return presets;
}

/** The values of a date field and a time field. */
export interface WallTime {
  date: string;
  time: string;
}

export function wallTimeOf(at: number): WallTime {
  const local = new Date(at - new Date(at).getTimezoneOffset() * MINUTE_MS).toISOString();
  return { date: local.slice(0, 10), time: local.slice(11, 16) };
}

export const isSameWallTime = (a: WallTime, b: WallTime): boolean => a.date === b.date && a.time === b.time;

/**
 * NaN for incomplete fields. A time that a change of the clocks skips moves forward by that change. A time that occurs twice means the
 * first occurrence that is still to come.
 */
export function instantOf(wall: WallTime, now: number): number {
  const first = new Date(`${wall.date}T${wall.time}`);
  if (!(first.getTime() <= now)) return first.getTime();
  const second = first.getTime() + (new Date(first.getTime() + 86_400_000).getTimezoneOffset() - first.getTimezoneOffset()) * MINUTE_MS;
  return isSameWallTime(wallTimeOf(second), wall) ? second : first.getTime();
}

/** Why a time can't be chosen; null if it can. */
export const problemWith = (at: number, now: number): "incomplete" | "past" | "far" | null =>
  Number.isNaN(at) ? "incomplete" : at <= now ? "past" : at > now + FURTHEST_MS ? "far" : null;
