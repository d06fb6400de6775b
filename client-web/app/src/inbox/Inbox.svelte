<script lang="ts">
  import { isOnlyInThread, threadOf } from "@rookery/sdk";
  import { onMount, tick } from "svelte";
  import { chat } from "../lib/chat.svelte.js";
  import { loadForUser, needRooms } from "../lib/rooms/older.svelte.js";
  import { shortcutKey } from "../lib/input/keys.js";
  import { t } from "../lib/settings/language.svelte.js";
  import { FixedOrder } from "../lib/input/order.js";
  import { preferences } from "../lib/settings/preferences.svelte.js";
  import { reason } from "../lib/errors/reasons.js";
  import { roomHref, router, threadHref } from "../lib/navigation/route.svelte.js";
  import { settings } from "../lib/settings/settings.svelte.js";
  import Dialog from "../parts/Dialog.svelte";
  import Icon from "../parts/Icon.svelte";
  import { words } from "../texts/attention.js";
  import InboxRow from "./InboxRow.svelte";
  import { FILTERS, itemsOf, type Filter, type Item } from "./items.js";
  import { InboxPages } from "./pages.svelte.js";

  /** `filter`: the one to begin with. */
  let { filter, onclose }: { filter: Filter; onclose: () => void } = $props();

  /** The preference with the time of the newest reaction that the user has seen. */
  const REACTIONS_SEEN = "inbox.reactions-seen";
  const pages = new InboxPages(chat.rookery.rest);
  const order = new FixedOrder<Item>(({ key }) => key);
  let box: HTMLElement;
  /** Nothing is shown before all parts are loaded, which changes the order. */
  let isLoaded = $state(false);
  /** The reactions that were new stay marked until the inbox closes. */
  let reactionsSeen = $state(Number(preferences.values[REACTIONS_SEEN]) || 0);
  const isWaiting = $derived(!isLoaded && filter !== "saved");
  const isFromServer = $derived(["all", "mention", "reply", "reaction"].includes(filter));
  const items = $derived(isWaiting ? [] : order.of(itemsOf(filter, {
    me: chat.me?.id ?? "", listed: pages.items, rooms: chat.rooms, threads: chat.threads.followed ?? [], saved: settings.saved, reactionsSeen,
    countFor: (room) => chat.highlightsOf(room),
  })));

  needRooms(() => [...pages.items, ...settings.saved].map(({ room }) => room));
  const hasMoreItems = $derived(isFromServer && !!(pages.next || pages.failure));
  const hasMoreThreads = $derived((filter === "all" || filter === "thread") && !!chat.threads.next);
  const hasMoreRooms = $derived((filter === "all" || filter === "mention") && chat.isBadgePartial);

  function more() {
    const { length } = chat.rooms;
    if (hasMoreItems) void pages.loadMore();
    if (hasMoreThreads) chat.threads.loadMore().catch(chat.tellError);
    if (hasMoreRooms) loadForUser(() => chat.rooms.length > length).catch(chat.tellError);
  }

  onMount(async () => {
    // Their rooms are not open, so nothing has told of edits.
    for (const room of new Set(settings.saved.map(({ room }) => room))) if (chat.room(room)) chat.log(room).present.refresh();
    focusItem(0);
    await Promise.all([pages.loadMore(), chat.threads.followed && chat.threads.load().catch(chat.tellError)]);
    isLoaded = true;
    await tick();
    if (document.activeElement?.matches(".filter")) focusItem(0);
  });

  $effect(() => {
    const newest = Math.max(0, ...items.map(({ kind, entry }) => (kind === "reaction" ? entry!.at : 0)));
    if (newest > (Number(preferences.values[REACTIONS_SEEN]) || 0)) preferences.change({ [REACTIONS_SEEN]: newest });
  });

  /** Without items, the filter has the focus. */
  function focusItem(at: number) {
    const buttons = box?.querySelectorAll<HTMLElement>(".item") ?? [];
    (buttons[Math.max(0, Math.min(at, buttons.length - 1))] ?? box?.querySelector<HTMLElement>('[aria-pressed="true"]'))?.focus();
  }

  function choose(chosen: Filter) {
    order.reset();
    filter = chosen;
  }

  function open({ kind, room, seq, entry, target }: Item) {
    const message = kind === "reaction" ? target : entry;
    const root = message && threadOf(message);
    onclose();
    router.go(kind === "thread" ? threadHref(room.id, seq!) : root ? threadHref(room.id, root, seq) : roomHref(room.id, seq));
  }

  /** A read mark covers the earlier messages of its room or thread, too. */
  function finish({ kind, room, seq, entry }: Item) {
    if (kind === "saved") settings.toggleSaved(room.id, seq!);
    else if (kind === "reaction") reactionsSeen = Math.max(reactionsSeen, entry!.at);
    else if (kind === "thread") chat.threads.markRead(room.id, seq!, entry!.seq).catch(chat.tellError);
    else if (entry && isOnlyInThread(entry)) chat.threads.markRead(room.id, threadOf(entry)!, entry.seq).catch(chat.tellError);
    else if (kind !== "invitation") {
      settings.mark(room.id, undefined);
      chat.rookery.markRead(room.id, seq ?? room.head);
    }
  }

  /** The focus moves first, because the item or its button may disappear. */
  function finishAt(at: number) {
    const item = items[at]!;
    const leaves = item.kind === "saved" || item.kind === "room";
    focusItem(leaves && at === items.length - 1 ? at - 1 : at + 1);
    if (leaves && items.length === 1) box.querySelector<HTMLElement>('[aria-pressed="true"]')!.focus();
    finish(item);
  }

  function onkeydown(event: KeyboardEvent) {
    if (event.ctrlKey || event.metaKey || event.altKey) return;
    const at = [...box.querySelectorAll("li")].findIndex((row) => row.contains(event.target as Node));
    const sideways = { ArrowLeft: -1, ArrowRight: 1 }[event.key];
    if (event.key === "ArrowDown" || event.key === "ArrowUp") focusItem(at + (event.key === "ArrowDown" ? 1 : -1));
    else if (shortcutKey(event) === "e" && at >= 0) finishAt(at);
    else if (sideways) {
      choose(FILTERS.at((FILTERS.indexOf(filter) + sideways) % FILTERS.length)!);
      // Screen readers name the filter that has the focus.
      box.querySelectorAll<HTMLElement>(".filter")[FILTERS.indexOf(filter)]!.focus();
    } else return;
    event.preventDefault();
  }
</script>

<Dialog title={words.inbox} {onclose} wide>
  <!-- The keys are for the buttons inside. -->
  <!-- svelte-ignore a11y_no_static_element_interactions -->
  <div class="inbox" bind:this={box} {onkeydown}>
    <div class="filters" role="group" aria-label={words.filtersLabel}>
      {#each FILTERS as one (one)}<button class="filter" type="button" aria-pressed={one === filter} onclick={() => choose(one)}>{words.filters[one]}</button>{/each}
    </div>
    <div class="items">
      <ul>
        {#each items as item, at (item.key)}
          {@const label = item.kind === "saved" ? t.removeSaved : words.markRead}
          <li>
            <button class="item" type="button" onclick={() => open(item)}><InboxRow {item} /></button>
            {#if item.kind === "saved" || (item.isNew && item.kind !== "invitation")}
              <button class="icon-button" type="button" aria-label={label} title="{label} (E)" onclick={() => finishAt(at)}><Icon name={item.kind === "saved" ? "close" : "check"} size={16} /></button>
            {/if}
          </li>
        {/each}
      </ul>
      <div class="state soft" role="status">
        {#if isWaiting}{t.moment}
        {:else if isFromServer && pages.failure}{reason(pages.failure)}
        {:else if !items.length}{filter === "saved" ? t.nothingSaved : filter === "thread" ? t.noThreads : words.nothing}{/if}
        {#if isLoaded && filter === "thread" && chat.threads.isTruncated}{words.tooManyThreads}{/if}
        {#if isLoaded && (hasMoreItems || hasMoreThreads || hasMoreRooms)}
          <button class="button small" type="button" onclick={more}>{pages.failure ? t.tryAgain : t.showMore}</button>
        {/if}
      </div>
    </div>
  </div>
</Dialog>

<style>
  /* A fixed height: the filters stay under the pointer. */
  .inbox { display: flex; flex-direction: column; gap: var(--s3); height: min(37rem, 100dvh - 8rem, 600px); }
  .filters { display: flex; flex: none; gap: 2px; overflow-x: auto; }
  .filter { flex: none; outline-offset: -2px; min-height: calc(var(--tap) - 8px); padding: 0 0.625rem; border: 0; border-radius: 1rem; background: none; color: var(--soft); font-size: var(--text-m); font-weight: 550; }
  .filter:hover { background: var(--hover); }
  .filter[aria-pressed="true"] { background: var(--accent-wash); color: var(--accent); }
  .items { flex: 1; margin-inline: calc(-1 * var(--s2)); overflow-y: auto; overscroll-behavior: contain; }
  li { display: grid; grid-template-columns: minmax(0, 1fr) var(--tap); align-items: center; }
  .item { align-items: flex-start; padding: var(--s2); outline-offset: -2px; }
  .state { display: grid; gap: var(--s2); justify-items: center; padding: var(--s4); font-size: var(--text-m); text-align: center; }
</style>
