/** Changes the text of a scheduled message, or takes it back into its message field. */
import {
  isOnlyInThread,
  mentionsOf,
  textOf,
  threadOf,
  withMentions,
  type Body,
  type Entry,
  type Id,
  type ListedRoom,
  type ScheduledItem,
} from "@rookery/sdk";
import { chat } from "../lib/chat.svelte.js";
import { escaped } from "../lib/commands/syntax.js";
import { drafts } from "../drafts/drafts.svelte.js";
import { addedTo, MOST_MENTIONED } from "../lib/markup/mentions.js";
import { RoomPeople } from "../lib/people/people.js";
import { roomLinks } from "../lib/rooms/roomlinks.svelte.js";
import { isRefused, later } from "./later.svelte.js";
import { obstacleIn, type Obstacle } from "./obstacle.js";
import { groupsFieldFor, groupsOf } from "../team/groups.js";

/** The entry that a scheduled message will become. */
export const entryOf = ({ target, body = {} }: ScheduledItem): Pick<Entry, "kind" | "target" | "body"> =>
  target === undefined ? { kind: "message", body } : { kind: "reply", target, body };

/** Why a message can't be sent as its room is now. */
export function obstacleOf(item: ScheduledItem): Obstacle | null {
  const room = chat.room(item.room);
  return item.type === "message" && room?.role ? obstacleIn(room, entryOf(item)) : null;
}

async function authorsAmong(users: Id[], { room, target }: ScheduledItem): Promise<Id[]> {
  const { items } = users.length && target ? await chat.rookery.rest.messages(room, [target]) : { items: [] };
  return users.filter((user) => user === items[0]?.from || user === chat.room(room)?.peer?.id);
}

/** The item's body with another text, and with the mentions and room links of that text. */
export async function bodyWith(item: ScheduledItem, room: ListedRoom, text: string): Promise<Body> {
  const entry = entryOf(item);
  const people = new RoomPeople(() => room);
  if ((text + textOf(entry)).includes("@")) await Promise.all([people.load(), people.resolve(text), people.resolve(textOf(entry))]);
  await people.resolveGroups(text);
  const named = people.namedIn(text);
  // A reply mentions the author of its target without naming them.
  const others = addedTo(mentionsOf(entry), people.namedIn(textOf(entry)))?.users ?? [];
  // A user group may have lost members since, so its message keeps only that author.
  const unnamed = groupsOf(item.body).length ? await authorsAmong(others, item) : others;
  const mentions = {
    users: [...new Set([...unnamed, ...named.users])].slice(0, MOST_MENTIONED),
    room: named.room && people.mayCallAll && !isOnlyInThread(entry),
  };
  const { mentions: _, groups: __, ...kept } = item.body ?? {};
  return { ...kept, ...withMentions(text, mentions), ...groupsFieldFor(text), ...roomLinks.fieldFor(text) };
}

/** Cancels a message, and adds its text to the draft. The draft is written first, because the response to the deletion may be lost. */
export async function moveToDraft(item: ScheduledItem): Promise<void> {
  const thread = threadOf(entryOf(item));
  const place = thread === null ? item.room : `${item.room}.${thread}`;
  const [target] = thread === null && item.target ? (await chat.rookery.rest.messages(item.room, [item.target])).items : [];
  const before = drafts.get(place);
  const moved = escaped(textOf(entryOf(item)));
  const text = `${before.text}\n`.startsWith(`${moved}\n`) ? before.text : [moved, before.text].filter(Boolean).join("\n");
  drafts.change(place, { text, reply: before.reply ?? (target && { seq: target.seq, from: target.from }) });
  try {
    await later.delete(item.id);
  } catch (error) {
    if (isRefused(error) && drafts.get(place).text === text) drafts.change(place, { text: before.text, reply: before.reply });
    throw error;
  }
}
