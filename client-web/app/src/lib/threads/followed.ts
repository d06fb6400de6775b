/** Requests parts of the list of followed threads. */
import type { FollowedThread, Id, Rest, Seq } from "@rookery/sdk";

type Source = Pick<Rest, "findFollowedThreads">;

export const keyOf = ({ room, root }: FollowedThread): string => `${room} ${root.seq}`;

/** Adds or replaces threads. The latest reply first. */
export const merged = (known: readonly FollowedThread[], told: readonly FollowedThread[]): FollowedThread[] =>
  [...new Map([...known, ...told].map((thread) => [keyOf(thread), thread])).values()].sort((a, b) => b.last.at - a.last.at);

/** The threads with unread replies. */
export async function requestUnread(rest: Source, cursor?: string): Promise<FollowedThread[]> {
  const { items, next } = await rest.findFollowedThreads({ unread: true, cursor });
  return next ? [...items, ...(await requestUnread(rest, next))] : items;
}

/** Undefined unless the user follows this thread and it has replies. */
export async function requestOne(rest: Source, room: Id, root: Seq): Promise<FollowedThread | undefined> {
  const { items } = await rest.findFollowedThreads({ room, root });
  return items.find((thread) => thread.room === room && thread.root.seq === root);
}
