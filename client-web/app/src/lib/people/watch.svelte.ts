/** Keeps presence and profiles current for the people whom a component shows. */
import { OPERATOR, type Id } from "@rookery/sdk";
import { chat } from "../chat.svelte.js";

/** Watches users for as long as the calling component exists. */
export function watchUsers(users: () => readonly Id[]): void {
  const all = $derived([...new Set(users())].filter((user) => user !== OPERATOR).sort().join(" "));
  let stop = () => {};
  $effect(() => {
    // The new ones first: those who stay cost no frame.
    const stopBefore = stop;
    stop = chat.rookery.people.watch(all.split(" ").filter(Boolean));
    stopBefore();
  });
  $effect(() => () => stop());
}
