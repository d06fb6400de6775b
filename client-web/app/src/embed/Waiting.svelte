<script lang="ts">
  import { t } from "../lib/settings/language.svelte.js";
  import Icon from "../parts/Icon.svelte";
  import { words } from "../texts/embed.js";
  import type { Owner, Problem } from "./contract.js";

  /** Stands in for something that is loading, or says why it can't be shown. */
  let { problem, owner }: { problem: Problem | null; owner: Owner } = $props();
</script>

{#if problem}
  <div class="instead">
    <span class="sign"><Icon name="message" size={24} /></span>
    <div role="alert">
      <p>{words.problems[problem.code]}</p>
      {#if problem.code !== "signed_out" && problem.code !== "disabled"}<p class="soft tiny" lang="en" dir="ltr">{problem.message}</p>{/if}
    </div>
    <button class="button" type="button" onclick={() => owner.restart()}>{t.tryAgain}</button>
  </div>
{:else}<p class="instead soft loading" role="status">{t.moment}</p>{/if}

<style>
  .tiny {
    max-width: 26rem;
    margin: var(--s2) auto 0;
  }
  /* Mostly the room is there sooner. */
  .loading {
    animation: appear 200ms 600ms backwards;
  }
  @keyframes appear {
    from {
      opacity: 0;
    }
  }
</style>
