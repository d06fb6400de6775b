/** What a room's permissions allow the user. The server enforces them; these functions decide what is offered. */
import type { MyRoom, RoomPermissions } from "@rookery/sdk";
import { isReadOnly } from "./conversations.js";

type Ruled = Pick<MyRoom, "role" | "permissions" | "archived" | "peer" | "visibility">;

function may(room: Ruled, action: keyof RoomPermissions, membersByDefault: boolean): boolean {
  if (!room.role || isReadOnly(room)) return false;
  const chosen = room.permissions?.[action] ?? "default";
  return room.role !== "member" || (chosen === "default" ? membersByDefault : chosen === "members");
}

/** In the room itself. Members who may not post still react, edit their messages, and reply in threads. */
export const mayPost = (room: Ruled): boolean => may(room, "post", true);

/** A backend's users have no list of threads: only a reply that is also in the room changes their badges and previews. */
export const repliesAlwaysInRoom = (room: Ruled & Pick<MyRoom, "external_id">): boolean => room.external_id !== undefined && mayPost(room);

export const mayPin = (room: Ruled): boolean => may(room, "pin", false);

/** An agent moderates a backend's room, but can't let other people or programs into it. */
export const onlyModerates = (room: Pick<MyRoom, "role" | "external_id">): boolean =>
  room.external_id !== undefined && room.role === "admin";

/** Directly. Only administrators create links. */
export const mayInvite = (room: Ruled & Pick<MyRoom, "external_id">): boolean =>
  room.visibility !== "direct" && !onlyModerates(room) && may(room, "invite", false);

/** A reply that stays in its thread never mentions everybody, so this needs `mayPost`, too. */
export const mayMentionAll = (room: Ruled, isSmall: boolean): boolean =>
  room.visibility !== "direct" && mayPost(room) && may(room, "mention_all", isSmall);
