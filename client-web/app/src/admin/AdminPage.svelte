<script lang="ts">
  import { t } from "../lib/language.svelte.js";
  import type { AdminRoute } from "../lib/route.svelte.js";

  /** Fills the window. `onclose` returns to the room that was open before. */
  let { route, onclose }: { route: AdminRoute; onclose: () => void } = $props();
</script>

<main data-section={route.section}>
  <h1>{t.administration}</h1>
  <button class="button" type="button" onclick={onclose}>{t.back}</button>
</main>
