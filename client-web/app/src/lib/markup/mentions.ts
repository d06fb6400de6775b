/** Finds `@name` in texts, and decides whom it can stand for. Functions without side effects. */
import type { Id, Mentions, Profile } from "@rookery/sdk";
import { parseMarkup, type Block, type Inline } from "./markup.js";

/** Stands for everybody, as in `@room`. */
export const EVERYBODY = "room";
/** Users and webhooks also write Slack's words for it. */
export const NAMES_OF_EVERYBODY = [EVERYBODY, "here", "channel", "everyone"];
/** The server takes no more in one message. */
export const MOST_MENTIONED = 50;
/** In rooms with more people, only administrators mention everybody. */
const SMALL_ROOM = 20;

/**
 * Whether all members may mention everybody. Bots don't count. `count`: the server's number of all members, which may be a minute old.
 * `others`: the known members, without the user.
 */
export function isSmallRoom(count: number, others: readonly Pick<Profile, "bot">[]): boolean {
  const bots = others.filter(({ bot }) => bot).length;
  return Math.max(count, others.length + 1) - bots <= SMALL_ROOM;
}

/**
 * Whom `text` begins with, and how long that is. Names may end with a dot or a dash; so may the sentence: the longest name that
 * `find` knows counts.
 */
export function personIn<T>(text: string, find: (name: string) => T | undefined): { person: T; length: number } | null {
  for (let name = text.slice(1).toLowerCase(); name; name = /[._-]$/.test(name) ? name.slice(0, -1) : "") {
    const person = find(name);
    if (person !== undefined) return { person, length: name.length + 1 };
  }
  return null;
}

/**
 * Whom a text names. `people`: their ids by name. A user called `here` keeps that name. `repliedTo`: the author of the message that the
 * text replies to, who is mentioned without a name.
 */
export function namedIn(text: string, people: ReadonlyMap<string, Id>, repliedTo?: Id): Mentions {
  const find = (name: string) => (name === EVERYBODY ? EVERYBODY : (people.get(name) ?? (NAMES_OF_EVERYBODY.includes(name) ? EVERYBODY : undefined)));
  const found = new Set([...(repliedTo ? [repliedTo] : []), ...namesIn(text).flatMap((name) => personIn(name, find)?.person ?? [])]);
  const room = found.delete(EVERYBODY);
  return { users: [...found].slice(0, MOST_MENTIONED), room };
}

/** Those in `now` who are in none of `before`; null if there is nobody. */
export function addedTo(now: Mentions, ...before: Mentions[]): Mentions | null {
  const users = now.users.filter((user) => !before.some((one) => one.users.includes(user)));
  const room = now.room && !before.some((one) => one.room);
  return users.length || room ? { users, room } : null;
}

/** Everything in a message that may be a name. Code is no place for them. */
export function namesIn(text: string): string[] {
  return text.includes("@") ? parseMarkup(text).flatMap(ofBlock) : [];
}

const ofAll = (nodes: Inline[]): string[] =>
  nodes.flatMap((node) => (node.type === "name" ? node.text : node.type !== "link" && "children" in node ? ofAll(node.children) : []));

function ofBlock(block: Block): string[] {
  switch (block.type) {
    case "text": case "heading": return ofAll(block.children);
    case "list": return block.items.flatMap((item) => item.blocks).flatMap(ofBlock);
    case "table": return [block.head, ...block.rows].flat().flatMap(ofAll);
    // Who is quoted was mentioned before.
    case "quote": case "code": case "rule": return [];
  }
}
