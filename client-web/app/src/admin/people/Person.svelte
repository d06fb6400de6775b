<script lang="ts">
  import type { Id } from "@rookery/sdk";
  import { moment, t } from "../../lib/settings/language.svelte.js";
  import { handleOf, hasUserName, isActive } from "../../lib/people/profiles.js";
  import { adminHref } from "../../lib/navigation/route.svelte.js";
  import Avatar from "../../parts/Avatar.svelte";
  import { admin } from "../admin.svelte.js";
  import { api } from "../api.js";
  import { date, nameOf, roomNameOf } from "../format.js";
  import { Loaded } from "../loaded.svelte.js";
  import Group from "../parts/Group.svelte";
  import Page from "../parts/Page.svelte";
  import PersonLabel from "../parts/PersonLabel.svelte";
  import WhenLoaded from "../parts/WhenLoaded.svelte";
  import type { Account } from "../resources.js";
  import { words as common } from "../texts/common.js";
  import { words } from "../texts/people.js";
  import AccountActions from "./AccountActions.svelte";
  import AccountTags from "./AccountTags.svelte";
  import LastVisit from "./LastVisit.svelte";
  import WaysIn from "./WaysIn.svelte";

  let { id, onchange }: { id: Id; onchange: (account: Account) => void } = $props();
  const loaded = new Loaded(() => api.user(id));
  const user = $derived(loaded.value?.user);

  async function reload() {
    await loaded.load();
    if (loaded.value) onchange(loaded.value);
  }
</script>

<Page title={user ? nameOf(user) : words.person} help={user ? handleOf(user) || words.ofBackend : ""} parent="people">
  {#snippet sign()}{#if user}<Avatar size="large" name={user.display_name} colour={user.colour} avatar={user.avatar} />{/if}{/snippet}
  {#snippet actions()}
    {#if user}<a class="button" href={adminHref("activity")} onclick={() => (admin.activity = { person: { id, name: nameOf(user) } })}>
        {common.showActivity}
      </a>{/if}
  {/snippet}
  <WhenLoaded {loaded}>
    {#snippet children(account)}
      <dl class="card padded facts">
        <div>
          <dt>{words.account}</dt>
          <dd class="line wrap">
            {#if account.administration || !isActive(account.user)}<AccountTags {account} />{:else}{words.states.active}{/if}
          </dd>
        </div>
        <div>
          <dt>{words.lastVisit}</dt>
          <dd><LastVisit {account} /></dd>
        </div>
        <div>
          <dt>{words.joined}</dt>
          <dd>{date(account.created_at)}</dd>
        </div>
        <div>
          <dt>{t.email}</dt>
          <dd>{account.email ?? t.noEmail}</dd>
        </div>
        {#if account.full_name}<div>
            <dt>{words.fullName}</dt>
            <dd><bdi>{account.full_name}</bdi></dd>
          </div>{/if}
      </dl>
      <div class="columns">
        <Group title={t.rooms}>
          <ul class="card rows rooms">
            {#each account.rooms as room (room.id)}
              <li>
                <span class="grow"><a class="title cut" dir="auto" href={adminHref("rooms", room.id)}>{roomNameOf(room)}</a></span><span
                  class="soft tiny"
                >
                  {t.roles[room.role]}
                </span>
              </li>
            {:else}<li class="help">{words.noRooms}</li>{/each}
          </ul>
        </Group>
        <Group title={t.devices}>
          <ul class="card rows">
            {#each account.devices as { device, label, last_used_at } (device)}
              <li>
                <p class="grow">
                  <span class="title cut" dir="auto">{label || t.aDevice}</span><span class="soft tiny">
                    {t.lastUsed(moment(last_used_at))}
                  </span>
                </p>
              </li>
            {:else}<li class="help">{words.noDevices}</li>{/each}
          </ul>
        </Group>
        {#if account.bots.length}
          <Group title={t.bots}>
            <ul class="card rows">
              {#each account.bots as bot (bot.id)}<li><PersonLabel user={bot} /></li>{/each}
            </ul>
          </Group>
        {/if}
      </div>
      {#if !account.erased && !account.user.bot && hasUserName(account.user)}<WaysIn user={account.user} {reload} />{/if}
      {#if !account.erased}<AccountActions {account} {reload} />{/if}
    {/snippet}
  </WhenLoaded>
</Page>

<style>
  .columns {
    display: grid;
    grid-template-columns: repeat(auto-fit, minmax(min(17rem, 100%), 1fr));
    gap: var(--s5) var(--s4);
  }
  .rooms {
    max-height: 18rem;
    overflow-y: auto;
  }
</style>
