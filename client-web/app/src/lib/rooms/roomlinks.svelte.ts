/** The rooms that `#room` can stand for. A message carries the ids of the public ones, so that readers who are no members need no request. */
import type { Body, Id, RestRoom } from "@rookery/sdk";
import { chat } from "../chat.svelte.js";
import { isConversation } from "./conversations.js";
import { keyOf, splitAtTags } from "../markup/roomtags.js";

const matches = ({ name }: RestRoom, typed: string): boolean => !!keyOf(name ?? "") && `-${keyOf(name ?? "")}`.includes(`-${keyOf(typed)}`);

class RoomLinks {
  readonly #own = $derived(chat.rooms.filter((room) => room.role && room.name && !isConversation(room)));
  readonly #byKey = $derived(new Map(this.#own.map((room) => [keyOf(room.name!), room])));
  /** Public rooms that were suggested to the user, by their keys. */
  readonly #suggested = new Map<string, RestRoom>();

  /** The user's own room of that name comes first, so that an author can't make its name lead elsewhere. */
  find(key: string, linked: ReadonlyMap<string, Id> | undefined): Id | undefined {
    return this.#byKey.get(key)?.id ?? linked?.get(key);
  }

  /** The user's rooms with a word that begins like `typed`, the shortest name first. */
  ownMatching(typed: string): RestRoom[] {
    return this.#own.filter((room) => !room.archived && matches(room, typed)).sort((a, b) => a.name!.length - b.name!.length);
  }

  /** The same with rooms that were not loaded. A dash stands for itself or for a space. */
  async allOwnMatching(typed: string): Promise<RestRoom[]> {
    const names = chat.hasMoreRooms ? [...new Set([typed, typed.replaceAll("-", " ")])] : [];
    await Promise.allSettled(names.map((q) => chat.rookery.findRooms({ q, direct: false, archived: false })));
    return this.ownMatching(typed);
  }

  /** The same among the public rooms that the user is not in; none without a connection. */
  async publicMatching(typed: string): Promise<RestRoom[]> {
    const page = await chat.rookery.rest.publicRooms(typed.split(/[_-]/)[0]).catch(() => null);
    const found = page?.items.filter((room) => !chat.room(room.id)?.role && matches(room, typed)) ?? [];
    for (const room of found) this.#suggested.set(keyOf(room.name!), room);
    return found;
  }

  /** What the body of a message with this text says about its rooms. */
  fieldFor(text: string): Body {
    const named = splitAtTags(text, (key) => {
      const room = this.#byKey.get(key) ?? this.#suggested.get(key);
      return room?.visibility === "public" ? room.id : undefined;
    }).filter(({ room }) => room);
    return named.length ? { rooms: Object.fromEntries(named.map(({ text, room }) => [keyOf(text), room])) } : {};
  }
}

export const roomLinks = new RoomLinks();
