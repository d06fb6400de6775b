<script lang="ts">
  import { t } from "../../lib/settings/language.svelte.js";
  import Icon from "../../parts/Icon.svelte";

  /** Something that was chosen, with a button that removes it. */
  let { name, onremove }: { name: string; onremove: () => void } = $props();
</script>

<span class="chip">
  <span class="cut" dir="auto">{name}</span>
  <button class="icon-button small" type="button" aria-label={t.removeNamed(name)} onclick={onremove}>
    <Icon name="close" size={14} />
  </button>
</span>

<style>
  .chip {
    display: flex;
    align-items: center;
    gap: var(--s1);
    max-width: 100%;
    min-height: var(--tap);
    padding-inline: var(--s3) var(--s1);
    border: 1px solid transparent;
    border-radius: var(--radius);
    background: var(--accent-wash);
    font-size: var(--text-m);
    font-weight: 550;
  }
</style>
