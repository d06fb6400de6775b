/** Turns changes of the state into events of the element. */
import { untrack } from "svelte";
import { chat } from "../lib/chat.svelte.js";
import { isBlocked } from "../lib/state/people.svelte.js";
import type { ChatEvents, Owner } from "./contract.js";
import { userDetail } from "./details.js";

/** Emits an event now and whenever its detail changes, for as long as the calling component exists. */
export function emitChanges<K extends keyof ChatEvents>(owner: Owner, type: K, detail: () => ChatEvents[K]): void {
  const content = $derived(JSON.stringify(detail()));
  $effect(() => {
    void content;
    untrack(() => owner.emit(type, detail()));
  });
}

/** The same for the user, and for everybody whose profile the element has loaded, unless they are blocked. */
export function emitUsers(owner: Owner): void {
  const emitted = new Map<string, string>();
  $effect(() => {
    if (!chat.started || !chat.me) return;
    // Profiles without `status` are from lists that omit the data.
    const others = [...chat.profiles.values()].filter(({ id, system, status }) => !system && status !== undefined && !isBlocked(id));
    for (const detail of [chat.me, ...others].map(({ id }) => userDetail(id))) {
      const content = JSON.stringify(detail);
      if (emitted.get(detail.id) !== content) untrack(() => owner.emit("rookery-user", detail));
      emitted.set(detail.id, content);
    }
  });
}
