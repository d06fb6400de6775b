/** The drafts that the list shows. */
import type { ListedRoom, Seq } from "@rookery/sdk";
import { chat } from "../lib/chat.svelte.js";
import { drafts } from "./drafts.svelte.js";
import { attachments } from "../lib/files/attachments.svelte.js";
import { fieldAt } from "./place.js";

export interface ListedDraft {
  /** Its place. */
  key: string;
  room: ListedRoom;
  thread: Seq | undefined;
}

/** Those with text or files, in rooms of which the user is a member. The newest comes first. */
export function listedDrafts(): ListedDraft[] {
  const places = new Set([...drafts.places, ...attachments.places]);
  return [...places]
    .sort((a, b) => (drafts.get(b).at ?? 0) - (drafts.get(a).at ?? 0))
    .flatMap((key) => {
      const { room: id, thread } = fieldAt(key);
      const room = chat.room(id);
      return room?.role ? { key, room, thread } : [];
    });
}
