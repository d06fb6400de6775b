<script lang="ts">
  import { t } from "../lib/settings/language.svelte.js";
  import Icon from "./Icon.svelte";
</script>

<!-- Files are above a place that takes them. -->
<div><p><Icon name="attach" />{t.dropHere}</p></div>

<style>
  div {
    position: absolute;
    z-index: 4;
    inset: var(--s2);
    display: grid;
    place-items: center;
    border: 2px dashed var(--accent);
    border-radius: var(--radius-l);
    background: color-mix(in oklab, var(--accent-wash), transparent 12%);
    color: var(--accent);
    font-weight: 600;
    pointer-events: none;
  }
  p {
    display: flex;
    align-items: center;
    gap: var(--s2);
  }
</style>
