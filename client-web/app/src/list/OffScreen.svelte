<script lang="ts">
  import { on } from "svelte/events";
  import Icon from "../parts/Icon.svelte";
  import { words } from "../texts/list.js";

  /** Points to the rooms beyond the edges of `list` that have something for the user. Their links have the count in `data-for-me`. */
  let { list }: { list: HTMLElement } = $props();
  const counts = $state({ above: 0, below: 0 });
  const nearest: { above?: HTMLElement | undefined; below?: HTMLElement | undefined } = {};

  function measure() {
    const { top, bottom } = list.getBoundingClientRect();
    const links = [...list.querySelectorAll<HTMLElement>("[data-for-me]")].map((link) => {
      const { y, height } = link.getBoundingClientRect();
      return { link, middle: y + height / 2 };
    });
    const beyond = { above: links.filter(({ middle }) => middle < top).reverse(), below: links.filter(({ middle }) => middle > bottom) };
    for (const edge of ["above", "below"] as const) {
      counts[edge] = beyond[edge].reduce((sum, { link }) => sum + Number(link.dataset["forMe"]), 0);
      nearest[edge] = beyond[edge][0]?.link;
    }
  }

  $effect(() => {
    const resizes = new ResizeObserver(measure);
    const changes = new MutationObserver(measure);
    resizes.observe(list);
    changes.observe(list, { subtree: true, childList: true, attributeFilter: ["data-for-me"] });
    const stop = on(list, "scroll", measure, { passive: true });
    return () => {
      stop();
      resizes.disconnect();
      changes.disconnect();
    };
  });

  function reveal(link: HTMLElement | undefined) {
    link?.scrollIntoView({ block: "center" });
    link?.focus({ preventScroll: true });
  }
</script>

{#each ["above", "below"] as const as edge (edge)}
  {#if counts[edge]}
    <button class={edge} type="button" onclick={() => reveal(nearest[edge])}>
      <Icon name={edge === "above" ? "up" : "down"} size={14} />{words.forYou(counts[edge])}<span class="unseen">{words[edge]}</span>
    </button>
  {/if}
{/each}

<style>
  button {
    position: absolute;
    inset-inline: 0;
    display: flex;
    align-items: center;
    gap: var(--s1);
    width: fit-content;
    min-height: 1.75rem;
    margin-inline: auto;
    padding: 0 var(--s3);
    border: 1px solid transparent;
    border-radius: 1rem;
    background: var(--accent);
    color: var(--accent-ink);
    box-shadow: var(--shadow);
    font-size: var(--text-s);
    font-weight: 650;
  }
  .above {
    top: var(--s1);
  }
  .below {
    bottom: var(--s2);
  }
</style>
