/** Which messages the user can edit. */
import type { Id, RestRoom } from "@rookery/sdk";
import type { MessageLine } from "../timeline/lines.js";

/** In a backend's room, only the backend can edit a message with `trusted`. */
export const mayEdit = (line: MessageLine, me: Id | undefined, room: Pick<RestRoom, "external_id"> | undefined): boolean =>
  line.from === me && !(room?.external_id !== undefined && line.body["trusted"]);
