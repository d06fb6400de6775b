<script lang="ts">
  import type { Id } from "@rookery/sdk";
  import { api, PAGE_SIZE } from "../api.js";
  import { date, number } from "../format.js";
  import { Loaded } from "../loaded.svelte.js";
  import { Paged, type PageSource } from "../paged.js";
  import Page from "../parts/Page.svelte";
  import PagedList from "../parts/PagedList.svelte";
  import PersonLabel from "../parts/PersonLabel.svelte";
  import SearchField from "../parts/SearchField.svelte";
  import type { Account, AccountFilter } from "../resources.js";
  import { Returning } from "../returning.js";
  import { words as common } from "../texts/common.js";
  import { words } from "../texts/people.js";
  import AccountTags from "./AccountTags.svelte";
  import { countOf, loadCounts } from "./counts.js";
  import LastVisit from "./LastVisit.svelte";
  import Person from "./Person.svelte";

  /** The list of all people, or with `id` the page of one. */
  let { id }: { id: Id | undefined } = $props();
  let query = $state("");
  let onlyAdministrators = $state(false);
  const list = new Paged<Account>(({ user }) => user.id, PAGE_SIZE);
  const filter = $state<AccountFilter>({ kind: "", state: "" });
  const counts = new Loaded(() => loadCounts(api.userCounts));
  const returning = new Returning();

  const search =
    (text: string, only: AccountFilter): PageSource<Account> =>
    (cursor) =>
      api.users(text, cursor, only);
  $effect(() => list.show(onlyAdministrators ? api.administrators : search(query, { ...filter })));
  $effect(() => void (id && (returning.from = id)));

  function onchange(account: Account) {
    list.replace(account);
    void counts.load();
  }
</script>

<!-- The counts ignore the search text, so a search hides them. -->
{#snippet choice(field: keyof AccountFilter, label: string, names: Record<string, string>)}
  <select class="input narrow" aria-label={label} bind:value={filter[field]}>
    {#each Object.entries(names) as [value, name] (value)}
      <option {value}>{name}{counts.value && !query ? ` (${number(countOf(counts.value, { ...filter, [field]: value }))})` : ""}</option>
    {/each}
  </select>
{/snippet}

{#if id}
  {#key id}<Person {id} {onchange} />{/key}
{:else}
  <Page title={common.sections.people} help={words.help}>
    <div class="stack">
      <div class="line wrap">
        <div class="switcher">
          <button type="button" aria-pressed={!onlyAdministrators} onclick={() => (onlyAdministrators = false)}>{words.everybody}</button>
          <button type="button" aria-pressed={onlyAdministrators} onclick={() => (onlyAdministrators = true)}>
            {words.administrators}
          </button>
        </div>
        {#if !onlyAdministrators}<SearchField label={words.search} bind:query />{/if}
      </div>
      {#if !onlyAdministrators}
        <div class="line wrap">
          {@render choice("kind", words.kind, words.kinds)}
          {@render choice("state", words.state, { "": words.anyState, ...words.states })}
        </div>
      {/if}
      <PagedList {list} empty={query ? words.nobody : words.noneLikeThat}>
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
  .name {
    width: 56%;
  }
  @media (max-width: 960px) {
    .joined {
      display: none;
    }
  }
</style>
