/**
 * What the message list of a room shows: the SDK's live timeline, with pages of messages before it. After a jump to an old message,
 * the pages are apart from the timeline until they have grown up to it. Functions without side effects.
 */
import {
  changesOf,
  lastSeq,
  type Entry,
  type Hole,
  type Id,
  type Seq,
  type Timeline,
  type TimelineItem,
  type TimelinePage,
} from "@rookery/sdk";

/** Consecutive entries of the log, `base + 1`, `base + 2`, …, as the copy for the next visit stores them. */
export interface Excerpt {
  readonly incarnation: number;
  readonly base: Seq;
  readonly entries: readonly Entry[];
  /** The oldest entry that this user may read. */
  readonly first: Seq;
}

/** A page's messages with their reactions. */
export type PageCounts = Pick<TimelinePage, "head" | "items">;

/** The thread of a page's message, with the page's `participants`. */
export type PageThread = NonNullable<TimelineItem["thread"]> & { users?: Id[] | undefined };

/** The kind of an entry that stands for a run of joins and leaves, and has the fields of a `MemberRun`. No server sends it. */
export const RUN = " run";

/** Adjacent pages: all messages after `base`, up to `end`. */
export interface Past extends Excerpt {
  readonly end: Seq;
  readonly entries: readonly TimelineItem[];
  /** Their reactions, and the edits of encrypted ones. */
  readonly changes: readonly Entry[];
  /** What the pages have counted instead of listing it, in the order in which they were loaded. */
  readonly counts?: readonly PageCounts[] | undefined;
  /** The first message of a thread. */
  readonly root?: TimelineItem | undefined;
  /** The room's head when the first page was loaded. Later changes have to come from the timeline. */
  readonly since: Seq;
  /** The room's head when the last page was loaded. */
  readonly head: Seq;
}

/** What the message list shows. */
export interface Shown {
  readonly base: Seq;
  readonly end: Seq;
  /** In order, with all messages after `base`, up to `end`. */
  readonly entries: readonly TimelineItem[];
  /** The changes that came with pages. */
  readonly changes: readonly Entry[];
  readonly counts?: Past["counts"];
  /** Entries of the timeline that are not shown, but may change those that are. */
  readonly later: readonly Entry[];
  /** Missed entries behind `entries` that are being loaded, and those behind them. */
  readonly hole: Hole | null;
  readonly ahead: readonly Entry[];
  readonly hasOlder: boolean;
  /** Newer entries exist that are not shown. */
  readonly hasNewer: boolean;
  /** Nothing was loaded yet. */
  readonly blank: boolean;
}

export const NOTHING_SHOWN: Shown = {
  base: 0,
  end: 0,
  entries: [],
  changes: [],
  later: [],
  hole: null,
  ahead: [],
  hasOlder: false,
  hasNewer: false,
  blank: true,
};

/** Whether the pages are of the same log as the timeline. */
export const belongsTo = (past: Past, { incarnation }: Timeline): boolean => incarnation === null || past.incarnation === incarnation;

/** Whether the timeline shows that a restore has lost an entry that was received before the room was opened. */
export function isLost({ seq, at }: Entry, { live, head, base, entries }: Timeline): boolean {
  const now = entries[seq - base - 1];
  return live && (now ? now.at !== at : seq > head);
}

/**
 * The past and the timeline as one, if nothing is missing between them; otherwise the past alone. A timeline that is being
 * opened may still end where it did at the last visit, and the past may reach further.
 */
export function show(past: Past | null, timeline: Timeline): Shown {
  const { base, entries, hole, ahead } = timeline;
  const [known, end] = [timeline.incarnation !== null, lastSeq(timeline)];
  if (!past || !belongsTo(past, timeline))
    return { ...NOTHING_SHOWN, base, end, entries, hole, ahead, hasOlder: known && base > 0, blank: entries.length === 0 };
  const hasNewer = Math.max(past.head, timeline.head, end) > past.end;
  const from = (base: Seq) => ({
    ...NOTHING_SHOWN,
    base,
    end: past.end,
    changes: past.changes,
    counts: past.counts,
    hasOlder: base > 0 && base >= past.first,
    blank: false,
  });
  if (!known || past.end < base || past.base > end) return { ...from(past.base), entries: past.entries, later: entries, hasNewer };
  const all = [...past.entries.filter(({ seq }) => seq <= base), ...entries, ...past.entries.filter(({ seq }) => seq > end)];
  const joined = { ...from(Math.min(base, past.base)), entries: all };
  if (past.end <= end) return { ...joined, end, hole, ahead };
  if (!hole) return { ...joined, hasNewer };
  if (past.end < hole.upto) return { ...joined, hole: { after: past.end, upto: hole.upto }, ahead };
  return { ...joined, end: Math.max(past.end, hole.upto + ahead.length), entries: [...all, ...ahead.slice(past.end - hole.upto)] };
}

export function fromExcerpt(excerpt: Excerpt): Past {
  const end = excerpt.base + excerpt.entries.length;
  return { ...excerpt, end, changes: [], since: end, head: end };
}

/** A past with only this page. */
export function fromPage({ incarnation, head, first, older, newer, items, root, runs = [], participants = [] }: TimelinePage): Past {
  const users = new Map(participants.map(({ root, users }) => [root, users]));
  const bare = ({ changes: _, reactions: __, ...item }: TimelineItem): TimelineItem & { thread?: PageThread } =>
    item.thread ? { ...item, thread: { ...item.thread, users: users.get(item.seq) } } : item;
  const all = root ? [root, ...items] : items;
  const entries = [...items.map(bare), ...runs.map((run) => ({ ...run, from: "", kind: RUN }))].sort((a, b) => a.seq - b.seq);
  return {
    incarnation,
    first,
    head,
    since: head,
    base: (older ?? 1) - 1,
    end: newer ?? head,
    entries,
    root: root && bare(root),
    changes: all.flatMap(changesOf),
    counts: [{ head, items: all }],
  };
}

/** Adds a page that touches or overlaps the past. Another page replaces it. */
export function grow(past: Past | null, page: Past): Past {
  if (!past || past.incarnation !== page.incarnation || page.end < past.base || page.base > past.end) return page;
  // A run can't be divided where the two overlap.
  if (
    page.entries.some(({ seq, last_seq = 0 }: Entry & { last_seq?: Seq }) =>
      [past.base, past.end].some((edge) => seq <= edge && edge < last_seq),
    )
  )
    return page;
  return {
    ...page,
    since: Math.min(past.since, page.since),
    base: Math.min(past.base, page.base),
    end: Math.max(past.end, page.end),
    entries: [...page.entries.filter(({ seq }) => seq <= past.base), ...past.entries, ...page.entries.filter(({ seq }) => seq > past.end)],
    changes: [...past.changes, ...page.changes],
    counts: [...(past.counts ?? []), ...(page.counts ?? [])],
  };
}

/** Everything that a past holds, beginning with its oldest message. */
export const entriesIn = ({ root, entries, changes }: Past): Entry[] => [...(root ? [root] : []), ...entries, ...changes];

/** A past with other forms of its entries, such as masked or decrypted ones. */
export const withEntries = (past: Past, replace: (entries: readonly Entry[]) => readonly Entry[]): Past => ({
  ...past,
  root: past.root && replace([past.root])[0],
  entries: replace(past.entries),
  changes: replace(past.changes),
});
