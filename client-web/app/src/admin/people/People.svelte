<script lang="ts">
  import type { Id } from "@rookery/sdk";
  import { api } from "../api.js";
  import { date } from "../format.js";
  import { Paged, type PageSource } from "../paged.js";
  import Page from "../parts/Page.svelte";
  import PagedList from "../parts/PagedList.svelte";
  import PersonLabel from "../parts/PersonLabel.svelte";
  import SearchField from "../parts/SearchField.svelte";
  import type { Account } from "../resources.js";
  import { Returning } from "../returning.js";
  import { words as common } from "../texts/common.js";
  import { words } from "../texts/people.js";
  import AccountTags from "./AccountTags.svelte";
  import LastVisit from "./LastVisit.svelte";
  import Person from "./Person.svelte";

  /** The list of all people, or with `id` the page of one. */
  let { id }: { id: Id | undefined } = $props();
  let query = $state("");
  let onlyAdministrators = $state(false);
  const list = new Paged<Account>(({ user }) => user.id);
  const returning = new Returning();

  const search = (text: string): PageSource<Account> => (cursor) => api.users(text, cursor);
  $effect(() => list.show(onlyAdministrators ? api.administrators : search(query)));
  $effect(() => void (id && (returning.from = id)));
</script>

{#if id}
  {#key id}<Person {id} onchange={(account) => list.replace(account)} />{/key}
{:else}
  <Page title={common.sections.people} help={words.help}>
    <div class="stack">
      <div class="line wrap">
        <div class="switcher">
          <button type="button" aria-pressed={!onlyAdministrators} onclick={() => (onlyAdministrators = false)}>{words.everybody}</button>
          <button type="button" aria-pressed={onlyAdministrators} onclick={() => (onlyAdministrators = true)}>{words.administrators}</button>
        </div>
        {#if !onlyAdministrators}<SearchField label={words.search} bind:query />{/if}
      </div>
      <PagedList {list} empty={words.nobody}>
        {#snippet children(accounts)}
          <table class="card folding" aria-label={common.sections.people}>
            <thead><tr><th class="name">{words.person}</th><th>{words.lastVisit}</th><th>{words.joined}</th></tr></thead>
            <tbody>
              {#each accounts as account (account.user.id)}
                <tr {@attach returning.row(account.user.id)}>
                  <th scope="row"><PersonLabel user={account.user} more={account.email} isLink><AccountTags {account} /></PersonLabel></th>
                  <td data-label={words.lastVisit}><LastVisit {account} /></td>
                  <td class="joined">{date(account.created_at)}</td>
                </tr>
              {/each}
            </tbody>
          </table>
        {/snippet}
      </PagedList>
    </div>
  </Page>
{/if}

<style>
  .name { width: 56%; }
  @media (max-width: 960px) { .joined { display: none; } }
</style>
