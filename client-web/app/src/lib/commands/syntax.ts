/** Whether what was written is a command or a message. Functions without side effects. */

export interface TypedCommand {
  type: "command";
  /** Without the slash, in lower case. */
  name: string;
  /** What follows the name. */
  text: string;
}

export type Typed = TypedCommand | { type: "message"; text: string };

/** A first word with a second slash is a path, and one that begins with a sign is code or a formula. */
const COMMAND = /^\/([\p{L}\p{N}_-][^\s/]*)(?:\s+|$)/u;
/** Slashes before a space begin a comment in pasted code, and stay as they are. */
const ESCAPE = /^\/\/(?!\/*\s)/;

/** Two slashes at the beginning stand for one. */
export function readTyped(text: string): Typed {
  const found = COMMAND.exec(text);
  if (found) return { type: "command", name: found[1]!.toLowerCase(), text: text.slice(found[0].length).trimEnd() };
  return { type: "message", text: ESCAPE.test(text) ? text.slice(1) : text };
}

/** What has to be written to send this text as a message. */
export const escaped = (text: string): string => (COMMAND.test(text) || ESCAPE.test(text) ? `/${text}` : text);

/** The `/name` that a text consists of so far; empty if it is anything else. */
export const commandToComplete = (before: string): string => (/^\/[\w-]{0,32}$/.test(before) ? before : "");

/** By the first letter of the English or German word. */
const UNITS_S: Record<string, number> = { m: 60, h: 3_600, s: 3_600, d: 86_400, t: 86_400 };
/** As the longest pause in a room's settings. */
export const PAUSE_MOST_S = 7 * 86_400;

/** The seconds of a text such as `30m`, `1 hour` or `2 Tage`; null if it is none, or too long for a pause. */
export function pauseOf(text: string): number | null {
  const [, count, unit] =
    /^(?:for |für )?(\d{1,5}) ?(m|mins?|minute[sn]?|h|hrs?|hours?|std|stunden?|d|days?|tage?)$/.exec(text.toLowerCase()) ?? [];
  const seconds = unit ? Number(count) * UNITS_S[unit[0]!]! : 0;
  return seconds > 0 && seconds <= PAUSE_MOST_S ? seconds : null;
}

/** The names of the commands that the application carries out itself. */
export const BUILT_IN = [
  "help",
  "poll",
  "remind",
  "topic",
  "invite",
  "mute",
  "unmute",
  "dm",
  "join",
  "create",
  "leave",
  "online",
  "away",
  "dnd",
  "invisible",
] as const;
export type BuiltIn = (typeof BUILT_IN)[number];
/** Those that look for people or rooms, or create one. */
export const NOT_FOR_GUESTS: readonly BuiltIn[] = ["invite", "dm", "join", "create"];
export const isBuiltIn = (name: string): name is BuiltIn => (BUILT_IN as readonly string[]).includes(name);
/** Rooms had commands with these names before they were built in, so a room's command takes precedence. */
const REPLACEABLE: readonly BuiltIn[] = ["poll", "remind"];
/** Whether a room's command with this name is never run. */
export const isReserved = (name: string): boolean => isBuiltIn(name) && !REPLACEABLE.includes(name);

/** The pause before the next question for later answers to a command: it grows from 1 to 30 seconds. */
export const pollPause = (asked: number): number => Math.min(30_000, Math.round(1_000 * 1.3 ** asked));
