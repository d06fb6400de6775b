<script lang="ts">
  import { threadOf, type ScheduledItem } from "@rookery/sdk";
  import { chat } from "../lib/chat.svelte.js";
  import { shortcutKey } from "../lib/input/keys.js";
  import { roomHref, threadHref } from "../lib/navigation/route.svelte.js";
  import { isOnlyNote } from "../lib/rooms/conversations.js";
  import { needRooms } from "../lib/rooms/older.svelte.js";
  import { t } from "../lib/settings/language.svelte.js";
  import { settings } from "../lib/settings/settings.svelte.js";
  import Icon from "../parts/Icon.svelte";
  import { words } from "../texts/later.js";
  import ListView from "../views/ListView.svelte";
  import EditDialog from "./EditDialog.svelte";
  import ItemMenu from "./ItemMenu.svelte";
  import { later } from "./later.svelte.js";
  import LaterRow from "./LaterRow.svelte";
  import { entryOf } from "./messages.js";
  import NewReminderDialog from "./NewReminderDialog.svelte";
  import RemindMenu from "./RemindMenu.svelte";
  import { rowsOf, type Row } from "./rows.js";
  import SavedRow from "./SavedRow.svelte";

  /** The users of a backend can only save messages. */
  const maySchedule = $derived(!chat.me?.external);
  const rows = $derived(
    rowsOf(
      later.items ?? [],
      settings.saved.filter(({ room }) => chat.room(room)?.role),
    ),
  );
  let menu = $state.raw<{ row: Row; anchor: HTMLElement } | null>(null);
  let isCreating = $state(false);
  let edited = $state.raw<ScheduledItem>();
  needRooms(() => [...(later.items ?? []), ...settings.saved].map(({ room }) => room));

  function hrefOf({ room, seq, item }: Row): string {
    const thread = item ? threadOf(entryOf(item)) : null;
    return thread === null ? roomHref(room, item?.target ?? seq) : threadHref(room, thread);
  }

  const isNote = ({ room, item }: Row): boolean => item?.type === "reminder" && isOnlyNote(item.target, chat.room(room), chat.me?.id);

  function onopen(row: Row) {
    if (!isNote(row)) return;
    if (later.isLoaded) edited = row.item;
    else chat.tell(words.needsConnection);
  }

  const canFinish = ({ item }: Row): boolean => !item || (item.type === "reminder" && item.state === "due");

  function finish({ room, seq, item }: Row) {
    if (item) return later.finish(item);
    settings.setSaved(room, seq!, false);
    chat.tell(words.isDone, () => settings.setSaved(room, seq!, true));
  }

  function onkey(event: KeyboardEvent, row: Row | undefined): boolean {
    if (!row || shortcutKey(event) !== "e" || !canFinish(row)) return false;
    finish(row);
    return true;
  }
</script>

{#snippet menuButton(row: Row, icon: "more" | "clock", label: string)}
  <button
    class="icon-button"
    type="button"
    aria-label={label}
    title={label}
    aria-haspopup="menu"
    aria-expanded={menu?.row.key === row.key}
    disabled={!!row.item && !later.isLoaded}
    onclick={(event) => (menu = menu?.row.key === row.key ? null : { row, anchor: event.currentTarget })}
  >
    <Icon name={icon} />
  </button>
{/snippet}

<ListView title={words.later} items={rows} hrefOf={(row) => (isNote(row) ? null : hrefOf(row))} {onopen} {onkey}>
  {#snippet tools()}
    {#if maySchedule}<div class="tools">
        <button class="button small" type="button" onclick={() => (isCreating = true)}>
          <Icon name="plus" size={15} />{words.newReminder}
        </button>
      </div>{/if}
  {/snippet}
  {#snippet row({ room, seq, item })}{#if item}<LaterRow {item} />{:else}<SavedRow {room} seq={seq!} />{/if}{/snippet}
  {#snippet actions(row)}
    {#if canFinish(row)}<button
        class="icon-button"
        type="button"
        aria-label={words.done}
        title="{words.done} (E)"
        onclick={() => finish(row)}
      >
        <Icon name="check" />
      </button>{/if}
    {#if row.item}{@render menuButton(row, "more", t.more)}
    {:else if maySchedule && chat.room(row.room)?.durability === "durable"}{@render menuButton(row, "clock", words.remindMe)}{/if}
  {/snippet}
  {#snippet status()}
    {#if !later.items && maySchedule}<p>{chat.looksConnected ? t.moment : words.needsConnection}</p>
    {:else if !rows.length}<Icon name="clock" size={32} />
      <p>{words.empty}</p>{/if}
  {/snippet}
</ListView>
{#if menu}
  {@const { row, anchor } = menu}
  {@const room = chat.room(row.room)}
  {#key menu}
    {#if row.item}<ItemMenu item={row.item} {anchor} href={hrefOf(row)} onclose={() => (menu = null)} />
    {:else if room}<RemindMenu {room} seq={row.seq!} {anchor} onclose={() => (menu = null)} />{/if}
  {/key}
{/if}
{#if edited}<EditDialog item={edited} onclose={() => (edited = undefined)} />{/if}
{#if isCreating}<NewReminderDialog onclose={() => (isCreating = false)} />{/if}

<style>
  .tools {
    flex: none;
    padding: var(--s3) var(--s4) 0;
  }
</style>
