<script lang="ts">
  import { MediaQuery } from "svelte/reactivity";
  import { chat } from "../lib/chat.svelte.js";
  import { isConversation } from "../lib/rooms/conversations.js";
  import { settings } from "../lib/settings/settings.svelte.js";

  /** `isInList`: this slot is in the list of rooms. */
  let { isInList = false }: { isInList?: boolean } = $props();
  const narrow = new MediaQuery("max-width: 45em");
  /** A phone has no page beside the list, and conversations show no welcome. */
  const belongsInList = $derived(narrow.current && chat.started && chat.rooms.every((room) => !room.role || isConversation(room)));
</script>

<!-- Only newcomers load the welcome. Without a connection, the page does without it. -->
{#if settings.isWelcomed && isInList === belongsInList}{#await import("../welcome/Welcome.svelte").catch(() => null) then loaded}{#if loaded}<loaded.default
      />{/if}{/await}{/if}
