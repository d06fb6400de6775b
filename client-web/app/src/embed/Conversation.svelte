<script lang="ts">
  import type { ListedRoom } from "@rookery/sdk";
  import { untrack, type Snippet } from "svelte";
  import { chat } from "../lib/chat.svelte.js";
  import { awaitRoom } from "./awaitroom.js";
  import type { Owner, Problem } from "./contract.js";
  import { problemOf } from "./problems.js";
  import Room from "./Room.svelte";
  import Waiting from "./Waiting.svelte";

  /** The room with the backend's id `name`, or why it can't be shown. Another room needs another component. */
  let props: { name: string; owner: Owner; isHidden: boolean; header: Snippet<[ListedRoom | undefined]> } = $props();
  const { name, owner } = untrack(() => ({ ...props }));

  const room = $derived(chat.rooms.find(({ external_id, role }) => external_id === name && role));
  const isMissing = $derived(!room);
  let problem = $state.raw<Problem | null>(null);

  // Also after the user was removed from the room.
  $effect(() => {
    problem = null;
    if (!isMissing) return;
    return untrack(() =>
      awaitRoom(chat.rookery, name, (error, isAbsent) => {
        const found: Problem = isAbsent
          ? { code: "no_room", message: `the backend has no room "${name}" with this user as a member` }
          : problemOf(error);
        if (found.code !== problem?.code) owner.emit("rookery-error", (problem = found));
      }),
    );
  });
</script>

{@render props.header(room)}
{#if room}{#key room.id}<Room {room} {owner} isHidden={props.isHidden} />{/key}
{:else}<Waiting {problem} {owner} />{/if}
