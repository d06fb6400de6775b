<script lang="ts">
  import { t } from "../../lib/settings/language.svelte.js";
  import { whyRefused } from "../format.js";

  /** Says why something could not be loaded. */
  let { error, onretry }: { error: unknown; onretry: () => void } = $props();
</script>

<div class="note danger line" role="alert">
  <p class="grow">{whyRefused(error)}</p>
  <button class="button small" type="button" onclick={onretry}>{t.tryAgain}</button>
</div>
