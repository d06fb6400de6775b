<script lang="ts">
  import { isOnlyInThread, threadOf } from "@rookery/sdk";
  import { onMount, untrack } from "svelte";
  import { later } from "../later/later.svelte.js";
  import { chat } from "../lib/chat.svelte.js";
  import { listedInbox } from "../lib/inbox/listed.svelte.js";
  import { inboxStates } from "../lib/inbox/states.svelte.js";
  import { loadForUser, needRooms } from "../lib/rooms/older.svelte.js";
  import { shortcutKey } from "../lib/input/keys.js";
  import { t } from "../lib/settings/language.svelte.js";
  import { reason } from "../lib/errors/reasons.js";
  import { roomHref, threadHref } from "../lib/navigation/route.svelte.js";
  import { kept } from "../lib/state/kept.svelte.js";
  import { showLists } from "../lib/state/view.js";
  import { threadDrafts } from "../drafts/threads.svelte.js";
  import Icon, { type IconName } from "../parts/Icon.svelte";
  import { words } from "../texts/attention.js";
  import { words as laterTexts } from "../texts/later.js";
  import ListView from "../views/ListView.svelte";
  import { views } from "../views/views.svelte.js";
  import { InboxFeed } from "./feed.svelte.js";
  import InboxRow from "./InboxRow.svelte";
  import { FILTERS, itemsOf, type Filter, type Item, type Sources } from "./items.js";
  import { canFinish, Marking, opensNotice } from "./marking.svelte.js";
  import { InboxOrder } from "./order.js";
  import { remindersOf } from "./reminders.js";
  import { RepeatedNotices } from "./repeated.js";

  /** `only`: the view has just this filter, which must not change. */
  let { title, only }: { title: string; only?: "thread" } = $props();

  const ICONS: Record<Filter, IconName> = {
    all: "inbox",
    mention: "mention",
    reply: "reply",
    thread: "thread",
    reaction: "smile",
    invitation: "invite",
  };
  const feed = new InboxFeed(chat.rookery);
  // They are shown only if the server's can't be loaded.
  if (untrack(() => !only)) feed.items = kept.inbox;
  $effect(() => void (only || (kept.inbox = feed.items)));
  const order = new InboxOrder();
  const marking = new Marking();
  const repeated = new RepeatedNotices();
  let list: ListView<Item>;
  let filters = $state<HTMLElement>();
  let filter = $state<Filter>(untrack(() => only) ?? "all");
  /** Nothing is shown before all parts are loaded, which changes the order. */
  let isLoaded = $state(false);
  /** Whether the view of the present connection has the lists. */
  let hasLists = $state(false);
  const showsFeed = $derived(["all", "mention", "reply", "reaction"].includes(filter));
  const showsThreads = $derived(filter === "all" || filter === "thread");
  const showsMentions = $derived(filter === "all" || filter === "mention");
  const failure = $derived(showsFeed && feed.failure);
  const reminders = $derived(
    remindersOf(later.items ?? [], [...inboxStates.items, ...(only ? [] : repeated.all)], marking.finishedReminders),
  );
  const sources: Sources = $derived({
    me: chat.me?.id ?? "",
    listed: feed.present,
    rooms: chat.rooms,
    threads: chat.threads.followed ?? [],
    drafts: threadDrafts.all,
    overrides: inboxStates.overrides,
    reminders,
    opened: marking.opened,
    countFor: (room) => chat.highlightsOf(room),
  });
  const items = $derived(isLoaded ? order.of(itemsOf(filter, sources), views.opened?.key) : []);

  needRooms(() => [...feed.items, ...threadDrafts.all, ...reminders.flatMap((one) => [one, one.notice])].map(({ room }) => room));
  $effect(() => {
    const { items } = listedInbox;
    if (items && !only) untrack(() => feed.include(items));
  });
  // A thread may be on a later page, though one of its items is new.
  $effect(() => {
    const kept = isLoaded && showsThreads ? inboxStates.overrides.keptInThreads : [];
    untrack(() => new Map(kept.map((one) => [`${one.room} ${one.root}`, one])).forEach(({ room, root }) => chat.threads.need(room, root)));
  });
  const hasMoreItems = $derived(showsFeed && feed.hasMore);
  const hasMoreThreads = $derived(showsThreads && chat.threads.hasMore);
  const hasMoreRooms = $derived(showsMentions && chat.isBadgePartial);

  function more() {
    const { length } = chat.rooms;
    if (hasMoreItems) void feed.loadMore();
    if (hasMoreThreads) chat.threads.loadMore().catch(chat.tellError);
    if (hasMoreRooms) loadForUser(() => chat.rooms.length > length).catch(chat.tellError);
  }

  async function load() {
    if (!only) await feed.load();
    isLoaded = true;
  }

  // Each connection may have missed changes. Without a connection, the first attempt shows why nothing is listed.
  const isConnected = $derived(chat.started && hasLists);
  const isUnreachable = $derived(chat.link.state === "waiting" || chat.link.state === "stopped");
  $effect(() => {
    if (isConnected || (isUnreachable && untrack(() => !isLoaded))) void untrack(load);
  });

  $effect(() => void (chat.looksConnected || (hasLists = false)));

  onMount(() => showLists(!only, () => (hasLists = true)));
  onMount(() => (only ? undefined : feed.follow()));

  function choose(chosen: Filter) {
    order.reset();
    filter = chosen;
  }

  function hrefOf({ kind, room, seq, entry, target, reminder }: Item): string {
    if (reminder && opensNotice(reminder)) return roomHref(reminder.notice.room, reminder.notice.seq);
    if (reminder) return roomHref(reminder.room, reminder.target);
    const message = kind === "reaction" ? target : entry;
    const root = message && threadOf(message);
    if (kind === "thread" || kind === "draft") return threadHref(room.id, seq!);
    // A reply that the room shows, too, is read there.
    return root && isOnlyInThread(message) ? threadHref(room.id, root, seq) : roomHref(room.id, seq);
  }

  function finish(item: Item) {
    list.focusAfter(item);
    // Other filters hide items that a room's row does not stand for.
    if (canFinish(item)) marking.finish(item, item.kind === "room" ? itemsOf("all", sources) : items);
  }

  function renew(item: Item) {
    if (!marking.canRenew(item)) return;
    order.hold(item.key);
    marking.renew(item);
  }

  function onkey(event: KeyboardEvent, item: Item | undefined): boolean {
    const sideways = { ArrowLeft: -1, ArrowRight: 1 }[event.key];
    if (item && shortcutKey(event) === "e") finish(item);
    else if (item && shortcutKey(event) === "u") renew(item);
    else if (sideways && filters) {
      choose(FILTERS.at((FILTERS.indexOf(filter) + sideways) % FILTERS.length)!);
      // Screen readers name the filter that has the focus.
      filters.querySelectorAll("button")[FILTERS.indexOf(filter)]!.focus();
    } else return false;
    return true;
  }
</script>

<ListView bind:this={list} {title} {items} {hrefOf} onopen={(item) => marking.open(item, items)} {onkey}>
  {#snippet tools()}
    {#if !only}
      <div class="filters" role="group" aria-label={words.filtersLabel} bind:this={filters}>
        <!-- Only the chosen filter shows its name, so that all fit into one row. -->
        {#each FILTERS as one (one)}
          <button
            class="filter"
            type="button"
            aria-label={words.filters[one]}
            title={words.filters[one]}
            aria-pressed={one === filter}
            onclick={() => choose(one)}
          >
            <Icon name={ICONS[one]} size={16} />{#if one === filter}<span class="cut">{words.filters[one]}</span>{/if}
          </button>
        {/each}
      </div>
    {/if}
  {/snippet}
  {#snippet row(item)}<InboxRow {item} />{/snippet}
  {#snippet actions(item)}
    {@const label = item.reminder ? laterTexts.done : words.markRead}
    {#if canFinish(item)}
      <button class="icon-button" type="button" aria-label={label} title="{label} (E)" onclick={() => finish(item)}>
        <Icon name="check" size={16} />
      </button>
    {:else if marking.canRenew(item)}
      <button class="icon-button" type="button" aria-label={words.markNew} title="{words.markNew} (U)" onclick={() => renew(item)}>
        <Icon name="unread" size={16} />
      </button>
    {/if}
  {/snippet}
  {#snippet status()}
    {#if !isLoaded}<p>{t.moment}</p>
    {:else}
      {#if failure}<p>{reason(failure)}</p>
      {:else if !items.length}<p>{filter === "thread" ? t.noThreads : words.nothing}</p>{/if}
      {#if filter === "thread" && chat.threads.isTruncated}<p>{words.tooManyThreads}</p>{/if}
      {#if showsMentions && feed.lacksRoomMentions}<p class="tiny">{words.onlyUnreadRoomMentions.search}</p>
      {:else if filter === "mention" && chat.rooms.some(({ encrypted }) => encrypted)}<p class="tiny">
          {words.onlyUnreadRoomMentions.encrypted}
        </p>{/if}
      {#if failure || hasMoreItems || hasMoreThreads || hasMoreRooms}<button class="button small" type="button" onclick={more}>
          {failure ? t.tryAgain : t.showMore}
        </button>{/if}
    {/if}
  {/snippet}
</ListView>

<style>
  .filters {
    display: flex;
    flex: none;
    padding: var(--s2);
    border-bottom: 1px solid var(--line);
  }
  .filter {
    display: flex;
    flex: 1;
    align-items: center;
    justify-content: center;
    gap: var(--s2);
    min-width: 1.5rem;
    min-height: calc(var(--tap) - 4px);
    padding: 0;
    outline-offset: -2px;
    border: 0;
    border-radius: 1.25rem;
    background: none;
    color: var(--soft);
    font-size: var(--text-m);
    font-weight: 550;
  }
  .filter:hover {
    background: var(--hover);
  }
  .filter[aria-pressed="true"] {
    flex: 0 1 8.75rem;
    padding-inline: var(--s2);
    background: var(--accent-wash);
    color: var(--accent);
  }
</style>
