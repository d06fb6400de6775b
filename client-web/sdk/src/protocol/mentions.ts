/** Whom a message mentions. Its text has `@name`, and its body the ids: so names in a text that mention nobody stay text. */
import { isMessage, type Mentions } from "./bodies.js";
import type { Body, Entry, Id } from "./wire.js";

const NOBODY: Mentions = { users: [], room: false };

/** The body of a message that mentions people, for `send`. */
export function withMentions(text: string, { users = [], room = false }: Partial<Mentions>): Body {
  if (!users.length && !room) return { text };
  return { text, mentions: { ...(users.length && { users: [...new Set(users)] }), ...(room && { room }) } };
}

/** Whom an entry mentions. Only messages and replies mention somebody. */
export function mentionsOf(entry: Pick<Entry, "kind" | "body">): Mentions {
  const mentions = entry.body?.["mentions"] as Partial<Record<keyof Mentions, unknown>> | null | undefined;
  if (!mentions || !isMessage(entry)) return NOBODY;
  const users = Array.isArray(mentions.users) ? mentions.users.filter((user): user is Id => typeof user === "string") : [];
  return { users, room: mentions.room === true };
}

/**
 * A decrypted body that mentions the room only if its sealed body does. The server decides who may mention everybody, and reads only the
 * sealed body's unencrypted copy of `mentions`.
 */
export function withCheckedMentions(body: Body, sealed: Body | undefined): Body {
  const mentionsRoom = (one: Body = {}) => mentionsOf({ kind: "message", body: one }).room;
  return mentionsRoom(body) && !mentionsRoom(sealed) ? { ...body, mentions: { ...(body["mentions"] as object), room: false } } : body;
}

/** Whether an entry mentions this user, by name or with everybody in the room. Nobody mentions themselves. */
export function isMentioned(user: Id, entry: Pick<Entry, "kind" | "body" | "from">): boolean {
  const { users, room } = mentionsOf(entry);
  return entry.from !== user && (room || users.includes(user));
}
