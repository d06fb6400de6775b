/** Loads the voters whom a page of messages has only counted. Without their names, a second vote of the same user can't be recognised. */
import { changesOf, type Entry, type Id, type Rest, type Seq } from "@rookery/sdk";
import type { ReactionCounts } from "../lib/timeline/counts.js";

/** Each reader loads the list, so a poll with more reactions keeps the counts of its page. */
export const MOST_LOADED = 1_000;

/** All reactions to a message, as they were at the entry `head`. */
export interface AllVotes {
  head: Seq;
  changes: Entry[];
}

/** By the counts of a page, so that a poll which scrolls into sight again costs no request. */
const loaded = new WeakMap<ReactionCounts["reactions"], Promise<AllVotes | null>>();

/** Null if there are too many, or if the request has failed. The next call repeats a failed request. */
export function loadVotes(
  rest: Pick<Rest, "timeline">,
  room: Id,
  seq: Seq,
  counted: ReactionCounts["reactions"],
): Promise<AllVotes | null> {
  if (counted.reduce((sum, { count }) => sum + count, 0) > MOST_LOADED) return Promise.resolve(null);
  const loading =
    loaded.get(counted) ??
    rest.timeline(room, { after: seq - 1, limit: 1, replies: true }).then(
      ({ head, items }) => {
        const item = items.find((one) => one.seq === seq);
        return item ? { head, changes: changesOf(item).sort((a, b) => a.seq - b.seq) } : null;
      },
      () => (loaded.delete(counted), null),
    );
  loaded.set(counted, loading);
  return loading;
}

/** The loaded reactions, continued by those that have arrived since. */
export const continued = ({ head, changes }: AllVotes, live: readonly Entry[]): Entry[] => [
  ...changes,
  ...live.filter(({ seq }) => seq > head),
];
