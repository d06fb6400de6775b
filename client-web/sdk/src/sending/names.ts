/** Mentions by name. Only the server knows all members of a large room, so it is asked before the message is sent. */
import { isMessage } from "../protocol/bodies.js";
import type { Refusal } from "../protocol/refusal.js";
import type { Body, Id } from "../protocol/wire.js";
import type { Profile } from "../rest/resources.js";
import type { Rest } from "../rest/rest.js";
import type { Pending } from "./pending.js";

/** The server accepts no more in one message. */
const MOST_MENTIONED = 50;

type Mentioning = { mentions?: { users?: Id[]; unresolved?: string[]; unresolvedGroups?: string[] } };
/** A `Rookery`. */
type Asking = { rest: Rest; isEncrypted(room: Id): Promise<boolean> };

/**
 * A body for `Rookery.send` or `files.send` that also mentions the members with these names: at most 50, as written after `@`. The message
 * waits in the outbox until they are looked up, also while the client is offline.
 */
export const withNames = (body: Body, names: readonly string[]): Body =>
  names.length ? { ...body, mentions: { ...(body as Mentioning).mentions, unresolved: names } } : body;

/**
 * Returns the body to send for a message from `withGroupNames`. The message's body already mentions the members from `withNames`. A
 * `Refusal` counts like the server's refusal of the message, so the outbox calls the function again after a transient error.
 */
export type GroupResolver = (message: { local: string; room: Id; body: Body }, names: readonly string[]) => Promise<Body>;

/** As `withNames`, for names that may stand for user groups. The message waits until the client's option `resolveGroups` has expanded them. */
export const withGroupNames = (body: Body, names: readonly string[]): Body =>
  names.length ? { ...body, mentions: { unresolved: [], ...(body as Mentioning).mentions, unresolvedGroups: names } } : body;

export const unresolvedIn = (pending: Pending) => isMessage(pending) && (pending.body as Mentioning).mentions?.unresolved;

/** The members whom at most 50 names stand for, by name. */
export async function findMentioned(client: Asking, room: Id, names: readonly string[]): Promise<Map<string, Profile>> {
  const { rest } = client;
  // The server must not learn the words of an encrypted room, whose members fit into one page.
  const isSecret = await client.isEncrypted(room);
  const { items } = await rest.findMembers(room, { limit: 100, names: isSecret ? "" : names.join() });
  const forms = new Set(names.flatMap((name) => [name, name.replace(/[._-]+$/, "")]).map((name) => name.toLowerCase()));
  return new Map(
    items.filter(({ user, matched }) => matched || forms.has(user.name)).map(({ user, matched = user.name }) => [matched, user]),
  );
}

/** As `withNames`, but looks the names up now: for a body that does not pass through the outbox. */
export async function withMentioned(client: Asking, room: Id, body: Body, names: readonly string[]): Promise<Body> {
  const { mentions: { unresolved: _, unresolvedGroups: __, ...mentions } = {}, ...rest } = body as Mentioning;
  // A user who may not read the members may not send either, and learns why from that refusal.
  const found = names.length ? await findMentioned(client, room, names).catch(unlessForbidden) : [];
  for (const [, { id }] of found) mentions.users = [...new Set(mentions.users).add(id)].slice(0, MOST_MENTIONED);
  return Object.keys(mentions).length ? { ...rest, mentions } : rest;
}

/** The body to send, or an error code. */
export function resolveNames(client: Asking, { local, room, body }: Pending, resolveGroups?: GroupResolver): Promise<Body | string> {
  const { unresolved = [], unresolvedGroups } = (body as Mentioning).mentions ?? {};
  return withMentioned(client, room, body, unresolved)
    .then((body) => (unresolvedGroups && resolveGroups ? resolveGroups({ local, room, body }, unresolvedGroups) : body))
    .catch(({ code = "other" }: Refusal) => (code === "unreachable" ? "unavailable" : code));
}

function unlessForbidden(error: Refusal): never[] {
  if (error.status !== 403) throw error;
  return [];
}
