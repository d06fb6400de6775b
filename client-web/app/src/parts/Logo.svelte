<script lang="ts">
  import { rookery } from "../lib/state/client.js";
  import { session } from "../lib/state/session.svelte.js";

  /** The server's logo, or else Rookery's. `size`: in pixels of the page. */
  let { size }: { size: number } = $props();
  /** Without a connection, the browser may not have the logo. */
  let broken = $state<string>();
  const { logo } = $derived(session.server);
</script>

{#if logo && logo !== broken}<img
    src={rookery.avatarUrl(logo, size * devicePixelRatio)}
    alt=""
    width={size}
    height={size}
    onerror={() => (broken = logo)}
  />
{:else}<img src="rook.svg" alt="" width={size} height={size} />{/if}

<style>
  img {
    flex: none;
    border-radius: 22%;
  }
</style>
