/**
 * The entries of a room that its message list shows: the SDK's live timeline, with pages of the log before it. After a jump
 * to an old message, the pages are apart from the timeline until they have grown up to it. Functions without side effects.
 */
import type { Entry, Hole, PageOfLog, Seq, Timeline } from "@rookery/sdk";

/** Consecutive entries that were loaded page by page: `base + 1`, `base + 2`, … */
export interface Past {
  readonly incarnation: number;
  readonly base: Seq;
  readonly entries: readonly Entry[];
  /** The oldest entry that this user may read. */
  readonly first: Seq;
  /** The newest entry of the room when the last page was loaded. */
  readonly head?: Seq;
}

/** What the message list shows. */
export interface Shown {
  readonly base: Seq;
  /** Consecutive entries from `base + 1`. */
  readonly entries: readonly Entry[];
  /** Missed entries behind `entries` that are being loaded, and those behind them. */
  readonly hole: Hole | null;
  readonly ahead: readonly Entry[];
  readonly hasOlder: boolean;
  /** Newer entries exist that are not shown. */
  readonly hasNewer: boolean;
  /** Nothing was loaded yet. */
  readonly blank: boolean;
}

const endOf = (past: Past): Seq => past.base + past.entries.length;

/**
 * The past and the timeline as one, if nothing is missing between them; otherwise the past alone. A timeline that is being
 * opened may still end where it did at the last visit, and the past may reach further.
 */
export function show(past: Past | null, timeline: Timeline): Shown {
  const { base, entries, hole, ahead } = timeline;
  const known = timeline.incarnation !== null;
  if (!past || (known && past.incarnation !== timeline.incarnation)) {
    return { base, entries, hole, ahead, hasOlder: known && base > 0, hasNewer: false, blank: entries.length === 0 };
  }
  const [end, pastEnd] = [base + entries.length, endOf(past)];
  const head = Math.max(past.head ?? 0, timeline.head, end);
  const hasOlder = (from: Seq) => from > 0 && from >= past.first;
  if (!known || pastEnd < base || past.base > end) {
    return { base: past.base, entries: past.entries, hole: null, ahead: [], hasOlder: hasOlder(past.base), hasNewer: head > pastEnd, blank: false };
  }
  const first = Math.min(base, past.base);
  const before = past.entries.slice(0, base - first);
  const all = before.length ? [...before, ...entries] : entries;
  if (pastEnd <= end) return { base: first, entries: all, hole, ahead, hasOlder: hasOlder(first), hasNewer: false, blank: false };
  const longer = [...all, ...past.entries.slice(end - past.base)];
  const common = { base: first, hasOlder: hasOlder(first), blank: false };
  if (!hole) return { ...common, entries: longer, hole, ahead, hasNewer: head > pastEnd };
  if (pastEnd < hole.upto) return { ...common, entries: longer, hole: { after: pastEnd, upto: hole.upto }, ahead, hasNewer: false };
  return { ...common, entries: [...longer, ...ahead.slice(pastEnd - hole.upto)], hole: null, ahead: [], hasNewer: false };
}

/** A past that begins with this page. `end`: the position of its end, if the page is empty. */
export function fromPage(page: PageOfLog, end: Seq): Past {
  const base = page.entries.length ? page.entries[0]!.seq - 1 : end;
  return { incarnation: page.incarnation, base, entries: page.entries, first: page.first, head: page.head };
}

/** Adds a page that ends or begins where the past begins or ends. Another page replaces it. */
export function grow(past: Past | null, page: PageOfLog): Past | null {
  const [first, last] = [page.entries[0], page.entries.at(-1)];
  // Without older entries, whatever `first` says: the user may read nothing older.
  if (!first || !last) return past && { ...past, first: past.base + 1 };
  if (!past || past.incarnation !== page.incarnation) return fromPage(page, 0);
  const older = page.entries.filter((entry) => entry.seq <= past.base);
  const newer = page.entries.filter((entry) => entry.seq > endOf(past));
  const touches = last.seq >= past.base && first.seq <= endOf(past) + 1;
  if (!touches) return fromPage(page, 0);
  return { ...past, first: page.first, head: page.head, base: past.base - older.length, entries: [...older, ...past.entries, ...newer] };
}
