/** Continues the reactions of a page with `counts`, which lists only some of their users. Functions without side effects. */
import { bodyOf, reactionKey, type Entry, type Id, type Seq, type TimelineItem } from "@rookery/sdk";

/** The reactions of an item, and the `head` of its page. */
export interface ReactionCounts {
  head: Seq;
  reactions: NonNullable<TimelineItem["reactions"]>;
}

interface CountedReaction {
  emoji: string;
  /** Those who are known. The reader is never left out. */
  users: Id[];
  /** The number of further users. */
  others: number;
}

/**
 * A message's reactions after its `changes`, which are in order, and may begin before the page's head. The first new entry of a user who is
 * not known is taken to change that user's reaction.
 */
export function countReactions({ head, reactions }: ReactionCounts, changes: readonly Entry[], me: Id): CountedReaction[] {
  const tallyOf = (emoji: string, count: number, users: { user: Id }[]) => ({
    emoji,
    others: count - users.length,
    known: new Map(users.map(({ user }) => [user, true])),
  });
  const all = new Map(reactions.map(({ emoji, count, users }) => [reactionKey(emoji), tallyOf(emoji, count, users)]));
  /** Whether a user had a reaction at the head, as far as earlier entries tell. */
  const before = new Map<string, boolean>();
  for (const change of changes) {
    const body = bodyOf(change, "reaction");
    if (!body) continue;
    const [key, { from, seq }] = [reactionKey(body.emoji), change];
    if (seq <= head) {
      before.set(from + key, !body.remove);
      continue;
    }
    const tally = all.get(key) ?? tallyOf(body.emoji, 0, []);
    all.set(key, tally);
    const wasCounted = from !== me && !tally.known.has(from) && (before.get(from + key) ?? body.remove);
    if (wasCounted && tally.others) tally.others -= 1;
    tally.known.set(from, !body.remove);
  }
  return [...all.values()]
    .map(({ emoji, others, known }) => ({ emoji, others, users: [...known.keys()].filter((user) => known.get(user)) }))
    .filter(({ users, others }) => users.length + others);
}

/** Takes users out of a page's reactions. Those whom the page does not list stay in the counts. */
export function withoutReactors(reactions: ReactionCounts["reactions"], hidden: ReadonlySet<Id> | undefined): ReactionCounts["reactions"] {
  return reactions.map((reaction) => {
    const users = reaction.users.filter(({ user }) => !hidden?.has(user));
    return { ...reaction, users, count: reaction.count - (reaction.users.length - users.length) };
  });
}
