<script lang="ts">
  import type { Id, Timeline } from "@rookery/sdk";
  import { untrack } from "svelte";
  import { isolated } from "../lib/markup/direction.js";
  import { blockTexts } from "../texts/blocks.js";
  import { blocked } from "../blocks/blocked.svelte.js";
  import BlockedRow from "../blocks/BlockedRow.svelte";
  import { parties } from "./parties.js";

  /** Says whose messages a room hides. */
  let { room, timeline }: { room: Id; timeline: Timeline } = $props();

  /** The menu lists the others. */
  const MOST_SHOWN = 2;
  const hasBlocks = $derived(blocked.users.length > 0);
  const here = $derived(new Set(hasBlocks ? [...(parties.users.get(room) ?? []), ...timeline.entries.map(({ from }) => from)] : []));
  $effect(() => (hasBlocks ? untrack(() => parties.show(room)) : undefined));
</script>

<div role="status">
  {#each blocked.users.filter(({ id }) => here.has(id)).slice(0, MOST_SHOWN) as { id, display_name } (id)}
    <div class="note"><BlockedRow user={id} text={blockTexts.youHaveBlocked(isolated(display_name))} /></div>
  {/each}
</div>

<style>
  .note {
    margin: 0 var(--s3) var(--s2);
    background: var(--side);
  }
</style>
