/** Pages of messages as they are now, and how the live stream continues them. Functions without side effects. */
import type { Profile } from "../rest/resources.js";
import type { Body, Entry, Id, Millis, Seq } from "../protocol/wire.js";

/** At most one of `before`, `after` and `around`. Without any, the page has the newest messages. */
export interface TimelineQuery {
  before?: Seq;
  after?: Seq;
  around?: Seq;
  /** Messages, at most 100. Default: 50. */
  limit?: number;
  /** Reads the replies in the thread of this message, instead of the room. */
  thread?: Seq;
  /** A room's page also has the replies that are only in threads. */
  replies?: boolean;
  /** A room's page also has joins, new names and other events. */
  events?: boolean;
  /** Long lists of reactions, joins and leaves come as counts with a few names. */
  counts?: boolean;
  /** The most users that each reaction lists, besides the reader. */
  reactors?: number;
  /** A room's page names some users who have replied in its threads. */
  participants?: boolean;
}

/** Consecutive joins and leaves, from `seq` to `last_seq`. `at` is the time of the first. */
export interface MemberRun {
  seq: Seq;
  last_seq: Seq;
  at: Millis;
  joined: number;
  left: number;
  imported?: boolean;
}

/** A message with its newest edit applied, or an event. */
export interface TimelineItem extends Entry {
  /** The position of that edit. */
  edit_seq?: Seq;
  /** What an edited message was sent with. */
  original?: Body;
  /** Each user comes with the position and the spelling of their reaction. */
  reactions?: { emoji: string; count: number; mine?: boolean; users: { user: Id; seq: Seq; emoji: string }[] }[];
  /** Older reactions are missing, because those of the page exceed 8 MiB. */
  reactions_truncated?: boolean;
  /** The thread that it begins, without deleted replies. */
  thread?: { replies: number; last_seq: Seq; last_at?: Millis };
  /** It is a reply that only its thread shows. */
  thread_only?: boolean;
  /** The newest edit and the reactions of an encrypted message, which the server can't apply. */
  changes?: Entry[];
}

export interface TimelinePage {
  room: Id;
  incarnation: number;
  /** The page includes all changes up to this entry. */
  head: Seq;
  /** The oldest entry that the user may read. */
  first: Seq;
  /** The `before` of the previous page; null if there is none. */
  older: Seq | null;
  /** The `after` of the next page; null if there is none. */
  newer: Seq | null;
  /** Oldest first. */
  items: TimelineItem[];
  /** Other messages that the items answer. */
  quoted: TimelineItem[];
  /** With `counts`: the joins and leaves that are not among the items. */
  runs?: MemberRun[];
  /** With `participants`: for each thread, up to 5 authors of its newest replies, the latest first. */
  participants?: { root: Seq; users: Id[] }[];
  users: Profile[];
  /** Only in a thread, like the next two: its first message. */
  root?: TimelineItem;
  following?: boolean;
  read_seq?: Seq;
}

/** The changes that come with an item, as entries for a `MessageFold`. Adding the same entries from the log changes nothing. */
export const changesOf = ({ seq: target, at, reactions = [], changes = [] }: TimelineItem): Entry[] => [
  ...reactions.flatMap(({ users }) =>
    users.map(({ user, seq, emoji }) => ({ seq, at, from: user, kind: "reaction", target, body: { emoji } })),
  ),
  ...changes,
];

/**
 * Whether an entry may delete an edit, a reaction or a thread's reply that a page has counted, so that the page has to be requested again.
 * `known`: the loaded items and entries, beginning with the oldest. `head`: that of the page.
 */
export const outdatesPage = ({ kind, target = 0 }: Entry, known: readonly Entry[], head: Seq): boolean =>
  kind === "deletion" && target <= head && target > (known[0]?.seq ?? head) && known.find(({ seq }) => seq === target)?.kind !== "message";
