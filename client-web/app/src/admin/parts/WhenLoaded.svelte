<script lang="ts" generics="T">
  import type { Snippet } from "svelte";
  import { t } from "../../lib/settings/language.svelte.js";
  import type { Loaded } from "../loaded.svelte.js";
  import Retry from "./Retry.svelte";

  /** Shows a response, or that it is on its way or has failed. */
  let { loaded, children }: { loaded: Loaded<T>; children: Snippet<[T]> } = $props();
</script>

{#if loaded.failure}<Retry error={loaded.failure} onretry={() => loaded.load()} />{/if}
{#if loaded.value !== null}{@render children(loaded.value)}
{:else if !loaded.failure}<p class="card empty" role="status">{t.moment}</p>{/if}
