<script lang="ts">
  import { words } from "../texts/later.js";
  import NoteField from "./NoteField.svelte";
  import { setNote, type Every } from "./reminders.js";
  import TimeDialog from "./TimeDialog.svelte";

  /** A reminder without a message. */
  let { onclose }: { onclose: () => void } = $props();
  let note = $state("");
  let every = $state<Every>("");
</script>

<TimeDialog title={words.newReminder} act={words.setReminder} bind:every onsave={(at) => setNote(note.trim(), at, every)} {onclose}>
  <NoteField bind:value={note} required />
</TimeDialog>
