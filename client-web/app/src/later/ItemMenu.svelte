<script lang="ts">
  import { textOf, type ScheduledItem } from "@rookery/sdk";
  import { untrack } from "svelte";
  import ConfirmDialog from "../dialogs/ConfirmDialog.svelte";
  import { chat } from "../lib/chat.svelte.js";
  import { router } from "../lib/navigation/route.svelte.js";
  import { t } from "../lib/settings/language.svelte.js";
  import Icon, { type IconName } from "../parts/Icon.svelte";
  import Popover from "../parts/Popover.svelte";
  import { words } from "../texts/later.js";
  import EditDialog from "./EditDialog.svelte";
  import { later } from "./later.svelte.js";
  import { entryOf, moveToDraft, obstacleOf } from "./messages.js";
  import { deleteReminder } from "./reminders.js";
  import TimeMenu from "./TimeMenu.svelte";
  import { whyNotChanged } from "./wording.js";

  /** The menu of an item, and what it opens. `href`: the item's conversation. Another item needs another component. */
  let props: { item: ScheduledItem; href: string; anchor: HTMLElement; onclose: () => void } = $props();
  const { item, href, anchor, onclose } = untrack(() => ({ ...props }));
  let step = $state<"menu" | "time" | "edit" | "delete">("menu");
  const room = $derived(chat.room(item.room));
  const timeLabel = $derived(item.state === "due" ? words.snooze : words.changeTime);
  /** In the past also if this device's clock is ahead of the server's. */
  const NOW = 0;

  function finish(request: Promise<void>) {
    request.catch((error: unknown) => chat.tell(whyNotChanged(error)));
    onclose();
  }
  const reschedule = (at: number) => finish(later.change(item.id, { at }));
  const remove = () => finish(item.type === "reminder" ? deleteReminder(item) : later.delete(item.id));
</script>

{#snippet entry(icon: IconName, text: string, onclick: () => void)}
  <button class="item" class:danger={icon === "trash"} role="menuitem" type="button" {onclick}><Icon name={icon} />{text}</button>
{/snippet}

{#if step === "menu"}
  <Popover {anchor} label={t.more} {onclose}>
    {#if !obstacleOf(item)}
      {@render entry("edit", t.edit, () => (step = "edit"))}
      <!-- "In 20 minutes" would move a whole series. -->
      {#if !item.repeat}{@render entry("clock", timeLabel, () => (step = "time"))}{/if}
      {#if item.type === "message"}{@render entry("send", words.sendNow, () => reschedule(NOW))}{/if}
    {/if}
    {#if item.type === "message"}
      {@render entry("copy", t.copyText, () => finish(chat.copy(textOf(entryOf(item)))))}
      {#if room?.role}{@render entry("reply", words.moveToDraft, () => finish(moveToDraft(item).then(() => router.go(href))))}{/if}
    {/if}
    {@render entry("trash", t.delete, item.type === "message" ? () => (step = "delete") : remove)}
  </Popover>
{:else if step === "time"}<TimeMenu
    type={item.type}
    {anchor}
    label={timeLabel}
    onchoose={reschedule}
    oncustom={() => (step = "edit")}
    {onclose}
  />
{:else if step === "edit"}<EditDialog {item} {onclose} />
{:else}<ConfirmDialog title={words.askDelete} text={words.askDeleteWhy} act={t.delete} onconfirm={remove} {onclose} />{/if}
