<script lang="ts">
  import { words } from "../texts/later.js";
  import { NOTE_MOST } from "./times.js";

  let { value = $bindable(), required = false }: { value: string; required?: boolean } = $props();
  const id = $props.id();
  /** `maxlength` would cut a pasted text without saying so. */
  const problem = $derived([...value.trim()].length > NOTE_MOST ? words.noteTooLong(NOTE_MOST) : "");
</script>

<div class="field">
  <label for={id}>{required ? words.note : words.optionalNote}</label>
  <!-- svelte-ignore a11y_autofocus -->
  <input
    class="input"
    {id}
    dir="auto"
    autocomplete="off"
    autofocus={required}
    {required}
    bind:value
    {@attach (input) => input.setCustomValidity(problem)}
  />
  {#if problem}<small class="error" role="alert">{problem}</small>{/if}
</div>
