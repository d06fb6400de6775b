<script lang="ts">
  import { chat } from "../lib/chat.svelte.js";

  /** The server's logo, or else Rookery's. `size`: in pixels of the page. */
  let { size }: { size: number } = $props();
  /** Without a connection, the browser may not have the logo. */
  let broken = $state<string>();
  const { logo } = $derived(chat.server);
</script>

{#if logo && logo !== broken}<img src={chat.rookery.avatarUrl(logo, size * devicePixelRatio)} alt="" width={size} height={size} onerror={() => (broken = logo)} />
{:else}<img src="rook.svg" alt="" width={size} height={size} />{/if}

<style>
  img { flex: none; border-radius: 22%; }
</style>
