<script lang="ts">
  import { moment } from "../../lib/settings/language.svelte.js";
  import { api } from "../api.js";
  import { number } from "../format.js";
  import IntegrationRow from "../integrations/IntegrationRow.svelte";
  import { Loaded } from "../loaded.svelte.js";
  import Group from "../parts/Group.svelte";
  import Page from "../parts/Page.svelte";
  import WhenLoaded from "../parts/WhenLoaded.svelte";
  import { words as common } from "../texts/common.js";
  import { words } from "../texts/health.js";
  import Chart from "./Chart.svelte";
  import Problems from "./Problems.svelte";
  import Servers from "./Servers.svelte";
  import Storage from "./Storage.svelte";
  import TestMail from "./TestMail.svelte";

  const health = new Loaded(api.health);
  const usage = new Loaded(api.usage);
</script>

<Page title={common.sections.health} help={words.help}>
  {#snippet actions()}<button class="button" type="button" onclick={() => Promise.all([health.load(), usage.load()])}>{common.refresh}</button>{/snippet}
  <WhenLoaded loaded={health}>
    {#snippet children({ problems, providers_down, version, database, last_backup, job_backlog, servers, failing_webhooks, mail })}
      <Problems {problems} providersDown={providers_down ?? []} />
      <dl class="card padded facts">
        <div><dt>{words.version}</dt><dd>{version}</dd></div>
        <div><dt>{words.database}</dt><dd>{words.databases[database]}</dd></div>
        <div><dt>{words.lastBackup}</dt><dd>{last_backup ? moment(last_backup) : words.noBackup[database]}</dd></div>
        <div><dt>{words.jobs}</dt><dd>{number(job_backlog)}</dd></div>
      </dl>
      <Group title={words.usage} help={words.usageHelp}>
        <WhenLoaded loaded={usage}>
          {#snippet children({ items })}
            <div class="charts">
              <Chart title={words.activePeople} days={items.map(({ day, active_users }) => ({ day, value: active_users }))} />
              <Chart title={words.messages} days={items.map(({ day, messages }) => ({ day, value: messages }))} />
            </div>
          {/snippet}
        </WhenLoaded>
      </Group>
      <Group title={words.servers}><Servers {servers} /></Group>
      {#if failing_webhooks.length}
        <Group title={words.failingWebhooks}>
          <ul class="card rows">{#each failing_webhooks as integration (integration.id)}<IntegrationRow {integration} onchange={() => health.load()} />{/each}</ul>
        </Group>
      {/if}
      <Storage />
      <Group title={words.mail} help={mail ? words.mailHelp : words.noMail}>{#if mail}<TestMail />{/if}</Group>
    {/snippet}
  </WhenLoaded>
</Page>

<style>
  .charts { display: grid; grid-template-columns: repeat(auto-fit, minmax(min(18rem, 100%), 1fr)); align-items: start; gap: var(--s4); }
</style>
