<script lang="ts">
  import { onDestroy } from "svelte";
  import { words } from "../texts/signin.js";
  import type { ProviderVisit } from "./visit.svelte.js";

  /** Says that the page waits for the provider's window. The wait ends with this component. */
  let { visit }: { visit: ProviderVisit } = $props();
  onDestroy(() => visit.cancel());
</script>

{#if visit.url}
  <p class="note" role="status">
    {words.continueInWindow}
    <a href={visit.url} target="_blank" rel="noopener">{words.openWindow}</a> ·
    <button class="link" type="button" onclick={visit.cancel}>{words.stopWaiting}</button>
  </p>
{/if}
