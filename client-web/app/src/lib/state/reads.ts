/** The read marks of rooms. The SDK sends them, and repeats them while the page lives. The queue keeps them for the next page. */
import type { Id, ListedRoom, Seq } from "@rookery/sdk";
import { applyRead } from "../../../../sdk/src/rooms/roomlist.js";
import { isEmbedded } from "../page/host.js";
import { Lane } from "../storage/queue.svelte.js";
import { rookery } from "./client.js";
import { roomList } from "./rooms.svelte.js";
import { session } from "./session.svelte.js";

const lane = new Lane<{ room: Id; seq: Seq }>("reads");

/** The page's own list follows the SDK's a moment later. Before the start, it is the copy of the last visit. */
export const readMarkOf = (room: Id): Seq => (rookery.room(room) ?? roomList.room(room))?.read_seq ?? 0;

export function markRead(room: Id, seq: Seq): void {
  // An ephemeral room reuses its positions, so a late mark could cover newer messages.
  if (!isEmbedded && roomList.room(room)?.durability === "durable" && seq > readMarkOf(room)) lane.add([{ room, seq }], () => room);
  if (isEmbedded || session.started) rookery.markRead(room, seq);
  else showWaitingReads();
}

/** Applies the waiting marks to the copy of the last visit. */
export function showWaitingReads(): void {
  const rooms = new Map(roomList.rooms.map((room) => [room.id, room]));
  roomList.rooms = [
    ...lane.changes.reduce((all, { room, seq }) => applyRead(all, room, seq), rooms as ReadonlyMap<Id, ListedRoom>).values(),
  ];
}

/** Hands the waiting marks to the SDK when it has loaded the rooms. */
export function sendWaitingReads(): void {
  const [listed, missing] = [true, false].map((isListed) => lane.changes.filter(({ room }) => !!rookery.room(room) === isListed));
  listed!.forEach(send);
  if (!missing!.length) return;
  // After a failure, they wait for the next page.
  rookery.includeRooms(missing!.map(({ room }) => room)).then(
    () => missing!.forEach(send),
    () => {},
  );
}

function send({ room, seq }: { room: Id; seq: Seq }): void {
  const { head = 0, read_seq = 0 } = rookery.room(room) ?? {};
  // A mark after the head is from before a restore.
  if (read_seq < seq && seq <= head) rookery.markRead(room, seq);
  else settle(room, seq);
}

const settle = (room: Id, upto: Seq): void => lane.remove((mark) => mark.room === room && mark.seq <= upto);

rookery.connection.on("frame", (frame) => {
  if (frame.type === "read_mark") settle(frame.room, frame.seq);
  if (frame.type === "reset") settle(frame.room, Infinity);
});
