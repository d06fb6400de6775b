/** The link previews of each room. Apart from `chat`, so that the sign-in page does not load their code. */
import { isChange, type Id } from "@rookery/sdk";
import { chat } from "../chat.svelte.js";
import type { MessageLine } from "../timeline/lines.js";
import { Unfurler } from "./unfurler.svelte.js";
import { editOf } from "./unfurls.js";

const { rookery } = chat;
const unfurlers = new Map<Id, Unfurler>();

rookery.on("state", ({ state }) => {
  if (state === "ready") for (const unfurler of unfurlers.values()) unfurler.refresh();
});
rookery.timelines.on("entries", ({ room, entries }) => {
  if (entries.some(isChange)) for (const unfurler of unfurlers.values()) unfurler.heard(room, entries);
});

export function unfurlerOf(room: Id): Unfurler {
  const unfurler = unfurlers.get(room) ?? new Unfurler(rookery.auth, room);
  unfurlers.set(room, unfurler);
  return unfurler;
}

/** Hides the link previews of one of the user's messages for everybody, or shows them again. */
export function hidePreviews(room: Id, { seq, text, files, body }: MessageLine, isHidden: boolean): void {
  rookery.send(room, editOf(text, files, isHidden, body["data"]), { kind: "edit", target: seq });
}
