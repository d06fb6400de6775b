/** The user's rooms, and their names. */
import type { Id, ListedRoom, MyRoom } from "@rookery/sdk";
import { chosenName, isNotices, isOwnNotes } from "../rooms/conversations.js";
import { t } from "../settings/language.svelte.js";
import { batch } from "./batch.js";
import { rookery } from "./client.js";
import { profiles } from "./people.svelte.js";
import { session } from "./session.svelte.js";

class RoomList {
  /** Only some of the user's rooms while `hasMoreRooms`: see `rooms/older.svelte.ts`. */
  rooms = $state.raw<ListedRoom[]>([]);
  hasMoreRooms = $state(false);
  roomTotals = $state.raw(rookery.roomTotals);
  readonly #byId = $derived(new Map(this.rooms.map((room) => [room.id, room])));

  constructor() {
    rookery.on("rooms", (rooms) => {
      if (!session.started) return;
      const show = () => this.show();
      const same = rooms.length === this.rooms.length && rooms.every(({ id, role }) => this.room(id)?.role === role);
      // The page may be on its way to a room that was just joined.
      if (same) batch.add("rooms", show);
      else batch.now("rooms", show);
    });
  }

  room(id: Id): ListedRoom | undefined {
    return this.#byId.get(id);
  }

  /** Adds a room from a response, and shows the change at once instead of with the next batch. */
  learnRoomNow(room: MyRoom): void {
    rookery.learnRoom(room);
    batch.now("rooms", () => this.show());
  }

  /** Takes over the SDK's list. */
  show(): void {
    const { rooms, hasMoreRooms, roomTotals } = rookery;
    [this.rooms, this.hasMoreRooms, this.roomTotals] = [rooms, hasMoreRooms, roomTotals];
  }
}

export const roomList = new RoomList();

export function title(room: MyRoom): string {
  if (isNotices(room)) return t.serverNotices;
  if (isOwnNotes(room, session.me?.id)) return `${session.me!.display_name}${t.isYou}`;
  if (room.people)
    return chosenName(room, session.me?.display_name ?? "") || room.people.map((one) => one.display_name).join(", ") || t.unnamedRoom;
  if (room.visibility !== "direct") return room.name || t.unnamedRoom;
  return room.peer ? (profiles.get(room.peer.id) ?? room.peer).display_name : t.directMessages;
}
