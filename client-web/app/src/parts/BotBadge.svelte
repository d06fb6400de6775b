<script lang="ts">
  import { t } from "../lib/language.svelte.js";
</script>

<span class="badge">{t.bot}</span>

<style>
  .badge {
    display: inline-block; flex: none; padding: 0 5px; border: 1px solid transparent; border-radius: 4px; background: var(--press); color: var(--soft);
    font-size: 0.6875rem; font-weight: 600; line-height: 14px; vertical-align: 1px;
  }
</style>
