<script lang="ts">
  import type { Id } from "@rookery/sdk";
  import { untrack } from "svelte";
  import { chat } from "../lib/chat.svelte.js";
  import { lacksUnread, loadUnread } from "../lib/rooms/older.svelte.js";
  import { countMissingUnread } from "../lib/rooms/roomquery.js";
  import { words } from "../texts/list.js";

  /** Counts the unread rooms that the list lacks, without a request, and loads a page of them. */
  let { onloaded }: { onloaded: (rooms: Id[]) => void } = $props();
  /** The server's totals follow a message or a read mark within this time. Until then, the count is off by that room. */
  const SETTLE_MS = 4_000;
  const count = () => (lacksUnread() ? countMissingUnread(chat) : 0);
  const latest = $derived.by(count);
  const loaded = $derived(chat.hasMoreRooms && chat.rooms.length);
  /** Follows the loading of rooms at once, and other changes when they have settled. */
  let shown = $derived(loaded ? untrack(count) : 0);
  let isBusy = $state(false);

  $effect(() => {
    if (latest === shown) return;
    const timer = setTimeout(() => (shown = count()), SETTLE_MS);
    return () => clearTimeout(timer);
  });

  async function load() {
    if (isBusy) return;
    const known = new Set(chat.rooms.map(({ id }) => id));
    const added = () => chat.rooms.map(({ id }) => id).filter((id) => !known.has(id));
    isBusy = true;
    await loadUnread(() => added().length > 0).catch(chat.tellError);
    [shown, isBusy] = [count(), false];
    onloaded(added());
  }
</script>

{#if shown}<button class="button small" type="button" aria-busy={isBusy} onclick={load}>{words.olderUnread(shown)}</button>{/if}

<style>
  button {
    flex: none;
    height: auto;
    margin: var(--s2);
    padding-block: var(--s1);
    white-space: normal;
  }
</style>
