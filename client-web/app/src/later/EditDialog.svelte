<script lang="ts">
  import { textOf, type ScheduledChange, type ScheduledItem } from "@rookery/sdk";
  import { untrack } from "svelte";
  import { chat } from "../lib/chat.svelte.js";
  import { shortcodes } from "../lib/composer/emoji.svelte.js";
  import { t } from "../lib/settings/language.svelte.js";
  import { words } from "../texts/later.js";
  import { later } from "./later.svelte.js";
  import { bodyWith, entryOf } from "./messages.js";
  import MessageField from "./MessageField.svelte";
  import NoteField from "./NoteField.svelte";
  import { confirmationOf, repeatOf, type Every } from "./reminders.js";
  import TimeDialog from "./TimeDialog.svelte";
  import { when, whyNotChanged } from "./wording.js";

  /** Changes the text and the time of an item. It keeps the user's text if the item is sent meanwhile. */
  let { item: chosen, onclose }: { item: ScheduledItem; onclose: () => void } = $props();
  const item = untrack(() => chosen);
  const isMessage = item.type === "message";
  const before = isMessage ? textOf(entryOf(item)) : (item.note ?? "");
  let text = $state(before);
  let every = $state<Every | undefined>(isMessage ? undefined : (item.repeat?.every ?? ""));
  let field = $state<MessageField>();
  const room = $derived(chat.room(item.room));
  /** A room may have been encrypted since. New text for it must not reach the server. */
  const isWritable = $derived(!!room && !room.encrypted);
  const isGone = $derived(!later.items?.some(({ id }) => id === item.id));
  // Loads the names of emoji before they are needed.
  $effect(() => void shortcodes.replace(text));

  async function changedText(): Promise<ScheduledChange> {
    if (text === before || !room || !isWritable) return {};
    return isMessage ? { body: await bodyWith(item, room, shortcodes.replaceInMarkdown(field!.finished())) } : { note: text.trim() };
  }

  /** An unchanged series keeps its time zone and its day of the month, which its next time may not have. */
  function changedTime(at: number): ScheduledChange {
    if (item.repeat && item.repeat.every === every && at === item.at) return {};
    return { at, ...(every ? repeatOf(every) : item.repeat && { stop_repeating: true }) };
  }

  async function save(at: number) {
    await later.change(item.id, { ...changedTime(at), ...(await changedText()) });
    chat.tell(isMessage ? words.messageSet(when(at)) : confirmationOf(at, every ?? ""));
  }
</script>

<TimeDialog
  title={isMessage ? words.editMessage : words.editReminder}
  act={t.save}
  initial={item.state === "waiting" || item.at > Date.now() ? item.at : undefined}
  bind:every
  disabled={isGone}
  why={whyNotChanged}
  onsave={save}
  {onclose}
>
  {#if isGone}<p class="note" role="alert">{words.notChangedReasons["not_found"]}</p>{/if}
  {#if isMessage}<MessageField bind:this={field} bind:value={text} room={isWritable ? room : undefined} />
  {:else if isWritable}<NoteField bind:value={text} required={item.target === undefined} />{/if}
</TimeDialog>
