<script lang="ts">
  import { untrack } from "svelte";
  import Icon from "../../parts/Icon.svelte";

  /** `query` follows the text when the user pauses, or presses Enter. */
  let { label, query = $bindable(), autofocus = false }: { label: string; query: string; autofocus?: boolean } = $props();
  const PAUSE_MS = 200;
  let text = $state(untrack(() => query));
  const wanted = $derived(text.trim().replace(/^[@#]/, ""));

  $effect(() => {
    const next = wanted;
    const pause = setTimeout(() => (query = next), PAUSE_MS);
    return () => clearTimeout(pause);
  });

  function onkeydown(event: KeyboardEvent) {
    if (event.key !== "Enter") return;
    // It would submit a form around the field.
    event.preventDefault();
    query = wanted;
  }
</script>

<div class="search">
  <Icon name="search" size={16} />
  <!-- svelte-ignore a11y_autofocus -->
  <input
    class="input"
    type="search"
    aria-label={label}
    placeholder={label}
    bind:value={text}
    {onkeydown}
    {autofocus}
    autocomplete="off"
    autocapitalize="none"
    spellcheck="false"
  />
</div>

<style>
  .search {
    position: relative;
    display: flex;
    align-items: center;
    flex: 1 1 14rem;
    color: var(--soft);
  }
  .search :global(svg) {
    position: absolute;
    left: var(--s3);
    pointer-events: none;
  }
  input {
    padding-left: 36px;
  }
</style>
