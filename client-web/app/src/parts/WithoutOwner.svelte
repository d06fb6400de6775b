<script lang="ts">
  import { t } from "../lib/settings/language.svelte.js";
</script>

<span class="tiny" title={t.withoutOwnerHelp}>{t.withoutOwner}</span>

<style>
  span {
    flex: none;
    color: var(--warn);
  }
</style>
