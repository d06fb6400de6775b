<script lang="ts">
  import { language } from "../../lib/settings/language.svelte.js";
  import Icon from "../../parts/Icon.svelte";
  import type { Health } from "../resources.js";
  import { words } from "../texts/health.js";

  let { problems, providersDown }: { problems: Health["problems"]; providersDown: string[] } = $props();
</script>

<!-- Commands and configuration keys stand between backticks. -->
{#snippet withCode(text: string)}{#each text.split("`") as part, at}{#if at % 2}<code>{part}</code>{:else}{part}{/if}{/each}{/snippet}

{#if problems.length}
  <ul class="stack" aria-label={words.problems}>
    {#each problems as problem}
      {@const translated = words.advice[problem.code]}
      {@const subject = problem.code === "provider_down" ? providersDown.join(", ") : problem.server}
      <li class="note warn" lang={translated ? language.code : "en"}>
        <Icon name="warn" />
        <div>
          <p class="title">{subject ? `${subject}: ` : ""}{@render withCode((translated ?? problem).text)}</p>
          <p>{@render withCode((translated ?? problem).advice)}</p>
        </div>
      </li>
    {/each}
  </ul>
{:else}<p class="note line"><Icon name="check" />{words.noProblems}</p>{/if}

<style>
  .note {
    gap: var(--s3);
    padding: var(--s3) var(--s4);
    border-radius: var(--radius-l);
  }
  li {
    display: flex;
  }
  li > :global(svg) {
    margin-top: 2px;
  }
</style>
