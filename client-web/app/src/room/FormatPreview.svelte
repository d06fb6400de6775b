<script lang="ts">
  import type { Mentions } from "@rookery/sdk";
  import Markup from "../parts/Markup.svelte";
  import { groupsIn } from "../team/groups.js";
  import { formattingTexts as words } from "../texts/formatting.js";

  /** The text of a message field as others will see it. `position`: where the cursor is in that text, from 0 to 1. */
  let { text, mentions, position }: { text: string; mentions: Mentions; position: number } = $props();
  let box: HTMLElement;

  function followCursor() {
    box.scrollTop = position * (box.scrollHeight - box.clientHeight);
  }

  $effect(() => {
    void text;
    followCursor();
  });
</script>

<svelte:window onresize={followCursor} />

<!-- A long text scrolls, so the keyboard must reach it. -->
<!-- svelte-ignore a11y_no_noninteractive_tabindex -->
<div bind:this={box} role="group" aria-label={words.preview} tabindex="0" dir="auto">
  <Markup {text} {mentions} groups={groupsIn(text).map(({ name }) => name)} stop={-1} />
</div>

<style>
  div {
    max-height: max(2.5rem, min(22dvh, 100dvh - 23rem));
    margin: var(--s2) var(--s2) 0;
    padding: var(--s2);
    overflow-y: auto;
    border-radius: var(--radius);
    background: var(--side);
    line-height: var(--leading);
    outline-offset: -2px;
  }
</style>
