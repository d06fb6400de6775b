/** The threads in which the user has begun a reply, with text or with files. */
import type { Id, Seq } from "@rookery/sdk";
import { drafts } from "./drafts.svelte.js";
import { attachments } from "../lib/files/attachments.svelte.js";
import { router } from "../lib/navigation/route.svelte.js";

class ThreadDrafts {
  /** A string, so that typing in a draft changes nothing that depends on it. */
  readonly #places = $derived([...new Set([...drafts.places, ...attachments.places])].join());
  readonly all: readonly { room: Id; root: Seq }[] = $derived(
    [...this.#places.matchAll(/(\w+)\.(\d+)/g)].map(([, room, root]) => ({ room: room!, root: Number(root) })),
  );
  /** Without the open thread, whose draft is in sight. */
  readonly hidden = $derived(
    this.all.filter(({ room, root }) => {
      const route = router.current;
      return route.page !== "room" || route.room !== room || route.thread !== root;
    }),
  );

  /** Whether a thread that is not open has a draft; without `root`, any thread of the room. */
  has(room: Id, root?: Seq): boolean {
    return this.hidden.some((draft) => draft.room === room && draft.root === (root ?? draft.root));
  }
}

export const threadDrafts = new ThreadDrafts();
