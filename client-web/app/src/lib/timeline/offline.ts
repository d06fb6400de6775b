/**
 * Without a connection, a message list also shows the messages that only other lists have, such as those of the inbox's rows. Functions
 * without side effects.
 */
import type { Entry, Seq } from "@rookery/sdk";
import type { Shown } from "./past.js";

const inOrder = (entries: readonly Entry[]): Entry[] =>
  [...new Map(entries.map((entry) => [entry.seq, entry])).values()].sort((a, b) => a.seq - b.seq);

/** The copy has encrypted messages without their content. */
const readable = (entries: readonly (Entry | null | undefined)[]): Entry[] =>
  entries.flatMap((entry) => (entry && !entry.sealed ? entry : []));

/**
 * Adds the `known` messages that follow what a room shows, after a hole if entries before them are missing. Of the earlier ones, it adds only
 * `wanted`. The end, up to which the user can read, passes no missing entry after the read mark `read`.
 */
export function withKnown(shown: Shown, known: readonly (Entry | null | undefined)[], wanted: Seq | undefined, read: Seq): Shown {
  const all = inOrder(readable(known));
  const older = all.filter(({ seq }) => seq === wanted && seq <= shown.base);
  const newer = all.filter(({ seq }) => seq > shown.end);
  if (!older.length && !newer.length) return shown;
  const next = newer.filter(({ seq }, at) => seq === shown.end + at + 1);
  const [after, ahead] = [shown.end + next.length, newer.slice(next.length)];
  return {
    ...shown,
    entries: [...older, ...shown.entries, ...next],
    end: ahead.reduce((end, { seq }) => (seq <= Math.max(end, read) + 1 ? seq : end), after),
    hole: ahead.length && !shown.blank ? { after, upto: ahead[0]!.seq - 1 } : null,
    ahead: shown.blank ? [] : ahead,
    ...(shown.blank && { entries: newer, hasOlder: true }),
  };
}

/** The same for a thread that has no page, whose replies are not consecutive anyway. */
export const withKnownReplies = (shown: Shown, known: readonly (Entry | null | undefined)[]): Shown => ({
  ...shown,
  entries: inOrder([...readable(known), ...shown.entries]),
});
