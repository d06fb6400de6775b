/**
 * An inbox item is new if it is after the read mark of its room or thread, unless it has a state of its own. The server's counts leave out
 * what is done, and include what is kept new. The badges add the changes that the counts don't have yet. Functions without side effects.
 */
import {
  isImported,
  isMentioned,
  isMessage,
  isOnlyInThread,
  mentionsOf,
  threadOf,
  type Entry,
  type FollowedThread,
  type Id,
  type InboxChange,
  type ListedRoom,
  type Seq,
} from "@rookery/sdk";
import type { Shown } from "../timeline/past.js";

/** The state of an item, with what the badges need to know of its message. It has no text, because it is kept in the browser's storage. */
export interface ItemState {
  room: Id;
  seq: Seq;
  unread: boolean;
  /** The first message of its thread. */
  root: Seq | null;
  /** The room shows it, so it is compared with the room's read mark. */
  isInRoom: boolean;
  isMention: boolean;
  /** A reaction is compared with the room's read mark, but is in no count and in no range. */
  isReaction?: true;
}

export type Range = NonNullable<InboxChange["keep"]>;

/** All messages that a room shows after `after`, up to `upto`, become new or done. */
export interface Span {
  after: Seq;
  upto: Seq;
  unread: boolean;
}

/** The counts of a room at some time, and the states that the server had then. */
export interface Baseline {
  room: Pick<ListedRoom, "head" | "read_seq" | "unread" | "mentions">;
  states: readonly ItemState[];
}

/** A change that the server has not confirmed. Its parts apply in this order. A `span` comes without other parts. */
export interface Change {
  room: Id;
  span?: Span;
  doneUpto?: Seq;
  keep?: Range;
  /** The mentions in `keep` that were loaded. They count before the server has responded. */
  kept?: ItemState[];
  states?: ItemState[];
}

type Place = Pick<ItemState, "root" | "isInRoom" | "isReaction">;

export const keyOf = ({ room, seq }: { room: Id; seq: Seq }): string => `${room} ${seq}`;

export const placeOf = (entry: Pick<Entry, "kind" | "target" | "body">): Place => ({
  root: threadOf(entry),
  isInRoom: !isOnlyInThread(entry),
  ...(entry.kind === "reaction" && { isReaction: true }),
});

export const stateOf = (room: Id, entry: Entry, me: Id, unread: boolean): ItemState => ({
  room,
  seq: entry.seq,
  unread,
  ...placeOf(entry),
  isMention: isMentioned(me, entry),
});

/** A reply that the room shows, too, belongs to the room's ranges, and not to those of its thread. */
export const covers = ({ after, upto, thread }: Range, { seq, root, isInRoom, isReaction }: Place & { seq: Seq }): boolean =>
  !isReaction && seq > after && seq <= upto && (thread === undefined ? isInRoom : !isInRoom && root === thread);

/** Whether a message is an inbox item of the user. Undefined for a reply whose target is not among `loaded`. */
export function isItem(entry: Entry, me: Id, loaded: readonly Entry[] = []): boolean | undefined {
  if (!isMessage(entry) || entry.from === me || entry.masked || isImported(entry)) return false;
  if (isOnlyInThread(entry) ? mentionsOf(entry).users.includes(me) : isMentioned(me, entry)) return true;
  if (entry.kind !== "reply" || threadOf(entry) !== null) return false;
  const target = loaded.find(({ seq }) => seq === entry.target);
  return target && target.from === me;
}

/** The loaded messages of a range that are items or may be. `isComplete`: all messages of the range are loaded. */
export function itemsIn(
  range: Range,
  shown: Pick<Shown, "base" | "end" | "entries" | "hasOlder" | "blank">,
  me: Id,
): { entries: Entry[]; isComplete: boolean } {
  const entries = shown.entries.filter(
    (entry) =>
      entry.seq > range.after && covers(range, { ...placeOf(entry), seq: entry.seq }) && isItem(entry, me, shown.entries) !== false,
  );
  return { entries, isComplete: !shown.blank && (shown.base <= range.after || !shown.hasOlder) && shown.end >= range.upto };
}

export function requestOf({ doneUpto, keep, states = [] }: Change): InboxChange {
  const [done, unread] = [false, true].map((wanted) => states.filter((state) => state.unread === wanted).map(({ seq }) => seq)) as [
    Seq[],
    Seq[],
  ];
  return {
    ...(doneUpto !== undefined && { done_upto: doneUpto }),
    ...(keep && { keep }),
    ...(done.length && { done }),
    ...(unread.length && { unread }),
  };
}

const keptIn = (states: readonly ItemState[], upto: Seq): ItemState[] =>
  states.filter(({ unread, isInRoom, isReaction, seq }) => unread && isInRoom && !isReaction && seq <= upto);

/** The states that the server has reported, with the changes that it has not confirmed. */
export class Overrides {
  readonly #rooms = new Map<Id, Map<Seq, ItemState>>();
  /** Only the server knows all items in these ranges. */
  #ranges: (Range & { room: Id })[] = [];

  /** The spans that are done, of which only the server knows all messages. */
  readonly #spans = new Map<Id, Span>();
  readonly #confirmed: Map<Id, ItemState[]> = new Map();

  /**
   * `baselines`: for the rooms with recent changes. A new count can arrive before or after the confirmation of the change that has caused
   * it, so such a room is counted from its baseline until its log or its read mark moves.
   */
  constructor(
    confirmed: readonly ItemState[] = [],
    changes: readonly Change[] = [],
    private readonly baselines: ReadonlyMap<Id, Baseline> = new Map(),
  ) {
    for (const state of confirmed) this.#confirmed.set(state.room, [...this.confirmedIn(state.room), state]);
    for (const state of confirmed) this.#set(state);
    for (const change of changes) this.#apply(change);
  }

  get all(): ItemState[] {
    return [...this.#rooms.keys()].flatMap((room) => this.in(room));
  }

  in(room: Id): ItemState[] {
    return [...(this.#rooms.get(room)?.values() ?? [])];
  }

  /** The states that the server has. */
  confirmedIn(room: Id): readonly ItemState[] {
    return this.#confirmed.get(room) ?? [];
  }

  get(room: Id, seq: Seq): ItemState | undefined {
    return this.#rooms.get(room)?.get(seq);
  }

  /** Whether an item is new. Undefined if its read mark decides. */
  isNew(room: Id, entry: Entry): boolean | undefined {
    const item = { ...placeOf(entry), seq: entry.seq };
    const span = this.#spans.get(room);
    if (span && covers(span, item)) return false;
    return this.get(room, entry.seq)?.unread ?? (this.#ranges.some((range) => range.room === room && covers(range, item)) || undefined);
  }

  /** The position up to which a room or its threads may have items that stay new when they are read; 0 without any. */
  lastKept(room: Id): Seq {
    return Math.max(
      0,
      ...this.in(room).map(({ unread, seq }) => (unread ? seq : 0)),
      ...this.#ranges.map((range) => (range.room === room ? range.upto : 0)),
    );
  }

  /** The counts of a room, as they will be when the server has all changes. */
  counts(room: Baseline["room"] & { id: Id }): Pick<ListedRoom, "unread" | "mentions"> {
    const { id, head, read_seq } = room;
    const baseline = this.baselines.get(id);
    const isCurrent = baseline?.room.head === head && baseline.room.read_seq === read_seq;
    const { room: counted, states } = isCurrent ? baseline : { room, states: this.confirmedIn(id) };
    const span = this.#spans.get(id);
    const most = span && span.after <= read_seq ? head - span.upto : Infinity;
    const count = (before: number, fits: (state: ItemState) => boolean): number => {
      const included = keptIn(states, read_seq).filter(fits).length;
      const done = this.#moreDone(id, states, (state) => state.isInRoom && !state.isReaction && state.seq > read_seq && fits(state));
      // A count may lack the kept items: that of an old room, and any while a read mark waits.
      return Math.max(0, Math.min(most, before - included - done)) + this.kept(id, read_seq).filter(fits).length;
    };
    return { unread: count(counted.unread, () => true), mentions: count(counted.mentions ?? 0, ({ isMention }) => isMention) };
  }

  /** The new messages that a room shows, up to a position. */
  kept(room: Id, upto: Seq): ItemState[] {
    return keptIn(this.in(room), upto);
  }

  /** A thread with the `unread` that it will have when the server has all changes. */
  withTicks(thread: FollowedThread): FollowedThread {
    const { room, root, read_seq, unread } = thread;
    const done = this.#moreDone(room, this.confirmedIn(room), (state) => state.root === root.seq && state.seq > read_seq);
    return done ? { ...thread, unread: Math.max(0, unread - done) } : thread;
  }

  /** The new items that only their thread shows. */
  get keptInThreads(): (ItemState & { root: Seq })[] {
    return this.all.filter((state): state is ItemState & { root: Seq } => state.unread && !state.isInRoom);
  }

  /** Adds the threads with new items to those with unread replies, each thread once. */
  withKeptThreads(unread: readonly FollowedThread[]): { room: Id }[] {
    const all = [
      ...unread.map(({ room, root }) => ({ room, seq: root.seq })),
      ...this.keptInThreads.map(({ room, root }) => ({ room, seq: root })),
    ];
    return [...new Map(all.map((thread) => [keyOf(thread), thread])).values()];
  }

  /** How many more of the fitting items are done now than in `before`. */
  #moreDone(room: Id, before: readonly ItemState[], fits: (state: ItemState) => boolean): number {
    const count = (states: readonly ItemState[]): number => states.filter((state) => !state.unread && fits(state)).length;
    return count(this.in(room)) - count(before);
  }

  #apply({ room, span, doneUpto, keep, kept = [], states = [] }: Change): void {
    if (span) {
      for (const state of this.in(room)) if (covers(span, state)) this.#set({ ...state, unread: span.unread });
      if (span.unread) this.#spans.delete(room);
      else this.#spans.set(room, span);
    }
    if (doneUpto !== undefined) {
      for (const { unread, seq } of this.in(room)) if (unread && seq <= doneUpto) this.#rooms.get(room)!.delete(seq);
      this.#ranges = this.#ranges
        .map((range) => (range.room === room ? { ...range, after: Math.max(range.after, doneUpto) } : range))
        .filter(({ after, upto }) => after < upto);
    }
    if (keep) this.#ranges.push({ ...keep, room });
    for (const state of kept) if (!this.get(room, state.seq)) this.#set(state);
    for (const state of states) this.#set(state);
  }

  #set(state: ItemState): void {
    this.#rooms.set(state.room, (this.#rooms.get(state.room) ?? new Map<Seq, ItemState>()).set(state.seq, state));
  }
}
