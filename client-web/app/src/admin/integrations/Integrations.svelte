<script lang="ts">
  import { api } from "../api.js";
  import { Paged } from "../paged.js";
  import Page from "../parts/Page.svelte";
  import PagedList from "../parts/PagedList.svelte";
  import type { Integration } from "../resources.js";
  import { words as common } from "../texts/common.js";
  import { words } from "../texts/integrations.js";
  import IntegrationRow from "./IntegrationRow.svelte";

  const list = new Paged<Integration>(({ id }) => id);
  $effect(() => list.show(api.integrations));
</script>

<Page title={common.sections.integrations} help={words.help}>
  <PagedList {list} empty={words.none}>
    {#snippet children(integrations)}
      <ul class="card rows">
        {#each integrations as integration (integration.id)}<IntegrationRow
            {integration}
            onchange={(changed) => list.replace(changed)}
          />{/each}
      </ul>
    {/snippet}
  </PagedList>
</Page>
