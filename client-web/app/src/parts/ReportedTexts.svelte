<script lang="ts">
  import type { MessageReport } from "@rookery/sdk";
  import { reportTexts as words } from "../texts/reports.js";
  import Icon from "./Icon.svelte";

  /** What a message said according to its `reports`. `noText` stands for a text that a report lacks. */
  let { reports, noText }: { reports: MessageReport[]; noText: string } = $props();
  /** The message may have been edited between two reports. */
  const distinct = $derived(
    new Map(reports.map((report) => [JSON.stringify([report.text, report.earlier_texts, report.verified]), report])),
  );
</script>

{#snippet quote(text: string)}
  <!-- A long text scrolls, so the keyboard must reach it. -->
  <!-- svelte-ignore a11y_no_noninteractive_tabindex -->
  <blockquote class:soft={!text} tabindex="0">{text || noText}</blockquote>
{/snippet}

{#each distinct as [key, { text, earlier_texts = [], verified }] (key)}
  <div>
    {#each earlier_texts as earlier}<p class="soft tiny">{words.earlierVersion}</p>
      {@render quote(earlier)}{/each}
    {#if earlier_texts.length}<p class="soft tiny">{words.lastVersion}</p>{/if}
    {@render quote(text)}
    {#if verified}<p class="soft tiny line"><Icon name="lock" size={13} /><span class="grow">{words.verified}</span></p>{/if}
  </div>
{/each}

<style>
  div {
    display: grid;
    gap: var(--s1);
  }
  blockquote {
    max-height: 12rem;
    margin: 0;
    padding: var(--s2) var(--s3);
    overflow-y: auto;
    border-radius: var(--radius);
    background: var(--side);
    overflow-wrap: anywhere;
    white-space: pre-wrap;
    unicode-bidi: plaintext;
  }
</style>
