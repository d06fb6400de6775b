<script lang="ts">
  import { untrack } from "svelte";
  import { t } from "../lib/settings/language.svelte.js";
  import Dialog from "../parts/Dialog.svelte";
  import { words } from "../texts/list.js";

  /** Asks for the name of a section. `name` is missing for a new one. */
  let { name, onclose, onsave }: { name?: string; onclose: () => void; onsave: (name: string) => void } = $props();
  const MAX_LETTERS = 60;
  const id = $props.id();
  let text = $state(untrack(() => name ?? ""));

  function onsubmit(event: SubmitEvent) {
    event.preventDefault();
    onsave(text.trim());
    onclose();
  }
</script>

<Dialog title={name === undefined ? words.newSection : words.rename} {onclose}>
  <form class="form" {onsubmit}>
    <!-- svelte-ignore a11y_autofocus -->
    <div class="field">
      <label for={id}>{t.name}</label><input
        class="input"
        {id}
        bind:value={text}
        maxlength={MAX_LETTERS}
        dir="auto"
        autocomplete="off"
        autofocus
      />
    </div>
    <div class="line end">
      <button class="button" type="button" onclick={onclose}>{t.cancel}</button>
      <button class="button primary" disabled={!text.trim()}>{name === undefined ? t.create : t.save}</button>
    </div>
  </form>
</Dialog>
