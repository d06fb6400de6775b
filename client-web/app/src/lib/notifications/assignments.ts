/** Finds the messages that wait for an agent who has just been assigned. They are older than the membership, so they are no `news`. */
import { bodyOf, isMessage, type Entry, type Id, type MyRoom, type Rookery } from "@rookery/sdk";
import { isSystemIn } from "../people/profiles.js";
import { session } from "../state/session.svelte.js";

/** The newest entries of the room, among which the assignment and the messages are searched. */
const ENTRIES = 50;

export function watchAssignments(rookery: Rookery, onWaiting: (room: Id, messages: Entry[]) => void): void {
  const announced = new Set<Id>();
  rookery.on("heads", (heads) => {
    for (const { room, unread } of heads) if (session.started && unread && !rookery.room(room)) announced.add(room);
  });
  // The SDK adds each announced room to the list.
  rookery.on("rooms", () => {
    for (const id of announced) {
      const room = rookery.room(id);
      if (!room) continue;
      announced.delete(id);
      if (room.external_id)
        void waitingIn(rookery, room).then(
          (messages) => onWaiting(id, messages),
          () => {},
        );
    }
  });
}

async function waitingIn({ rest, me, connection, people }: Rookery, room: MyRoom): Promise<Entry[]> {
  const since = connection.welcome?.server_time ?? Infinity;
  const { entries } = await rest.entries(room.id, undefined, ENTRIES);
  const isAssignment = (entry: Entry) => entry.at >= since && bodyOf(entry, "membership")?.user === me && entry.body?.["unread"] === true;
  const messages = entries.some(isAssignment)
    ? entries.filter((entry) => isMessage(entry) && !entry.masked && entry.from !== me && !people.blocked.has(entry.from))
    : [];
  // The customer's question says more than the backend's greeting.
  const ofUsers = messages.filter(({ from }) => !isSystemIn(room, from));
  return (ofUsers.length ? ofUsers : messages).slice(-1);
}
