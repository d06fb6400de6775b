<script lang="ts">
  import { words } from "../texts/staff.js";
  import { factsOf, type Fact } from "./facts.js";

  /** The own data of a user or room. Users can write `data`, so it is set apart and has no links. */
  let { of }: { of: { trusted?: unknown; data?: unknown } } = $props();
  const trusted = $derived(factsOf(of.trusted));
  const claimed = $derived(factsOf(of.data));
</script>

{#snippet list(facts: Fact[], hasLinks: boolean)}
  <dl>
    {#each facts as { label, value }}
      <dt><bdi>{label}</bdi></dt>
      <dd>
        {#if typeof value === "boolean"}{value ? words.yes : words.no}
        {:else if hasLinks && /^https?:\/\/\S+$/.test(value)}<a href={value} target="_blank" rel="noopener noreferrer" dir="ltr">
            {value.replace("https://", "")}
          </a>
        {:else}<bdi>{value}</bdi>{/if}
      </dd>
    {/each}
  </dl>
{/snippet}

{#if trusted.length}{@render list(trusted, true)}{/if}
{#if claimed.length}
  <div class="claimed" role="group" aria-label={words.unverified}>
    <p class="soft tiny">{words.unverified}</p>
    {@render list(claimed, false)}
  </div>
{/if}
{#if !trusted.length && !claimed.length}<p class="soft tiny">{words.noData}</p>{/if}

<style>
  dl {
    display: grid;
    grid-template-columns: minmax(0, 1fr) minmax(0, 2fr);
    gap: var(--s1) var(--s2);
    margin: 0;
    font-size: var(--text-m);
    overflow-wrap: anywhere;
  }
  dt {
    color: var(--soft);
  }
  dd {
    margin: 0;
  }
  .claimed {
    display: grid;
    gap: var(--s1);
    padding: var(--s2);
    overflow: hidden;
    border: 1px dashed var(--soft);
    border-radius: var(--radius);
  }
</style>
