<script lang="ts">
  import { moment } from "../../lib/settings/language.svelte.js";
  import { admin } from "../admin.svelte.js";
  import { api } from "../api.js";
  import { number } from "../format.js";
  import IntegrationRow from "../integrations/IntegrationRow.svelte";
  import WorkingSecrets from "../integrations/WorkingSecrets.svelte";
  import { Loaded } from "../loaded.svelte.js";
  import Group from "../parts/Group.svelte";
  import Page from "../parts/Page.svelte";
  import PersonLabel from "../parts/PersonLabel.svelte";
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
  const MAX_LISTED = 100;

  /** The settings show the requirement as off while it has no effect, so they can't remove it. */
  const askDropSso = () =>
    admin.ask({
      title: words.askDropSso,
      effects: [words.dropSsoEffect],
      act: words.dropSso,
      run: () => api.changeSettings({ require_sso: false }).then(() => health.load()),
    });
</script>

<Page title={common.sections.health} help={words.help}>
  {#snippet actions()}<button class="button" type="button" onclick={() => Promise.all([health.load(), usage.load()])}>
      {common.refresh}
    </button>{/snippet}
  <WhenLoaded loaded={health}>
    {#snippet children({
      problems,
      providers_down,
      accounts_without_provider: stranded,
      working_secrets,
      version,
      database,
      last_backup,
      job_backlog,
      servers,
      failing_webhooks,
      mail,
    })}
      <Problems {problems} providersDown={providers_down} />
      {#if problems.some(({ code }) => code === "sso_unenforced")}<p>
          <button class="button" type="button" onclick={askDropSso}>{words.dropSso}</button>
        </p>{/if}
      <WorkingSecrets secrets={working_secrets} onended={() => health.load()} />
      {#if stranded.length}
        <Group title={words.withoutProvider} help={stranded.length === MAX_LISTED ? words.firstOnly(MAX_LISTED) : ""}>
          <ul class="card rows">
            {#each stranded as user (user.id)}<li><PersonLabel {user} isLink /></li>{/each}
          </ul>
        </Group>
      {/if}
      <dl class="card padded facts">
        <div>
          <dt>{words.version}</dt>
          <dd>{version}</dd>
        </div>
        <div>
          <dt>{words.database}</dt>
          <dd>{words.databases[database]}</dd>
        </div>
        <div>
          <dt>{words.lastBackup}</dt>
          <dd>{last_backup ? moment(last_backup) : words.noBackup[database]}</dd>
        </div>
        <div>
          <dt>{words.jobs}</dt>
          <dd>{number(job_backlog)}</dd>
        </div>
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
          <ul class="card rows">
            {#each failing_webhooks as integration (integration.id)}<IntegrationRow {integration} onchange={() => health.load()} />{/each}
          </ul>
        </Group>
      {/if}
      <Storage />
      <Group title={words.mail} help={mail ? words.mailHelp : words.noMail}>
        {#if mail}<TestMail />{/if}
      </Group>
    {/snippet}
  </WhenLoaded>
</Page>

<style>
  .charts {
    display: grid;
    grid-template-columns: repeat(auto-fit, minmax(min(18rem, 100%), 1fr));
    align-items: start;
    gap: var(--s4);
  }
</style>
