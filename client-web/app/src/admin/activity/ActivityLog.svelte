<script lang="ts">
  import { midnight } from "../../lib/time/calendar.js";
  import { clockTime, dayName, inLanguage, wholeMoment } from "../../lib/settings/language.svelte.js";
  import Icon from "../../parts/Icon.svelte";
  import { admin } from "../admin.svelte.js";
  import { api } from "../api.js";
  import { nameOf, roomNameOf } from "../format.js";
  import { Paged, type PageSource } from "../paged.js";
  import Chip from "../parts/Chip.svelte";
  import ChoosePerson from "../parts/ChoosePerson.svelte";
  import ChooseRoom from "../parts/ChooseRoom.svelte";
  import PagedList from "../parts/PagedList.svelte";
  import type { ActivityEntry, ActivityFilter } from "../resources.js";
  import { actionTexts } from "../texts/actions.js";
  import { words } from "../texts/activity.js";
  import { sentenceOf, spanOf } from "./sentences.js";

  const texts = inLanguage(actionTexts);
  /** With a filter, a page of the server may have a single entry. */
  const LEAST_SHOWN = 50;
  // Entries have no ids.
  const list = new Paged<ActivityEntry>((entry) => JSON.stringify(entry), LEAST_SHOWN);
  const { person, room } = $derived(admin.activity);
  let day = $state("");
  let choosing = $state<"person" | "room" | null>(null);

  const source =
    (filter: ActivityFilter): PageSource<ActivityEntry> =>
    (cursor) =>
      api.activity(filter, cursor);
  $effect(() => list.show(source({ about: person?.id, room: room?.id, ...spanOf(day) })));

  const daysOf = (entries: ActivityEntry[]): number[] => [...new Set(entries.map(({ at }) => midnight(at)))];
</script>

<div class="line wrap" role="group" aria-label={words.filters}>
  <button class="button" type="button" onclick={() => (choosing = "person")}><Icon name="people" size={16} />{words.person}</button>
  <button class="button" type="button" onclick={() => (choosing = "room")}><Icon name="hash" size={16} />{words.room}</button>
  <input class="input narrow" type="date" aria-label={words.day} bind:value={day} />
  {#if person}<Chip name={person.name} onremove={() => (admin.activity.person = undefined)} />{/if}
  {#if room}<Chip name={roomNameOf(room)} onremove={() => (admin.activity.room = undefined)} />{/if}
</div>
<PagedList {list} empty={words.nothing}>
  {#snippet children(entries)}
    {#each daysOf(entries) as start (start)}
      <h2 class="soft">{dayName(start)}</h2>
      <ul class="card">
        {#each entries.filter(({ at }) => midnight(at) === start) as entry (list.keyOf(entry))}
          <li>
            <time class="soft tiny" datetime={new Date(entry.at).toISOString()} title={wholeMoment(entry.at)}>{clockTime(entry.at)}</time>
            <p>
              {#each sentenceOf(entry, texts) as { text, isName }}{#if isName}<bdi>{text}</bdi>{:else}{text}{/if}{/each}
            </p>
            {#if entry.address}<span class="address soft tiny">{entry.address}</span>{/if}
          </li>
        {/each}
      </ul>
    {/each}
  {/snippet}
</PagedList>

{#if choosing === "person"}
  <ChoosePerson
    title={words.choosePerson}
    onchoose={(user) => (admin.activity.person = { id: user.id, name: nameOf(user) })}
    onclose={() => (choosing = null)}
  />
{:else if choosing === "room"}
  <ChooseRoom title={words.chooseRoom} onchoose={(chosen) => (admin.activity.room = chosen)} onclose={() => (choosing = null)} />
{/if}

<style>
  h2 {
    font-size: var(--text-m);
    font-weight: 600;
  }
  li {
    display: grid;
    grid-template-columns: 3.75rem minmax(0, 1fr) auto;
    align-items: baseline;
    gap: 0 var(--s3);
    padding: var(--s2) var(--s4);
    font-size: 0.875rem;
  }
  li + li {
    border-top: 1px solid var(--line);
  }
  time {
    font-variant-numeric: tabular-nums;
    white-space: nowrap;
  }
  bdi {
    font-weight: 600;
  }
  @media (max-width: 45em) {
    .address {
      grid-column: 2;
    }
  }
</style>
