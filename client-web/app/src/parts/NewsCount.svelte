<script lang="ts">
  import { chat } from "../lib/chat.svelte.js";
  import { words } from "../texts/attention.js";

  /** Counts what concerns the user while the room list is hidden, on the corner of the button before it. `always`: not only on phones. */
  let { always = false }: { always?: boolean } = $props();
</script>

<span class="corner" class:always>
  {#if chat.badge}<span class="news" role="img" aria-label={words.newForYou(chat.badge)}>{chat.badge > 99 ? "99+" : chat.badge}</span>{/if}
</span>

<style>
  .corner {
    position: relative;
    display: none;
    flex: none;
    pointer-events: none;
  }
  .always {
    display: block;
  }
  .news {
    position: absolute;
    inset-inline-end: 2px;
    bottom: 3px;
    min-width: 1.125rem;
    padding: 0 var(--s1);
    border-radius: 1rem;
    background: var(--accent);
    color: var(--accent-ink);
    font-size: 0.6875rem;
    font-weight: 650;
    line-height: 1.125rem;
    text-align: center;
    white-space: nowrap;
  }
  @media (max-width: 45em) {
    .corner {
      display: block;
    }
  }
</style>
