/** The authors of messages. */
import type { Client } from "../client.js";
import type { Id } from "../protocol/wire.js";
import type { ListedRoom } from "../rooms/roomlist.js";
import type { Person } from "./messages.js";

/** The colour of people whose profile is not loaded. */
const UNKNOWN_COLOUR = "#7a7f85";

/** Requests the user's profile if it is missing. */
export function personOf(client: Client, id: Id): Person {
  const own = client.auth.session?.user;
  const profile = own?.id === id ? own : client.people.profile(id);
  const { display_name: name = "", colour = UNKNOWN_COLOUR, avatar, picture } = profile ?? {};
  return { id, name, colour, ...(avatar && { avatar }), ...(picture && { picture }) };
}

/** The author of system messages, if the room belongs to a backend. */
export const systemOf = (room: ListedRoom | undefined): Id | undefined => (room?.external_id ? room.created_by : undefined);
