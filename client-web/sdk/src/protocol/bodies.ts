/** What the entries of each kind contain. Applications may add fields, and anybody may send anything: so bodies are checked. */
import { defined } from "../runtime/defined.js";
import type { FileInfo } from "../files/fileinfo.js";
import type { WithOwnData } from "./owndata.js";
import type { Body, Entry, Id, MembershipChange, RoomChange } from "./wire.js";

/** The users that a message mentions. */
export interface Mentions {
  /** At most 50 users. */
  users: Id[];
  /** Everybody in the room, as `@room`. In rooms of more than 20 people (bots don't count), only administrators may send it. */
  room: boolean;
}

/** In rooms without `external_id`, anybody can write `trusted`. */
export interface TextBody extends WithOwnData<"message"> {
  /** May be empty if there are files. */
  text: string;
  /** `filesOf` checks them. An edit repeats those that the message keeps. */
  files?: FileInfo[];
  /** Only in messages and replies: edits mention nobody. `mentionsOf` checks it. */
  mentions?: Partial<Mentions>;
}
export interface ReactionBody {
  emoji: string;
  /** The reaction is taken back. */
  remove?: boolean;
}
/** The bodies by kind. */
export interface Bodies {
  message: TextBody;
  reply: TextBody;
  edit: TextBody;
  deletion: object;
  reaction: ReactionBody;
  membership: MembershipChange;
  room: RoomChange;
}

/** Whether people see an entry as a message of its own, unlike an edit or a reaction. */
export const isMessage = ({ kind }: Pick<Entry, "kind">): boolean => kind === "message" || kind === "reply";

const originalTime = (body: Body | undefined): unknown => (body?.["imported"] as Body | undefined)?.["at"];

/** Whether an import has added an entry. It is history: never unread, and nothing to answer. */
export const isImported = ({ body }: Pick<Entry, "body">): boolean => typeof originalTime(body) === "number";

/** The time to show. For an imported entry, that may be before its `at`, which never decreases in a room. */
export const writtenAt = (entry: Pick<Entry, "at" | "body">): number =>
  isImported(entry) ? (originalTime(entry.body) as number) : entry.at;

/** Whether a message leaves its author's read mark in place, as an automatic reply or a scheduled message does. */
export const keepsReadMark = ({ body }: Pick<Entry, "body">): boolean => body?.["mark_read"] === false;

/** Whether an entry ends a user's membership. */
export function removesUser(entry: Entry, user: Id): boolean {
  const body = bodyOf(entry, "membership");
  return body?.user === user && ["left", "kicked", "banned"].includes(body.change);
}

/** The text of a body; other bodies have none. */
export function textOf({ body }: Pick<Entry, "body">): string {
  const text = body?.["text"];
  return typeof text === "string" ? text : "";
}

/** The texts that a body of each kind must have. */
const REQUIRED: Record<keyof Bodies, string[]> = {
  message: ["text"],
  reply: ["text"],
  edit: ["text"],
  deletion: [],
  reaction: ["emoji"],
  membership: ["user", "change"],
  room: [],
};

/** The body of an entry, if it is of this kind and has what such a body must have. Deleted entries have none. */
export function bodyOf<K extends keyof Bodies>(entry: Pick<Entry, "kind" | "body">, kind: K): Bodies[K] | null {
  const { body } = entry;
  if (entry.kind !== kind || !body) return null;
  const isComplete = REQUIRED[kind].every((field) => typeof body[field] === "string");
  return isComplete ? (body as unknown as Bodies[K]) : null;
}

/** The body of a message after an edit: whom it mentions and where it is shown stay as they were, and so does `trusted` if the edit has none. */
export function editedBody(original: Body | undefined, edit: Body): Body {
  const { mentions, thread, also_in_room, imported, trusted } = original ?? {};
  return defined({ trusted, ...edit, mentions, thread, also_in_room, imported });
}

/** The fields that mark a call, a poll and user groups, if they still apply when the message has this text: a call ends with its link. */
export function conventionsFor(text: string, { call, groups, poll }: Body = {}): Body {
  const { url } = Object(call) as Body;
  return { ...(typeof url === "string" && text.includes(url) && { call }), ...(!!groups && { groups }), ...(!!poll && { poll }) };
}

/** The body of an edit that changes some fields, and keeps the message's files, own data, hidden previews and {@link conventionsFor conventions}. */
export function completeEdit(current: Body, change: Body): Body {
  const { files, data, previews } = current;
  return defined({ files, data, previews, ...conventionsFor(textOf({ body: change }), current), ...change });
}

/** Reactions with the same key are one. Keyboards differ in whether they add the selector that asks for colour, as in ❤ and ❤️. */
export const reactionKey = (emoji: string): string => emoji.replace(/[\ufe0e\ufe0f]/g, "");
