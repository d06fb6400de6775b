<script lang="ts">
  import { api } from "../api.js";
  import { Loaded } from "../loaded.svelte.js";
  import Page from "../parts/Page.svelte";
  import WhenLoaded from "../parts/WhenLoaded.svelte";
  import { words as common } from "../texts/common.js";
  import { words } from "../texts/sso.js";
  import ProviderCard from "./ProviderCard.svelte";

  const EXAMPLE = '[sso.company]\nissuer = "https://id.example.org"\nclient_id = "…"\nclient_secret = "…"';
  const providers = new Loaded(api.providers);
</script>

<Page title={common.sections.sso} help={words.help}>
  <WhenLoaded loaded={providers}>
    {#snippet children({ items })}
      {#each items as provider (provider.name)}<ProviderCard {provider} />
      {:else}<div class="card padded stack">
          <p class="help">{words.none}</p>
          <pre dir="ltr">{EXAMPLE}</pre>
        </div>{/each}
    {/snippet}
  </WhenLoaded>
</Page>

<style>
  pre {
    margin: 0;
    padding: var(--s3);
    border-radius: var(--radius);
    background: var(--code);
    font: var(--text-m) / 1.5 var(--mono);
    white-space: pre-wrap;
  }
</style>
