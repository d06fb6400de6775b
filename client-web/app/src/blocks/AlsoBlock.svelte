<script lang="ts">
  import type { Id, ListedRoom } from "@rookery/sdk";
  import { chat } from "../lib/chat.svelte.js";
  import { isolated } from "../lib/markup/direction.js";
  import { blockTexts } from "../texts/blocks.js";
  import { blocked } from "./blocked.svelte.js";

  /** Offers to block the author of a reported message, if that is possible. */
  let { room, user, checked = $bindable() }: { room: ListedRoom; user: Id; checked: boolean } = $props();
</script>

{#if blocked.mayAdd(room, user)}
  <label class="line"><input type="checkbox" bind:checked />{blockTexts.alsoBlock(isolated(chat.name(user)))}</label>
{/if}
