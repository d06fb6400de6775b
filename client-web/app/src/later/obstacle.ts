/** Foresees that the server will refuse a scheduled message, because its room has changed. */
import { isOnlyInThread, type Entry, type MyRoom } from "@rookery/sdk";
import { mayPost } from "../lib/rooms/permissions.js";

export type Obstacle = "archived" | "encrypted" | "restricted";

export function obstacleIn(
  room: Pick<MyRoom, "role" | "permissions" | "archived" | "encrypted" | "visibility">,
  entry: Pick<Entry, "kind" | "target" | "body">,
): Obstacle | null {
  if (room.archived) return "archived";
  if (room.encrypted) return "encrypted";
  return mayPost(room) || isOnlyInThread(entry) ? null : "restricted";
}
