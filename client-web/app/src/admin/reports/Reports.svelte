<script lang="ts">
  import { admin } from "../admin.svelte.js";
  import Page from "../parts/Page.svelte";
  import PagedList from "../parts/PagedList.svelte";
  import { words as common } from "../texts/common.js";
  import { words } from "../texts/reports.js";
  import { byMessage, messageKey } from "./grouping.js";
  import ReportedMessage from "./ReportedMessage.svelte";
</script>

<Page title={common.sections.reports} help={words.help}>
  {#snippet actions()}<button class="button" type="button" onclick={() => admin.reports.reload()}>{common.refresh}</button>{/snippet}
  <PagedList list={admin.reports} empty={words.none}>
    {#snippet children(all)}
      <ul class="stack">
        {#each byMessage(all) as reports (messageKey(reports[0]!))}<ReportedMessage {reports} />{/each}
      </ul>
    {/snippet}
  </PagedList>
</Page>
