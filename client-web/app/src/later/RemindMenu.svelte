<script lang="ts">
  import type { ListedRoom, Seq } from "@rookery/sdk";
  import { chat } from "../lib/chat.svelte.js";
  import { words } from "../texts/later.js";
  import { later } from "./later.svelte.js";
  import NoteField from "./NoteField.svelte";
  import TimeDialog from "./TimeDialog.svelte";
  import TimeMenu from "./TimeMenu.svelte";
  import { when, whyNotCreated } from "./wording.js";

  /** Sets a reminder of the message `seq`. */
  let { room, seq, anchor, onclose }: { room: ListedRoom; seq: Seq; anchor: HTMLElement; onclose: () => void } = $props();
  let isCustom = $state(false);
  let note = $state("");

  async function remind(at: number) {
    await later.create({ type: "reminder", room: room.id, target: seq, at, ...(note.trim() && { note: note.trim() }) });
    chat.tell(words.reminderSet(when(at)));
  }

  function choose(at: number) {
    remind(at).catch((error: unknown) => chat.tell(whyNotCreated(error)));
    onclose();
  }
</script>

{#if isCustom}
  <TimeDialog title={words.remindMe} act={words.setReminder} onsave={remind} {onclose}>
    {#if !room.encrypted}<NoteField bind:value={note} />{/if}
  </TimeDialog>
{:else}<TimeMenu type="reminder" {anchor} label={words.remindMe} onchoose={choose} oncustom={() => (isCustom = true)} {onclose} />{/if}
