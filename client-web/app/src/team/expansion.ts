/** Expands the user groups of a message in the outbox. The field that sent the message may be gone by then, as after a reload. */
import { mentionsOf, type Body, type GroupResolver, type ListedRoom } from "@rookery/sdk";
import { chat } from "../lib/chat.svelte.js";
import { isolated } from "../lib/markup/direction.js";
import { RoomPeople, withReach, type GroupReach } from "../lib/people/people.js";
import { words } from "../texts/team.js";
import { groupsNamed, userGroups } from "./groups.js";
import { unreachedNotes } from "./wording.js";

type Listener = (body: Body, reach: GroupReach) => void;

/** By the `local` id of the message. */
const listeners = new Map<string, Listener>();

/** Passes the final body of a message to a listener, which then tells the user whom it does not notify. Returns a function that unsubscribes. */
export function onExpanded(local: string, listener: Listener): () => void {
  listeners.set(local, listener);
  return () => void listeners.delete(local);
}

/** Sentences about the people of the groups whom a body does not mention. */
export function unnotifiedBy(body: Body, reach: GroupReach): string[] {
  const { users, room } = mentionsOf({ kind: "message", body });
  return unreachedNotes(reach, room ? [] : reach.present.filter(({ id }) => !users.includes(id)));
}

export const expandGroups: GroupResolver = async ({ local, room, body }, names) => {
  await userGroups.load();
  // The list of rooms may lack the room after a reload. `reachOf` needs only its id.
  const reach = await new RoomPeople(() => ({ id: room }) as ListedRoom).reachOf(groupsNamed(names));
  const expanded = withReach(body, reach);
  const [listener, notes, listed] = [listeners.get(local), unnotifiedBy(expanded, reach), chat.room(room)];
  if (listener) listener(expanded, reach);
  else if (notes.length) chat.tell([...(listed ? [words.aboutMessage(isolated(chat.title(listed)))] : []), ...notes].join(" "));
  return expanded;
};
