<script lang="ts">
  import { t } from "../lib/settings/language.svelte.js";
  import { browser } from "../lib/storage/storage.js";
</script>

{#if !browser.isKept}<p class="note" role="status">{t.keepsNothing}</p>{/if}

<style>
  p {
    background: var(--warn-wash);
    color: var(--warn);
  }
</style>
