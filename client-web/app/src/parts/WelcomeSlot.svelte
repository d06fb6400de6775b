<script lang="ts">
  import { settings } from "../lib/settings/settings.svelte.js";
</script>

<!-- Only newcomers load the welcome. Without a connection, the page does without it. -->
{#if settings.isWelcomed}{#await import("../welcome/Welcome.svelte").catch(() => null) then loaded}{#if loaded}<loaded.default />{/if}{/await}{/if}
