<script lang="ts">
  import { chat } from "../lib/chat.svelte.js";
  import { words } from "../texts/later.js";
  import { later } from "./later.svelte.js";
  import NoteField from "./NoteField.svelte";
  import TimeDialog from "./TimeDialog.svelte";
  import { when } from "./wording.js";

  /** A reminder without a message. It belongs to the user's conversation with themselves. */
  let { onclose }: { onclose: () => void } = $props();
  let note = $state("");

  async function remind(at: number) {
    const room = await chat.rookery.rest.direct(chat.rookery.me);
    await later.create({ type: "reminder", room: room.id, at, note: note.trim() });
    chat.tell(words.reminderSet(when(at)));
  }
</script>

<TimeDialog title={words.newReminder} act={words.setReminder} onsave={remind} {onclose}><NoteField bind:value={note} required /></TimeDialog>
