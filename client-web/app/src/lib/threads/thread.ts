/** What a thread shows: its pages, and what the room has received since. Functions without side effects. */
import { lastSeq, threadOf, type Entry, type Id, type Seq, type Timeline } from "@rookery/sdk";
import { belongsTo, NOTHING_SHOWN, type Past, type Shown } from "../timeline/past.js";

const repliesAfter = (after: Seq, root: Seq, entries: readonly Entry[]): Entry[] =>
  entries.filter((entry) => entry.seq > after && threadOf(entry) === root);

/** The timeline's replies continue the pages only if none can be missing between them. */
export function showThread(past: Past | null, timeline: Timeline): Shown {
  if (!past?.root || !belongsTo(past, timeline)) return NOTHING_SHOWN;
  const { root, base, end, changes, counts } = past;
  const [hasOlder, hasNewer] = [base > 0, end < Math.max(past.since, timeline.base)];
  const entries = [...(hasOlder ? [] : [root]), ...past.entries, ...(hasNewer ? [] : repliesAfter(end, root.seq, timeline.entries))];
  return {
    ...NOTHING_SHOWN,
    base,
    end: hasNewer ? end : Math.max(end, lastSeq(timeline)),
    entries,
    changes,
    counts,
    later: timeline.entries,
    hasOlder,
    hasNewer,
    blank: false,
  };
}

/** The part of a thread that its room has loaded, for when the server can't be reached. */
export function threadInRoom(root: Seq, room: Shown): Shown {
  const entries = room.entries.filter((entry) => entry.seq === root || threadOf(entry) === root);
  return { ...NOTHING_SHOWN, entries, changes: room.changes, counts: room.counts, later: room.entries };
}

/**
 * The number of replies that are neither deleted nor from blocked users, and the position of the last reply. The server's number is
 * used only while replies are missing, because it may be older than a block.
 */
export function measureThread(root: Seq, past: Past | null, shown: Shown, blocked: ReadonlySet<Id>): { size: number; last: Seq } {
  const { entries, changes, later, hasOlder, hasNewer, blank } = shown;
  const { replies = 0, last_seq = root } = past?.root?.thread ?? {};
  const deleted = new Set([...changes, ...later].flatMap(({ kind, target }) => (kind === "deletion" ? target : [])));
  const count = (all: readonly Entry[]): number =>
    new Set(all.flatMap(({ seq, from, masked }) => (seq === root || masked || deleted.has(seq) || blocked.has(from) ? [] : seq))).size;
  const uncounted = repliesAfter(last_seq, root, [...entries, ...later]);
  return {
    size: blank || hasOlder || hasNewer ? replies + count(uncounted) : count(entries),
    last: Math.max(last_seq, ...uncounted.map(({ seq }) => seq)),
  };
}
