/** Counts the votes of a poll, which are reactions. Functions without side effects. */
import { bodyOf, reactionKey, type Entry, type Id } from "@rookery/sdk";
import type { Reaction } from "../lib/timeline/lines.js";
import { isOption, type Option, type Poll } from "./poll.js";

/** A reaction, or its removal. */
export interface Vote {
  user: Id;
  emoji: string;
  remove?: boolean | undefined;
}

export interface Result extends Option {
  /** The voters who are known by name. */
  users: Id[];
  count: number;
}

/** The keys of the options with which each user has reacted, the newest last. */
export type Ballots = ReadonlyMap<Id, readonly string[]>;

export const votesIn = (entries: readonly Pick<Entry, "kind" | "from" | "body">[]): Vote[] =>
  entries.flatMap((entry) => {
    const body = bodyOf(entry, "reaction");
    return body ? { user: entry.from, emoji: body.emoji, remove: body.remove } : [];
  });

/** `votes` are in the order of the log. */
export function ballotsOf(poll: Poll, votes: readonly Vote[]): Ballots {
  const ballots = new Map<Id, string[]>();
  for (const { user, emoji, remove } of votes.filter(({ emoji }) => isOption(poll, emoji))) {
    const key = reactionKey(emoji);
    const chosen = [...(ballots.get(user) ?? []).filter((one) => one !== key), ...(remove ? [] : [key])];
    if (chosen.length) ballots.set(user, chosen);
    else ballots.delete(user);
  }
  return ballots;
}

/** In a poll with one choice, only a user's newest reaction counts. `unnamed`: reactions whose `others` are not in the ballots. */
export function tally({ options, multiple }: Poll, ballots: Ballots, unnamed: readonly Reaction[] = []): Result[] {
  return options.map((option) => {
    const key = reactionKey(option.emoji);
    const users = [...ballots].filter(([, chosen]) => (multiple ? chosen.includes(key) : chosen.at(-1) === key)).map(([user]) => user);
    return { ...option, users, count: users.length + (unnamed.find(({ emoji }) => reactionKey(emoji) === key)?.others ?? 0) };
  });
}

/** The reactions to send when a user presses an option. Their order never lets another option count in between. */
export function toggled({ options, multiple }: Poll, chosen: readonly string[], emoji: string): Omit<Vote, "user">[] {
  const key = reactionKey(emoji);
  if (multiple) return [{ emoji, remove: chosen.includes(key) }];
  const others = options
    .filter((option) => option.emoji !== emoji && chosen.includes(reactionKey(option.emoji)))
    .map(({ emoji }) => ({ emoji, remove: true }));
  return chosen.at(-1) === key ? [...others, { emoji, remove: true }] : [{ emoji, remove: false }, ...others];
}
