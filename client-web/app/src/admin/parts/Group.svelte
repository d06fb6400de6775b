<script lang="ts">
  import type { Snippet } from "svelte";

  /** A part of a page with a heading of its own. */
  let { title, help = "", actions, children }: { title: string; help?: string; actions?: Snippet; children: Snippet } = $props();
  const id = $props.id();
</script>

<section class="stack" aria-labelledby={id}>
  <div class="line">
    <div class="grow">
      <h2 {id}>{title}</h2>
      {#if help}<p class="help">{help}</p>{/if}
    </div>
    {@render actions?.()}
  </div>
  {@render children()}
</section>
