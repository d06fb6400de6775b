/** Blocks users, and ends that. The SDK and `blockedUsers` say whom to hide. */
import type { Id, ListedRoom, Profile } from "@rookery/sdk";
import { blocksOf } from "@rookery/sdk/blocks";
import { chat } from "../lib/chat.svelte.js";
import { isEmbedded } from "../lib/page/host.js";
import { isSystemIn } from "../lib/people/profiles.js";
import { blockedUsers, isBlocked } from "../lib/state/people.svelte.js";

class Blocked {
  /** The profiles of the blocked users. Only the element loads them. */
  users = $state.raw<readonly Profile[]>([]);
  /** The user whose dialog is open in the web client, because the card that has opened it is gone. */
  asked = $state<Id | null>(null);

  /** Before the element's client starts. An element has no copy of the blocks, so it loads them before it shows a message. */
  preload(): void {
    blocksOf(chat.rookery).on("blocks", (users) => (this.users = users));
  }

  /** Whether the user is offered to block an author: only other people. */
  mayAdd(room: ListedRoom, user: Id): boolean {
    return user !== chat.me?.id && !isSystemIn(room, user) && !chat.profile(user)?.bot && !isBlocked(user);
  }

  async add(user: Id): Promise<void> {
    if (isEmbedded) return blocksOf(chat.rookery).block(user);
    await chat.rookery.rest.block(user);
    chat.rookery.people.blocked.set([...blockedUsers(), user]);
  }

  async remove(user: Id): Promise<void> {
    if (isEmbedded) return blocksOf(chat.rookery).unblock(user);
    await chat.rookery.rest.unblock(user);
    chat.rookery.people.blocked.set([...blockedUsers()].filter((one) => one !== user));
  }
}

export const blocked = /* @__PURE__ */ new Blocked();
