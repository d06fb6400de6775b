<script lang="ts">
  import type { ListedRoom } from "@rookery/sdk";
  import { chat } from "../lib/chat.svelte.js";
  import { reason } from "../lib/errors/reasons.js";
  import { FixedOrder } from "../lib/input/order.js";
  import { t } from "../lib/settings/language.svelte.js";
  import { whileOnScreen } from "../lib/timeline/onscreen.js";
  import { words } from "../texts/embed.js";
  import InboxRow from "./InboxRow.svelte";
  import { Listing } from "./listing.svelte.js";

  /** `current`: the backend's id of the open room. */
  let { current, onopen }: { current: string; onopen: (room: string) => void } = $props();

  /** Shorter lists have no search and no filter. */
  const SEARCH_FROM = 10;
  /** The end of the list has to be in sight this long before more is requested, so typing a word costs one request. */
  const MORE_AFTER_MS = 200;
  /** New messages move no row until the pointer, a finger or the keys have rested this long. */
  const HOLD_MS = 1_500;

  let query = $state("");
  let isUnreadOnly = $state(false);
  let held = $state<ReturnType<typeof setTimeout>>();
  const isHeld = $derived(!!held);
  const listing = $derived(new Listing(query.trim(), isUnreadOnly));
  const order = $derived(listing && new FixedOrder<ListedRoom>(({ id }) => id));
  const rooms = $derived.by(() => {
    if (!isHeld) order.reset();
    return order.of(listing.rooms);
  });
  const tabStop = $derived((rooms.find(({ external_id }) => external_id === current) ?? rooms[0])?.id);

  function hold() {
    clearTimeout(held);
    held = setTimeout(() => (held = undefined), HOLD_MS);
  }

  function open({ id, external_id }: ListedRoom) {
    listing.keep(id);
    onopen(external_id!);
  }

  /** The list is one stop of the Tab key. Inside, the arrows go from row to row. */
  function onkeydown(event: KeyboardEvent & { currentTarget: Element }) {
    const [list, row] = [event.currentTarget, (event.target as Element).closest("li")];
    const next = {
      ArrowDown: row?.nextElementSibling,
      ArrowUp: row?.previousElementSibling,
      Home: list.firstElementChild,
      End: list.lastElementChild,
    }[event.key];
    if (!next) return;
    event.preventDefault();
    hold();
    next.querySelector("button")?.focus();
  }

  const loadsMore = whileOnScreen(() => {
    const timer = setTimeout(() => listing.more(), MORE_AFTER_MS);
    return () => clearTimeout(timer);
  });
</script>

{#if chat.rooms.length >= SEARCH_FROM || listing.isFiltered}
  <div class="line filters" part="search">
    <input
      class="input grow"
      type="search"
      maxlength="64"
      placeholder={words.searchSubjects}
      aria-label={words.searchSubjects}
      bind:value={query}
    />
    <button
      class="button"
      class:primary={isUnreadOnly}
      type="button"
      aria-pressed={isUnreadOnly}
      onclick={() => (isUnreadOnly = !isUnreadOnly)}
    >
      {words.unreadOnly}
    </button>
  </div>
{/if}
{#key listing}
  <div class="scrolled">
    <!-- svelte-ignore a11y_no_noninteractive_element_interactions -->
    <ul aria-label={words.conversations} {onkeydown} onpointermove={hold} onpointerdown={hold}>
      {#each rooms as room (room.id)}<InboxRow
          {room}
          isCurrent={room.external_id === current}
          isTabStop={room.id === tabStop}
          onclick={() => open(room)}
        />{/each}
    </ul>
    {#if listing.failure}<p class="soft" role="alert">
        {reason(listing.failure)} <button class="link" type="button" onclick={() => listing.more()}>{t.tryAgain}</button>
      </p>
    {:else if listing.hasMore}<p class="soft" {@attach !listing.isLoading && loadsMore}>{t.moment}</p>
    {:else if !rooms.length}<p class="soft" role="status">{listing.isFiltered ? t.nothingFound : t.noConversations}</p>{/if}
  </div>
{/key}

<style>
  .filters {
    padding: var(--s3) var(--s3) var(--s1);
    font-size: var(--text-m);
  }
  .filters .button {
    padding-inline: var(--s3);
  }
  .scrolled {
    flex: 1;
    min-height: 0;
    padding: var(--s2);
    overflow-y: auto;
    overscroll-behavior: contain;
    scroll-padding: var(--s4);
    scrollbar-width: thin;
  }
  p {
    padding: var(--s4);
    overflow-anchor: none;
    font-size: var(--text-m);
    text-align: center;
  }
</style>
