/** Describes messages, rooms and users to the page. */
import { textOf, type Entry, type Id, type ListedRoom } from "@rookery/sdk";
import { chat } from "../lib/chat.svelte.js";
import { isSystemIn } from "../lib/people/profiles.js";
import type { MessageDetail, RoomDetail, UserDetail } from "./contract.js";

export type Described = Pick<Entry, "seq" | "at" | "from" | "body">;

export function messageDetail(room: ListedRoom, message: Described): MessageDetail {
  const { seq, at, from, body } = message;
  return {
    room: room.external_id!,
    seq,
    at,
    text: textOf(message),
    own: from === chat.me?.id,
    system: isSystemIn(room, from),
    data: body?.["data"],
    trusted: body?.["trusted"],
  };
}

export const roomDetail = ({ external_id, name, topic, archived, data, trusted }: ListedRoom): RoomDetail => ({
  room: external_id!,
  name: name ?? "",
  topic: topic ?? "",
  closed: !!archived,
  data,
  trusted,
});

export function userDetail(id: Id): UserDetail {
  const own = id === chat.me?.id;
  const { display_name = "", bot = false, picture, data, trusted } = (own ? chat.me : chat.profiles.get(id)) ?? {};
  return { id, own, bot, name: display_name, picture, data, trusted };
}
