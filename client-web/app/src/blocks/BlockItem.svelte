<script lang="ts">
  import type { Id, ListedRoom } from "@rookery/sdk";
  import { chat } from "../lib/chat.svelte.js";
  import { isolated } from "../lib/markup/direction.js";
  import Icon from "../parts/Icon.svelte";
  import { blockTexts } from "../texts/blocks.js";
  import { blocked } from "./blocked.svelte.js";

  /** The item of a menu that begins to block a user, if that is possible. */
  let { room, user, onclick }: { room: ListedRoom; user: Id; onclick: () => void } = $props();
</script>

{#if blocked.mayAdd(room, user)}
  <button class="item danger" role="menuitem" type="button" {onclick}>
    <Icon name="block" /><span>{blockTexts.blockPerson(isolated(chat.name(user)))}</span>
  </button>
{/if}

<style>
  /* Cutting a long name would remove the verb in German. */
  span {
    min-width: 0;
    overflow-wrap: anywhere;
    white-space: normal;
  }
</style>
