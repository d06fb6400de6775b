<script lang="ts" generics="T">
  import type { Snippet } from "svelte";
  import { t } from "../../lib/settings/language.svelte.js";
  import type { Paged } from "../paged.js";
  import Retry from "./Retry.svelte";

  /** Shows the loaded items and a button for more, or that the list is on its way, is `empty`, or has failed. */
  let { list, empty, children }: { list: Paged<T>; empty: string; children: Snippet<[T[]]> } = $props();
  const { items, next, busy, failure } = $derived(list.state);
  const status = $derived(items?.length || failure ? "" : busy || !items ? t.moment : next ? "" : empty);
</script>

<div class="stack" aria-busy={busy}>
  {#if items?.length}{@render children(items)}{/if}
  <p class={status ? "card empty" : "unseen"} role="status">{status}</p>
  {#if failure}<Retry error={failure} onretry={() => list.more()} />
  {:else if next && !status}<button class="button" type="button" aria-disabled={busy} onclick={() => busy || list.more()}>
      {busy ? t.moment : t.showMore}
    </button>{/if}
</div>

<style>
  /* While a slow search runs, the results of the search before are still there. */
  [aria-busy="true"] {
    opacity: 0.6;
    transition: opacity 200ms 400ms;
  }
  button {
    justify-self: center;
  }
</style>
