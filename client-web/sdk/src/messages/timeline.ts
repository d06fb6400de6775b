/**
 * The part of a room's log that the client has: consecutive entries, and what to do when some are missing. A state machine
 * without side effects: `(timeline, input) -> [timeline, outputs]`; `timelines.ts` performs the outputs.
 */
import { maskDeleted } from "./fold.js";
import type { Durability, Entries, Entry, Gap, Id, Opened, PageOfLog, Reset, Role, Seq } from "../protocol/wire.js";

/** Larger holes are not filled: the timeline begins anew behind them, and older entries are loaded on demand. */
export const FILL_MOST = 1000;

/** Entries that exist, but are not loaded: above `after` and up to `upto`. */
export interface Hole {
  after: Seq;
  upto: Seq;
}

/** See the top of this file. */
export interface Timeline {
  readonly room: Id;
  /** The incarnation of the room that the entries belong to. Null until the room was opened. */
  readonly incarnation: number | null;
  readonly durability: Durability;
  readonly role: Role | null;
  /** The newest known sequence number. */
  readonly head: Seq;
  /** The position before the first entry in `entries`. */
  readonly base: Seq;
  /** The entries `base + 1`, `base + 2`, … without holes. */
  readonly entries: readonly Entry[];
  /** Entries behind `entries` that are missing and being loaded. */
  readonly hole: Hole | null;
  /** Entries that were received behind the hole, without holes. */
  readonly ahead: readonly Entry[];
  /** The oldest entry that this user may read, if known. */
  readonly first: Seq | null;
  /** The room is open on the current connection. */
  readonly live: boolean;
}

/** Events for a timeline. */
export type TimelineInput =
  | Opened
  | Entries
  | Gap
  | Reset
  /** `fill`: the page was requested to fill the hole. */
  | { type: "page"; page: PageOfLog; fill?: boolean }
  | { type: "disconnected" }
  | { type: "closed" };

/** What has to be done for a timeline. */
export type TimelineOutput =
  /** Load the entries above `after`, at most up to `upto`. */
  | { type: "fill"; after: Seq; upto: Seq }
  /** The room has begun anew: the former entries are invalid. */
  | { type: "reset"; incarnation: number }
  /** The hole was too large to fill. The entries before it were dropped, and can be loaded again. */
  | { type: "skipped"; after: Seq; upto: Seq }
  /** The server left out entries without a `gap`. They are loaded, and the error is reported. */
  | { type: "discontinuity"; after: Seq; next: Seq };

/** The timeline of a room before it is opened. */
export function emptyTimeline(room: Id): Timeline {
  return {
    room,
    incarnation: null,
    durability: "durable",
    role: null,
    head: 0,
    base: 0,
    entries: [],
    hole: null,
    ahead: [],
    first: null,
    live: false,
  };
}

/** The last entry before any hole: the position for a resume. */
export const lastSeq = (timeline: Timeline): Seq => timeline.base + timeline.entries.length;

/** Whether there are older entries to load. */
export const hasOlder = (timeline: Timeline): boolean =>
  timeline.incarnation !== null && timeline.base > 0 && (timeline.first === null || timeline.base >= timeline.first);

type Step = [Timeline, TimelineOutput[]];

/** The timeline after `input`. */
export function reduceTimeline(timeline: Timeline, input: TimelineInput): Step {
  switch (input.type) {
    case "opened":
      return opened(timeline, input);
    case "entries":
      return inLife(timeline, input.incarnation, (same) => entries(same, input.entries));
    case "gap":
      return gap(timeline, input.after, input.upto);
    case "reset":
      return begin(timeline, input.incarnation, input.head, input.head);
    case "page":
      return inLife(timeline, input.page.incarnation, (same) => page(same, input.page, input.fill ?? false));
    // Entries behind a hole are dropped: after the resume they arrive again, in order.
    case "disconnected":
      return [{ ...timeline, hole: null, ahead: [], live: false }, []];
    case "closed":
      return [{ ...timeline, live: false }, []];
  }
}

function opened(timeline: Timeline, frame: Opened): Step {
  const known = timeline.incarnation === frame.incarnation;
  const [next, outputs]: Step =
    known || timeline.incarnation === null
      ? [{ ...timeline, incarnation: frame.incarnation }, []]
      : begin(timeline, frame.incarnation, frame.after, frame.head);
  const told = { ...next, durability: frame.durability, role: frame.role, head: Math.max(next.head, frame.head), live: true };
  if (told.entries.length === 0) return [{ ...told, base: frame.after }, outputs];
  if (frame.after <= lastSeq(told)) return [told, outputs];
  const [filled, more] = missing(told, frame.after);
  return [filled, [...outputs, ...more]];
}

/** Runs `step`. If the event belongs to another incarnation, the timeline begins anew first. */
function inLife(timeline: Timeline, incarnation: number, step: (timeline: Timeline) => Step): Step {
  if (timeline.incarnation === incarnation) return step(timeline);
  if (timeline.incarnation === null) return step({ ...timeline, incarnation });
  const [fresh, outputs] = begin(timeline, incarnation, 0, 0);
  const [next, more] = step(fresh);
  return [next, [...outputs, ...more]];
}

function begin(timeline: Timeline, incarnation: number, base: Seq, head: Seq): Step {
  return [{ ...timeline, incarnation, base, head, entries: [], hole: null, ahead: [], first: null }, [{ type: "reset", incarnation }]];
}

function gap(timeline: Timeline, after: Seq, upto: Seq): Step {
  if (timeline.hole) return [{ ...timeline, hole: { ...timeline.hole, upto: Math.max(upto, timeline.hole.upto) }, ahead: [] }, []];
  if (upto <= lastSeq(timeline)) return [timeline, []];
  if (timeline.entries.length === 0) return [{ ...timeline, base: upto, head: Math.max(timeline.head, upto) }, []];
  return missing(timeline, Math.max(upto, after));
}

/** Entries up to `upto` are missing. */
function missing(timeline: Timeline, upto: Seq): Step {
  const after = lastSeq(timeline);
  if (upto - after > FILL_MOST) {
    return [
      { ...timeline, base: upto, entries: [], hole: null, ahead: [], head: Math.max(timeline.head, upto) },
      [{ type: "skipped", after, upto }],
    ];
  }
  return [{ ...timeline, hole: { after, upto }, head: Math.max(timeline.head, upto) }, [{ type: "fill", after, upto }]];
}

function entries(timeline: Timeline, news: readonly Entry[]): Step {
  let next = timeline;
  const outputs: TimelineOutput[] = [];
  for (const run of runs(news)) {
    const [after, more] = next.hole ? beyond(next, next.hole, run) : append(next, run);
    next = after;
    outputs.push(...more);
  }
  return [masked(next, news), outputs];
}

/** Splits entries into runs of consecutive numbers. */
function runs(news: readonly Entry[]): Entry[][] {
  const all: Entry[][] = [];
  for (const entry of news) {
    const run = all.at(-1);
    if (run && run.at(-1)!.seq + 1 === entry.seq) run.push(entry);
    else all.push([entry]);
  }
  return all;
}

function append(timeline: Timeline, run: Entry[]): Step {
  const last = lastSeq(timeline);
  const fresh = run.filter((entry) => entry.seq > last);
  if (fresh.length === 0) return [timeline, []];
  const head = Math.max(timeline.head, fresh.at(-1)!.seq);
  const start = fresh[0]!.seq;
  // The first entries decide where the timeline begins.
  if (timeline.entries.length === 0 && timeline.base === 0) return [{ ...timeline, base: start - 1, entries: fresh, head }, []];
  if (start === last + 1) return [{ ...timeline, entries: [...timeline.entries, ...fresh], head }, []];
  const fault: TimelineOutput = { type: "discontinuity", after: last, next: start };
  const [holed, outputs] = missing(timeline, start - 1);
  const kept = holed.hole ? { ...holed, ahead: fresh, head } : { ...holed, entries: fresh, head };
  return [kept, [fault, ...outputs]];
}

/** Adds entries behind the hole. If they are not consecutive there, the hole grows. */
function beyond(timeline: Timeline, hole: Hole, run: Entry[]): Step {
  const last = timeline.ahead.at(-1)?.seq ?? hole.upto;
  const fresh = run.filter((entry) => entry.seq > last);
  if (fresh.length === 0) return [timeline, []];
  const head = Math.max(timeline.head, fresh.at(-1)!.seq);
  if (fresh[0]!.seq === last + 1) return [{ ...timeline, ahead: [...timeline.ahead, ...fresh], head }, []];
  const upto = fresh[0]!.seq - 1;
  return [{ ...timeline, hole: { ...hole, upto }, ahead: fresh, head }, [{ type: "discontinuity", after: last, next: upto + 1 }]];
}

/** A page: older entries below the run, or the missing ones above it. */
function page(timeline: Timeline, page: PageOfLog, fill: boolean): Step {
  const told = { ...timeline, head: Math.max(timeline.head, page.head), first: page.first };
  if (page.entries.length > 0 && told.entries.length === 0 && !told.hole && !told.live) {
    return [masked({ ...told, base: page.entries[0]!.seq - 1, entries: page.entries }, page.entries), []];
  }
  const grown = older(told, page.entries);
  const [next, outputs] = fill && grown.hole ? filled(grown, grown.hole, page.entries) : [grown, []];
  return [masked(next, next.entries), outputs];
}

function older(timeline: Timeline, news: readonly Entry[]): Timeline {
  const below = news.filter((entry) => entry.seq <= timeline.base);
  if (below.length === 0 || below.at(-1)!.seq !== timeline.base) return timeline;
  return { ...timeline, base: below[0]!.seq - 1, entries: [...below, ...timeline.entries] };
}

/** Entries of the hole have arrived: closes it, or requests the rest. */
function filled(timeline: Timeline, hole: Hole, news: readonly Entry[]): Step {
  const last = lastSeq(timeline);
  const part = news.filter((entry) => entry.seq > last && entry.seq <= hole.upto);
  if (part[0]?.seq !== last + 1) return giveUp(timeline, hole);
  const run = [...timeline.entries, ...part];
  const after = last + part.length;
  if (after < hole.upto) return [{ ...timeline, entries: run, hole: { ...hole, after } }, [{ type: "fill", after, upto: hole.upto }]];
  return [{ ...timeline, hole: null, ahead: [], entries: [...run, ...timeline.ahead] }, []];
}

/** The server does not return the missing entries, for example because they were removed: begins anew behind them. */
function giveUp(timeline: Timeline, hole: Hole): Step {
  return [
    { ...timeline, base: hole.upto, entries: timeline.ahead, hole: null, ahead: [] },
    [{ type: "skipped", after: hole.after, upto: hole.upto }],
  ];
}

/** The timeline without the bodies that `news` deletes. */
function masked(timeline: Timeline, news: readonly Entry[]): Timeline {
  const entries = maskDeleted(timeline.entries, news);
  return entries === timeline.entries ? timeline : { ...timeline, entries, ahead: maskDeleted(timeline.ahead, news) };
}
