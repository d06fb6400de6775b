<script lang="ts">
  import type { Id } from "@rookery/sdk";
  import { language, moment, t } from "../../lib/settings/language.svelte.js";
  import { api } from "../api.js";
  import { nameOf, number } from "../format.js";
  import { Paged, type PageSource } from "../paged.js";
  import Page from "../parts/Page.svelte";
  import PagedList from "../parts/PagedList.svelte";
  import RoomLabel from "../parts/RoomLabel.svelte";
  import SearchField from "../parts/SearchField.svelte";
  import type { AdminRoom } from "../resources.js";
  import { Returning } from "../returning.js";
  import { words as common } from "../texts/common.js";
  import { words } from "../texts/rooms.js";
  import Room from "./Room.svelte";

  /** The list of all rooms, or with `id` the page of one. */
  let { id }: { id: Id | undefined } = $props();

  const ORDERS = {
    name: (a, b) => (a.name ?? "").localeCompare(b.name ?? "", language.locale, { numeric: true }),
    members: (a, b) => (b.member_count ?? 0) - (a.member_count ?? 0),
    activity: (a, b) => (b.last_activity ?? 0) - (a.last_activity ?? 0),
  } satisfies Record<string, (a: AdminRoom, b: AdminRoom) => number>;

  let query = $state("");
  let order = $state<keyof typeof ORDERS>("name");
  const list = new Paged<AdminRoom>((room) => room.id);
  const returning = new Returning();

  const search =
    (text: string): PageSource<AdminRoom> =>
    (cursor) =>
      api.rooms(text, cursor);
  $effect(() => list.show(search(query)));
  $effect(() => void (id && (returning.from = id)));
</script>

{#if id}
  {#key id}<Room {id} onchange={(room) => list.replace(room)} ondelete={(gone) => list.remove((room) => room.id === gone)} />{/key}
{:else}
  <Page title={common.sections.rooms} help={words.help}>
    <div class="stack">
      <div class="line wrap">
        <SearchField label={t.searchRooms} bind:query />
        <select class="input narrow" aria-label={t.order} bind:value={order}>
          {#each Object.entries(words.orders) as [value, name] (value)}<option {value}>{name}</option>{/each}
        </select>
      </div>
      {#if list.state.next && list.state.items}<p class="help">{words.partlySorted}</p>{/if}
      <PagedList {list} empty={query ? t.nothingFound : t.noRooms}>
        {#snippet children(rooms)}
          <table class="card folding" aria-label={common.sections.rooms}>
            <thead>
              <tr>
                <th class="name">{words.room}</th><th>{words.owner}</th><th class="numeric count">{t.memberList}</th><th>
                  {words.lastActivity}
                </th>
              </tr>
            </thead>
            <tbody>
              {#each rooms.toSorted(ORDERS[order]) as room (room.id)}
                <tr {@attach returning.row(room.id)}>
                  <th scope="row"><RoomLabel {room} isLink /></th>
                  <td data-label={words.owner}>
                    {#if room.owners.length}{room.owners.map(nameOf).join(", ")}{:else}<span class="tag warn">{words.noOwner}</span>{/if}
                  </td>
                  <td class="numeric" data-label={t.memberList}>{number(room.member_count ?? 0)}</td>
                  <td data-label={words.lastActivity}>{room.last_activity ? moment(room.last_activity) : words.noActivity}</td>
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
    width: 42%;
  }
  .count {
    width: 6.5rem;
  }
</style>
