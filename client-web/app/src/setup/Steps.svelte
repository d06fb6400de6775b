<script lang="ts">
  import { setupTexts as words } from "../texts/setup.js";

  /** `current`: from 0. */
  let { current }: { current: number } = $props();
</script>

<ol aria-label={words.progress}>
  {#each words.steps as name, at (at)}<li class:reached={at <= current} aria-current={at === current ? "step" : undefined}>
      {at + 1}. {name}
    </li>{/each}
</ol>

<style>
  ol {
    display: flex;
    gap: var(--s2);
    margin: 0;
    padding: 0;
    list-style: none;
  }
  li {
    flex: 1;
    color: var(--soft);
    font-size: var(--text-s);
  }
  li::before {
    content: "";
    display: block;
    height: 4px;
    margin-bottom: var(--s1);
    border-radius: 2px;
    background: var(--press);
  }
  .reached::before {
    background: var(--accent);
  }
  [aria-current] {
    color: var(--ink);
    font-weight: 600;
  }
</style>
