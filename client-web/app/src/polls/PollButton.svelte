<script lang="ts">
  import chart from "lucide/dist/esm/icons/chart-bar.mjs";
  import { commandTexts } from "../texts/commands.js";
  import { newPoll } from "./opened.svelte.js";
  import { typedPoll } from "./poll.js";

  let { place, disabled }: { place: string; disabled: boolean } = $props();
  const label = $derived(commandTexts.builtIn.poll.description);
</script>

<button
  class="icon-button"
  type="button"
  {disabled}
  aria-label={label}
  title={label}
  aria-haspopup="dialog"
  onclick={() => (newPoll.opened = { ...typedPoll(""), place })}
>
  <svg viewBox="0 0 24 24" aria-hidden="true">
    {#each chart as [tag, attributes]}<svelte:element this={tag} {...attributes} />{/each}
  </svg>
</button>

<style>
  svg {
    width: 1.125rem;
    height: 1.125rem;
    fill: none;
    stroke: currentColor;
    stroke-width: 1.8;
    stroke-linecap: round;
    stroke-linejoin: round;
  }
</style>
