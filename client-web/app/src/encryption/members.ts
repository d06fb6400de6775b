/** Who is in a room according to the server, to compare with who has its keys. */
import type { Id, ListedRoom, Profile } from "@rookery/sdk";
import type { PersonStatus } from "@rookery/sdk/encryption";
import { chat } from "../lib/chat.svelte.js";

/** Most people in an encrypted room: one page of members. */
export const MOST_PEOPLE = 100;

export interface Members {
  /** Without the user. */
  others: Profile[];
  /** Those of them who have not joined yet. Only administrators learn of them. */
  invited: Id[];
  isTooMany: boolean;
}

export async function loadMembers({ id, peer, people, role }: ListedRoom): Promise<Members> {
  const { rest, me } = chat.rookery;
  if (peer) return { others: [peer], invited: [], isTooMany: false };
  const [joined, invited] = await Promise.all([rest.members(id), role === "member" ? null : rest.members(id, null, "invited")]);
  const all = [...[...joined.items, ...(invited?.items ?? [])].map(({ user }) => user), ...(people ?? [])];
  const others = [...new Map(all.map((one) => [one.id, one])).values()].filter((one) => one.id !== me);
  chat.rookery.people.learn(others);
  const hasMore = !!joined.next && (await rest.members(id, joined.next)).items.length > 0;
  return { others, invited: invited?.items.map(({ user }) => user.id) ?? [], isTooMany: hasMore || others.length >= MOST_PEOPLE };
}

/** Whether somebody can read the room without being in its list of members. */
export function isUnlisted({ user, standing }: PersonStatus, { others }: Members): boolean {
  return ["member", "without_history"].includes(standing) && user !== chat.me?.id && !others.some(({ id }) => id === user);
}
