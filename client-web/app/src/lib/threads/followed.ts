/** The list of followed threads. Functions without side effects. */
import type { FollowedThread, Id, Seq } from "@rookery/sdk";

/** A read mark of a thread, or whether the user follows it. */
export interface ThreadChange {
  room: Id;
  root: Seq;
  read?: Seq;
  /** How many replies after `read` are unread, up to the reply `upto`. */
  left?: { unread: number; upto: Seq };
  following?: boolean;
}

/** As in the view. */
export const keyOf = ({ room, root }: FollowedThread): string => `${room}/${root.seq}`;

/** Adds or replaces threads. The latest reply first. */
export const merged = (known: readonly FollowedThread[], told: readonly FollowedThread[]): FollowedThread[] =>
  [...new Map([...known, ...told].map((thread) => [keyOf(thread), thread])).values()].sort((a, b) => b.last.at - a.last.at);

/** What remains of the earlier threads after a snapshot of only the unread ones. `isCut`: that snapshot lacks some unread threads. */
export const asRead = (earlier: readonly FollowedThread[], isCut: boolean): FollowedThread[] =>
  earlier
    .filter(({ unread }) => !(isCut && unread))
    .map((thread) => (thread.unread ? { ...thread, unread: 0, mention_seqs: [], read_seq: thread.last.seq } : thread));

/** The threads as they will be when the server has these changes. */
export function withChanges(threads: readonly FollowedThread[], changes: readonly ThreadChange[]): FollowedThread[] {
  return threads.flatMap((thread) => {
    const own = changes.filter(({ room, root }) => room === thread.room && root === thread.root.seq);
    const read = Math.max(...own.map(({ read = 0 }) => read));
    if (own.some(({ following }) => following === false)) return [];
    if (read <= thread.read_seq) return thread;
    const left = own.find(({ left }) => left && left.upto >= thread.last.seq)?.left?.unread ?? Infinity;
    return { ...thread, read_seq: read, unread: read >= thread.last.seq ? 0 : Math.min(thread.unread, left) };
  });
}
