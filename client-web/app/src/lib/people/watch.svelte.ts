/** Keeps presence and profiles current for the people whom a component shows. */
import { OPERATOR, type Id } from "@rookery/sdk";
import type { Attachment } from "svelte/attachments";
import { chat } from "../chat.svelte.js";
import { whileOnScreen } from "../timeline/onscreen.js";
import { VisibleUsers } from "./visible.js";

const visible = new VisibleUsers((users) => chat.rookery.people.watch(users));

/** Watches a user while the element is on screen. */
export const watchOnScreen = (user: Id): Attachment => whileOnScreen(() => visible.add(user));

/** Watches users for as long as the calling component exists. */
export function watchUsers(users: () => readonly Id[]): void {
  const all = $derived(
    [...new Set(users())]
      .filter((user) => user !== OPERATOR)
      .sort()
      .join(" "),
  );
  let stop = () => {};
  $effect(() => {
    // The new ones first: those who stay cost no frame.
    const stopBefore = stop;
    stop = chat.rookery.people.watch(all.split(" ").filter(Boolean));
    stopBefore();
  });
  $effect(() => () => stop());
}
