/**
 * Threads: replies to one message that are read beside the room. A reply of a thread is an entry like every other one: its body says
 * so, and it answers the first message of the thread, never another reply.
 */
import type { Body, Entry, Seq } from "./wire.js";

/** The body of a reply in a thread, for `send` with the first message as `target`. `alsoInRoom`: the room shows it, too. */
export const inThread = (body: Body, alsoInRoom = false): Body => ({ ...body, thread: true, ...(alsoInRoom && { also_in_room: true }) });

/** The first message of the thread that an entry belongs to; null without one. Deleted replies don't say it any more. */
export const threadOf = ({ kind, target, body }: Pick<Entry, "kind" | "target" | "body">): Seq | null =>
  kind === "reply" && body?.["thread"] === true ? (target ?? null) : null;

/** Whether an entry is for readers of its thread alone. */
export const isOnlyInThread = (entry: Pick<Entry, "kind" | "target" | "body">): boolean =>
  threadOf(entry) !== null && entry.body?.["also_in_room"] !== true;
