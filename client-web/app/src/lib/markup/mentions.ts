/** Finds `@name` in texts, and decides whom it can stand for. Functions without side effects. */
import type { Id, Mentions, Profile } from "@rookery/sdk";
import { hasUserName } from "../people/profiles.js";
import { fold } from "../search/fold.js";
import { parseMarkup, type Block, type Inline } from "./markup.js";

/** Stands for everybody, as in `@room`. */
export const EVERYBODY = "room";
/** Users and webhooks also write Slack's words for it. */
export const NAMES_OF_EVERYBODY = [EVERYBODY, "here", "channel", "everyone"];
/** The server takes no more in one message. */
export const MOST_MENTIONED = 50;
/** In rooms with more people, only administrators mention everybody, unless the room's permissions say otherwise. */
export const SMALL_ROOM = 20;

/**
 * Whether all members may mention everybody. Bots don't count. `count`: the server's number of all members, which may be a minute old.
 * `others`: the known members, without the user.
 */
export function isSmallRoom(count: number, others: readonly Pick<Profile, "bot">[]): boolean {
  const bots = others.filter(({ bot }) => bot).length;
  return Math.max(count, others.length + 1) - bots <= SMALL_ROOM;
}

type Named = Pick<Profile, "name" | "display_name" | "external" | "system">;

/** Such as `zoe.oneil` for "Zoë O'Neil"; undefined if the display name can't follow an `@`. */
export function aliasOf({ display_name }: Named): string | undefined {
  const alias =
    fold(display_name)
      .replace(/['’]/g, "")
      .match(/[\p{L}\p{N}]+/gu)
      ?.join(".") ?? "";
  return /^[a-z\d.]{1,32}$/.test(alias) && !NAMES_OF_EVERYBODY.includes(alias) ? alias : undefined;
}

/**
 * People by the names that mention them. A backend's users have generated user names, so they also get an alias from their display name,
 * unless it could stand for somebody else. Aliases come first.
 */
export function byMentionName<T extends Named>(people: readonly T[]): Map<string, T> {
  const aliases = new Map<string, T | null>();
  for (const person of people) {
    const alias = !hasUserName(person) && aliasOf(person);
    if (alias) aliases.set(alias, aliases.has(alias) ? null : person);
  }
  const unique = [...aliases].flatMap(([alias, person]) => (person ? [[alias, person] as const] : []));
  return new Map([...unique, ...people.map((person) => [person.name, person] as const)]);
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
  const find = (name: string) =>
    name === EVERYBODY ? EVERYBODY : (people.get(name) ?? (NAMES_OF_EVERYBODY.includes(name) ? EVERYBODY : undefined));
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
    case "text":
    case "heading":
      return ofAll(block.children);
    case "list":
      return block.items.flatMap((item) => item.blocks).flatMap(ofBlock);
    case "table":
      return [block.head, ...block.rows].flat().flatMap(ofAll);
    // Who is quoted was mentioned before.
    case "quote":
    case "code":
    case "rule":
      return [];
  }
}
