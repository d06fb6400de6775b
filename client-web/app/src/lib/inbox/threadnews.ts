/** What the replies of a followed thread add to the inbox. Its rows and its badge both follow this rule. Functions without side effects. */
import { isOnlyInThread, type Entry, type FollowedThread, type ListedRoom, type Seq } from "@rookery/sdk";
import type { Overrides } from "./overrides.js";

/** Whether a mention, a reply or a reaction is new. `thread` is missing if the user does not follow it: then it has nothing new. */
export function isNewItem(
  entry: Entry,
  room: Pick<ListedRoom, "id" | "read_seq">,
  thread: FollowedThread | undefined,
  overrides: Overrides | undefined,
): boolean {
  return overrides?.isNew(room.id, entry) ?? entry.seq > (isOnlyInThread(entry) ? (thread?.read_seq ?? Infinity) : room.read_seq);
}

/** The new mentions that only a thread shows, without those that are kept new before its read mark. */
export const newMentionsIn = ({ room, mention_seqs = [], read_seq }: FollowedThread, overrides: Overrides | undefined): Seq[] =>
  mention_seqs.filter((seq) => seq > read_seq && overrides?.get(room, seq)?.unread !== false);

/**
 * Whether the row of a thread's last reply stands for the thread. Once that is done, unread replies without a row need the thread's own.
 * `replies`: those that have rows.
 */
export function isCovered(last: Seq, unread: number, replies: readonly { seq?: Seq | undefined; isNew: boolean }[]): boolean {
  const row = replies.find(({ seq }) => seq === last);
  return !!row && (row.isNew || unread <= replies.filter(({ isNew }) => isNew).length);
}
