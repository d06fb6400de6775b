/** `#room` in the text of a message. Functions without side effects. */
import type { Body, Id } from "@rookery/sdk";
import { withoutAccents } from "../search/fold.js";

const SEPARATORS = /[^\p{L}\p{M}\p{N}]+/u;
/** Not within a word, a path or an entity: `C#x`, `a/#b`, `&#x41;`. */
const TAG = /(?<![\p{L}\p{N}/&#])(#[\p{L}\p{M}\p{N}]+(?:[_-]+[\p{L}\p{M}\p{N}]+)*)/u;
const ID = /^[0-9a-f]{32}$/;

/** How a room is written: "Old Mill" as `#Old-Mill`. */
export const tagOf = (name: string): string => `#${name.split(SEPARATORS).filter(Boolean).join("-")}`;

/** The same for a room's name and for all spellings of its tag. */
export const keyOf = (nameOrTag: string): string => withoutAccents(tagOf(nameOrTag).slice(1));

/** A text in pieces. Those that name a room which `find` knows by its key have that room. */
export function splitAtTags(text: string, find: (key: string) => Id | undefined): { text: string; room?: Id | undefined }[] {
  if (!text.includes("#")) return [{ text }];
  return text
    .split(TAG)
    .map((piece, at) => ({ text: piece, room: at % 2 ? find(keyOf(piece)) : undefined }))
    .filter((piece) => piece.text);
}

/** The field `rooms` of a body, which is untrusted input: the ids of rooms by their keys. */
export function linkedRooms(body: Body | null | undefined): ReadonlyMap<string, Id> {
  const field = body?.["rooms"];
  const all = field && typeof field === "object" ? Object.entries(field) : [];
  return new Map(all.filter((pair): pair is [string, Id] => typeof pair[1] === "string" && ID.test(pair[1])));
}
