/** Finds a time in a room's log. The server has no index of times, but they rise with the sequence numbers. */
import type { Entry, Seq } from "@rookery/sdk";

/** Entries of one request. */
const PAGE = 50;
/** The search assumes a steady flow of messages. After this many guesses that did not halve the range, it bisects. */
const MOST_MISSES = 2;

type Dated = Pick<Entry, "seq" | "at">;
/** Without `from`, the newest page. */
type ReadPage = (from: { after: Seq } | undefined, limit: number) => Promise<{ entries: readonly Dated[] }>;

/** The first entry that was written at or after `time`; null if all are older. `known`: entries that are loaded already, in order. */
export async function firstSince(time: number, known: readonly Dated[], read: ReadPage): Promise<Seq | null> {
  let before = known.findLast(({ at }) => at < time);
  let since = known.find(({ at }) => at >= time);
  const narrow = async (from: { after: Seq } | undefined): Promise<void> => {
    for (const entry of (await read(from, PAGE)).entries) {
      if (entry.seq <= (before?.seq ?? 0) || entry.seq >= (since?.seq ?? Infinity)) continue;
      if (entry.at < time) before = entry;
      else since = entry;
    }
  };

  if (!since) await narrow(undefined);
  if (since && !before) await narrow({ after: 0 });
  let misses = 0;
  while (before && since && since.seq - before.seq > 1) {
    const width = since.seq - before.seq;
    const share = misses < MOST_MISSES ? (time - before.at) / (since.at - before.at) : 0.5;
    await narrow({ after: before.seq + Math.max(0, Math.min(Math.round(width * share - PAGE / 2), width - 1 - PAGE)) });
    const left = since.seq - before.seq;
    // The entries in between were removed.
    if (left === width) break;
    if (left > width / 2) misses++;
  }
  return since?.seq ?? null;
}
