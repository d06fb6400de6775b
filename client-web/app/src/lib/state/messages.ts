/** The one place from which views outside a message list take their messages, and all the events that keep it current. */
import { mentionsOf, threadOf, type Id } from "@rookery/sdk";
import { PresentMessages } from "../messages/present.svelte.js";
import { rookery } from "./client.js";
import { isBlocked, isErased } from "./people.svelte.js";

export const messages = new PresentMessages({ rest: rookery.rest, head: (room) => rookery.room(room)?.head, isErased, isBlocked });

const leavers: ((room: Id) => void)[] = [];
/** Calls `listener` whenever the user has left a room, or was removed from it. */
export const onleft = (listener: (room: Id) => void): void => void leavers.push(listener);

/** The rooms of which the user is a member, and those of which they were. */
const isMember = new Map<Id, boolean>();

rookery.on("rooms", (rooms) => {
  const joined = new Set(rooms.flatMap(({ id, role }) => (role ? id : [])));
  for (const [room, was] of isMember) {
    if (was === joined.has(room)) continue;
    isMember.set(room, !was);
    messages.setMember(room, !was);
    if (was) for (const listener of leavers) listener(room);
  }
  for (const room of joined) isMember.set(room, true);
});
rookery.on("state", ({ state }) => void (state === "ready" && messages.doubt()));
rookery.on("skipped", ({ room }) => messages.doubt(room));
rookery.on("reset", ({ room }) => messages.reset(room));
rookery.timelines.on("entries", ({ room, entries }) => messages.heard(room, entries));
rookery.connection.on("frame", (frame) => void (frame.type === "latest" && messages.heard(frame.room, frame.entries, true)));
rookery.on("heads", (heads) => {
  // The `latest` frame before it may be missing.
  for (const { room, head } of heads) if (!rookery.timelines.isOpen(room)) messages.reached(room, head);
});
// The inbox and the list of threads show these.
rookery.on("news", ({ room, entries }) => {
  messages.learnNews(
    room,
    entries.filter((entry) => threadOf(entry) !== null || mentionsOf(entry).room || mentionsOf(entry).users.includes(rookery.me)),
  );
});
