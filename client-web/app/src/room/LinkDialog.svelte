<script lang="ts">
  import { untrack } from "svelte";
  import { urlOf, type Link } from "../lib/formatting/link.js";
  import { t } from "../lib/settings/language.svelte.js";
  import Dialog from "../parts/Dialog.svelte";
  import { formattingTexts as words } from "../texts/formatting.js";

  /** Asks for the text and URL of a link. `onclose` receives nothing if the user cancels, and an empty URL if they remove the link. */
  let { link, onclose }: { link: Link; onclose: (link?: Link) => void } = $props();
  const id = $props.id();
  const before = untrack(() => link);
  const exists = !!before.label && !!before.url;
  let label = $state(before.label);
  let typed = $state(before.url);
  let isInvalid = $state(false);

  function onsubmit(event: SubmitEvent) {
    event.preventDefault();
    const url = urlOf(typed);
    if (url) onclose({ label: label.trim(), url });
    else isInvalid = true;
  }
</script>

<Dialog title={exists ? words.editLink : words.addLink} onclose={() => onclose()}>
  <form class="form" {onsubmit}>
    <!-- svelte-ignore a11y_autofocus -->
    <label class="field">
      <span class="label">{words.label}</span><input
        class="input"
        dir="auto"
        bind:value={label}
        autofocus={!before.label}
        autocomplete="off"
      />
    </label>
    <label class="field">
      <span class="label">{words.url}</span>
      <!-- svelte-ignore a11y_autofocus -->
      <input
        class="input"
        dir="ltr"
        inputmode="url"
        bind:value={typed}
        autofocus={!!before.label}
        autocomplete="off"
        autocapitalize="none"
        spellcheck="false"
        aria-invalid={isInvalid}
        aria-describedby={isInvalid ? id : undefined}
        oninput={() => (isInvalid = false)}
      />
    </label>
    {#if isInvalid}<p class="note danger" {id} role="alert">{words.badUrl}</p>{/if}
    <div class="line end">
      {#if exists}<button class="button danger" type="button" onclick={() => onclose({ label: before.label, url: "" })}>
          {words.removeLink}
        </button>{/if}
      <button class="button" type="button" onclick={() => onclose()}>{t.cancel}</button>
      <button class="button primary">{t.save}</button>
    </div>
  </form>
</Dialog>

<style>
  .line {
    flex-wrap: wrap;
  }
</style>
