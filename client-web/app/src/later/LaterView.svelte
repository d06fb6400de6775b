<script lang="ts">
  import { threadOf, type ScheduledItem } from "@rookery/sdk";
  import { chat } from "../lib/chat.svelte.js";
  import { roomHref, threadHref } from "../lib/navigation/route.svelte.js";
  import { needRooms } from "../lib/rooms/older.svelte.js";
  import { t } from "../lib/settings/language.svelte.js";
  import Icon from "../parts/Icon.svelte";
  import { words } from "../texts/later.js";
  import ListView from "../views/ListView.svelte";
  import ItemMenu from "./ItemMenu.svelte";
  import { later, needsAttention } from "./later.svelte.js";
  import LaterRow from "./LaterRow.svelte";
  import { entryOf } from "./messages.js";
  import NewReminderDialog from "./NewReminderDialog.svelte";
  import { whyNotChanged, whyNotLoaded } from "./wording.js";

  const items = $derived((later.items ?? []).map((item) => ({ ...item, key: item.id, isNew: needsAttention(item) })));
  let menu = $state.raw<{ item: ScheduledItem; anchor: HTMLElement } | null>(null);
  let isCreating = $state(false);
  needRooms(() => items.map(({ room }) => room));

  function hrefOf(item: ScheduledItem): string {
    const thread = threadOf(entryOf(item));
    return thread === null ? roomHref(item.room, item.target) : threadHref(item.room, thread);
  }

  const complete = ({ id }: ScheduledItem) => later.delete(id).catch((error: unknown) => chat.tell(whyNotChanged(error)));
</script>

<ListView title={words.later} {items} {hrefOf}>
  {#snippet tools()}
    <div class="tools"><button class="button small" type="button" onclick={() => (isCreating = true)}><Icon name="plus" size={15} />{words.newReminder}</button></div>
  {/snippet}
  {#snippet row(item)}<LaterRow {item} />{/snippet}
  {#snippet actions(item)}
    {#if item.state === "due"}<button class="icon-button" type="button" aria-label={words.done} title={words.done} onclick={() => complete(item)}><Icon name="check" /></button>{/if}
    <button class="icon-button" type="button" aria-label={t.more} title={t.more} aria-haspopup="menu" aria-expanded={menu?.item.id === item.id}
      onclick={(event) => (menu = menu?.item.id === item.id ? null : { item, anchor: event.currentTarget })}><Icon name="more" /></button>
  {/snippet}
  {#snippet status()}
    {#if later.failure}<p>{whyNotLoaded(later.failure)}</p><button class="button small" type="button" onclick={() => later.load()}>{t.tryAgain}</button>
    {:else if !later.items}<p>{chat.looksConnected ? t.moment : words.needsConnection}</p>
    {:else if !items.length}<Icon name="clock" size={32} /><p>{words.empty}</p>{/if}
  {/snippet}
</ListView>
{#if menu}{#key menu}<ItemMenu item={menu.item} anchor={menu.anchor} href={hrefOf(menu.item)} onclose={() => (menu = null)} />{/key}{/if}
{#if isCreating}<NewReminderDialog onclose={() => (isCreating = false)} />{/if}

<style>
  .tools { flex: none; padding: var(--s3) var(--s4) 0; }
</style>
