<script lang="ts">
  import { Refusal, type ListedRoom, type Profile } from "@rookery/sdk";
  import { onMount, untrack } from "svelte";
  import { removesUser } from "../../../sdk/src/protocol/bodies.js";
  import { chat } from "../lib/chat.svelte.js";
  import { Attempt } from "../lib/errors/attempt.svelte.js";
  import { layer } from "../lib/navigation/layers.js";
  import { watchUsers } from "../lib/people/watch.svelte.js";
  import { byName } from "../lib/rooms/sections.js";
  import { language, t } from "../lib/settings/language.svelte.js";
  import Failure from "../parts/Failure.svelte";
  import Icon from "../parts/Icon.svelte";
  import { words } from "../texts/staff.js";
  import ColleagueDialog from "./ColleagueDialog.svelte";
  import Facts from "./Facts.svelte";
  import PersonRow from "./PersonRow.svelte";

  /** The panel beside a backend's room: its customers, its data, and what staff can do. */
  let { room, onclose, onmembers }: { room: ListedRoom; onclose: () => void; onmembers: () => void } = $props();
  /** A larger room refers to its member list. */
  const MAX_SHOWN = 20;
  const id = untrack(() => room.id);
  const { rest } = chat.rookery;
  const [loading, closing] = [new Attempt(), new Attempt()];

  let members = $state.raw<Profile[]>([]);
  let hasMorePages = $state(false);
  /** All staff of the backend. Null if the user is not among them. */
  let staff = $state.raw<Profile[] | null>(null);
  let isChoosing = $state(false);
  const first = $derived(members.slice(0, MAX_SHOWN));
  const shown = $derived(first.map((one) => chat.profile(one.id) ?? one));
  const customers = $derived(shown.filter(({ external, bot }) => external && !bot));

  function unlessRefused(error: unknown): null {
    if (error instanceof Refusal && [403, 404].includes(error.status)) return null;
    throw error;
  }

  let loads = 0;
  const load = () =>
    loading.run(async () => {
      const turn = ++loads;
      const [page, colleagues] = await Promise.all([rest.members(id), rest.staff(id).catch(unlessRefused)]);
      if (turn !== loads) return;
      members = byName(
        page.items.map(({ user }) => user).filter(({ system }) => !system),
        (one) => one.display_name,
        language.locale,
      );
      hasMorePages = !!page.next;
      staff = colleagues?.items ?? null;
    });

  const openedAt = untrack(() => room.head);
  // The server refuses the requests of a user whom it has just removed.
  const lastChange = $derived(
    Math.max(
      openedAt,
      chat.timelines.get(id)?.entries.findLast((entry) => entry.kind === "membership" && !removesUser(entry, chat.rookery.me))?.seq ?? 0,
    ),
  );
  $effect(() => {
    void lastChange;
    if (chat.started) untrack(load);
  });
  watchUsers(() => first.map((one) => one.id));
  onMount(() => layer(() => onclose()));

  /** The second click of a double click would undo the first. */
  function toggleClosed({ detail }: MouseEvent) {
    if (detail < 2 && !closing.busy) void closing.run(() => (room.archived ? rest.unarchiveRoom(id) : rest.archiveRoom(id)));
  }
</script>

<aside aria-label={t.customerDetails}>
  <header>
    <h2 class="grow">{words.details}</h2>
    <button class="icon-button" type="button" aria-label={words.hide} title={words.hide} onclick={onclose}><Icon name="close" /></button>
  </header>
  <div class="box">
    {#if loading.failure}<section>
        <Failure error={loading.failure} /><button class="button" type="button" onclick={load}>{t.tryAgain}</button>
      </section>{/if}
    {#if customers.length}
      <section>
        <h3>{words.customers(customers.length)}</h3>
        {#each customers as user (user.id)}<div class="people"><PersonRow {user} /></div>
          <Facts of={user} />{/each}
      </section>
    {/if}
    <section>
      <h3>{words.conversation}</h3>
      <Facts of={room} />
    </section>
    {#if members.length}
      <section>
        <h3>{words.team}</h3>
        <div class="people">
          {#each shown.filter((one) => !customers.includes(one)) as user (user.id)}<PersonRow {user} />{/each}
        </div>
        {#if staff && !room.archived}<button class="button" type="button" onclick={() => (isChoosing = true)}>
            <Icon name="invite" size={16} />{words.bringIn}
          </button>{/if}
      </section>
    {/if}
    {#if hasMorePages || members.length > MAX_SHOWN}<section>
        <button class="button" type="button" onclick={onmembers}>{words.allMembers}</button>
      </section>{/if}
  </div>
  {#if staff}
    <footer>
      <Failure error={closing.failure} />
      <button class="button" class:primary={!room.archived} type="button" onclick={toggleClosed}>
        <Icon name={room.archived ? "history" : "check"} size={16} />{room.archived ? words.reopen : words.close}
      </button>
    </footer>
  {/if}
</aside>
{#if isChoosing && staff}
  <ColleagueDialog
    room={id}
    colleagues={staff.filter((one) => !members.some((member) => member.id === one.id))}
    onclose={() => (isChoosing = false)}
  />
{/if}

<style>
  aside {
    --under: var(--side);
    display: flex;
    flex-direction: column;
    min-height: 0;
    border-inline-start: 1px solid var(--line);
    background: var(--side);
  }
  header {
    display: flex;
    align-items: center;
    height: var(--head);
    flex: none;
    padding-inline: var(--s4) var(--s2);
    border-bottom: 1px solid var(--line);
  }
  .box {
    flex: 1;
    min-height: 0;
    overflow-y: auto;
    overscroll-behavior: contain;
  }
  section,
  footer {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    gap: var(--s2);
    padding: var(--s4);
  }
  section + section,
  footer {
    border-top: 1px solid var(--line);
  }
  footer {
    padding-bottom: max(var(--s4), env(safe-area-inset-bottom));
  }
  h3 {
    color: var(--soft);
    font-size: var(--text-s);
  }
  .people {
    margin-inline: calc(-1 * var(--s2));
  }
  @media (max-width: 62.5em) {
    aside {
      position: fixed;
      inset-block: 0;
      inset-inline-end: 0;
      z-index: 5;
      width: min(320px, 100vw);
      box-shadow: var(--shadow);
    }
  }
  @media (max-width: 45em) {
    aside {
      width: 100vw;
      border: 0;
    }
  }
</style>
