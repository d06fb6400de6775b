<script lang="ts">
  import { customEmoji, pictureUrl } from "./emoji.svelte.js";

  /** An emoji: the picture for the `:name:` of a custom one, and otherwise the text as it is. */
  let { emoji }: { emoji: string } = $props();
  const custom = $derived(customEmoji.find(emoji));
  let broken = $state("");

  /** It may have been deleted, or replaced by another of its name. */
  function onerror() {
    broken = custom?.picture ?? "";
    customEmoji.reloadFor(broken);
  }
</script>

{#if custom && custom.picture !== broken}<img
    src={pictureUrl(custom)}
    alt=":{custom.name}:"
    title=":{custom.name}:"
    loading="lazy"
    draggable="false"
    {onerror}
  />{:else}{emoji}{/if}

<style>
  /* Of a fixed size, so that nothing moves when it has loaded. */
  img {
    width: 1.3em;
    height: 1.3em;
    object-fit: contain;
    vertical-align: -0.3em;
  }
</style>
