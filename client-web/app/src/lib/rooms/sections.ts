/** Arranges the room list in sections, and finds the next unread room. Functions without side effects. */
import type { Id, MyRoom } from "@rookery/sdk";
import { isConversation } from "./conversations.js";

/** A section that the user has created. */
export interface OwnSection {
  id: string;
  name: string;
}

/** What the user has chosen for the list. */
export interface Layout {
  /** In the user's order. */
  favourites: readonly Id[];
  sections: readonly OwnSection[];
  /** The id of each room's section. It may name a section that was deleted on another device. */
  sectionOf: ReadonlyMap<Id, string>;
}

export type Section<Room> = { rooms: Room[] } & (
  { id: "invitations" | "favourites" | "rooms" | "directMessages"; name?: never } | OwnSection
);

type Listed = Pick<MyRoom, "id" | "role" | "visibility" | "people">;

/** Puts each room into one section. Except for favourites, the rooms keep their order. */
export function arrange<Room extends Listed>(rooms: readonly Room[], { favourites, sections, sectionOf }: Layout): Section<Room>[] {
  function placeOf(room: Room): string {
    if (!room.role) return "invitations";
    if (favourites.includes(room.id)) return "favourites";
    return sections.find(({ id }) => id === sectionOf.get(room.id))?.id ?? (isConversation(room) ? "directMessages" : "rooms");
  }
  const roomsIn = (id: string): Room[] => rooms.filter((room) => placeOf(room) === id);
  const all: Section<Room>[] = [
    { id: "invitations", rooms: roomsIn("invitations") },
    { id: "favourites", rooms: roomsIn("favourites").sort((a, b) => favourites.indexOf(a.id) - favourites.indexOf(b.id)) },
    ...sections.map((section) => ({ ...section, rooms: roomsIn(section.id) })),
    { id: "rooms", rooms: roomsIn("rooms") },
    { id: "directMessages", rooms: roomsIn("directMessages") },
  ];
  return all.filter(({ id, rooms }) => rooms.length > 0 || (id !== "invitations" && id !== "favourites"));
}

/** "Room 2" comes before "Room 10". Rooms with equal names keep their order, too. */
export function byName<Room extends { id: Id }>(rooms: readonly Room[], nameOf: (room: Room) => string, locale?: string): Room[] {
  const { compare } = new Intl.Collator(locale, { numeric: true });
  return rooms
    .map((room) => ({ room, name: nameOf(room) }))
    .sort((a, b) => compare(a.name, b.name) || (a.room.id < b.room.id ? -1 : 1))
    .map(({ room }) => room);
}

/** The first room after (1) or before (-1) the current one that `fits`. The search continues at the other end of the list. */
export function nextRoom<Room extends { id: Id }>(
  rooms: readonly Room[],
  current: Id | null,
  by: 1 | -1,
  fits: (room: Room) => boolean,
): Room | undefined {
  const all = by > 0 ? rooms : [...rooms].reverse();
  const at = all.findIndex(({ id }) => id === current);
  return [...all.slice(at + 1), ...all.slice(0, Math.max(at, 0))].find(fits);
}
