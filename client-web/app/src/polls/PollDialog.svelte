<script lang="ts">
  import type { ListedRoom } from "@rookery/sdk";
  import { onDestroy, onMount, untrack } from "svelte";
  import { shortcodes } from "../lib/composer/emoji.svelte.js";
  import { excessBytes } from "../lib/composer/limit.js";
  import { t } from "../lib/settings/language.svelte.js";
  import Dialog from "../parts/Dialog.svelte";
  import { newPollTexts as words } from "../texts/newpoll.js";
  import { LEAST_OPTIONS, MOST_OPTIONS, pollBody, type NewPoll, type PollBody } from "./poll.js";

  let { room, initial, onsend, onclose }: { room: ListedRoom; initial: NewPoll; onsend: (body: PollBody) => void; onclose: () => void } =
    $props();
  const id = $props.id();
  const poll = $state(untrack(() => ({ ...initial, options: Array.from({ length: MOST_OPTIONS }, (_, at) => initial.options[at] ?? "") })));
  let form: HTMLFormElement;

  /** An empty field follows the last option, so that no button is needed to add one. */
  const fields = $derived(Math.min(MOST_OPTIONS, Math.max(LEAST_OPTIONS, poll.options.findLastIndex((option) => !!option) + 2)));
  const options = $derived(poll.options.map((option) => option.trim()).filter(Boolean));
  const hasDuplicates = $derived(new Set(options).size < options.length);
  const body = $derived(pollBody({ ...poll, options }, poll.multiple ? words.hintSeveral : words.hintOne));
  const text = $derived(shortcodes.replaceInMarkdown(body.text));
  const excess = $derived(excessBytes(room, text + JSON.stringify(body.poll)));
  const isComplete = $derived(!!poll.question.trim() && options.length >= LEAST_OPTIONS && !hasDuplicates && excess <= 0);

  onMount(() =>
    ([...form.querySelectorAll<HTMLInputElement>(".input")].find(({ value }) => !value) ?? form.querySelector("input"))?.focus(),
  );
  // The user may leave the room with the browser's Back button.
  onDestroy(() => onclose());

  function onsubmit(event: SubmitEvent) {
    event.preventDefault();
    if (!isComplete) return;
    onsend({ ...body, text });
    onclose();
  }

  /** Enter in a field with text leads to the next field, so that it does not send a poll whose options are still being typed. */
  function onkeydown(event: KeyboardEvent & { currentTarget: HTMLInputElement }) {
    const all = [...form.querySelectorAll<HTMLInputElement>(".input")];
    const next = all[all.indexOf(event.currentTarget) + 1];
    if (event.key !== "Enter" || event.isComposing || !event.currentTarget.value || !next) return;
    event.preventDefault();
    next.focus();
  }
</script>

<Dialog title={words.title} {onclose}>
  <form class="form" bind:this={form} {onsubmit}>
    <div class="field">
      <label for={id}>{words.question}</label>
      <input class="input" {id} bind:value={poll.question} dir="auto" autocomplete="off" {onkeydown} />
    </div>
    <fieldset class="field">
      <legend>{words.options}</legend>
      {#each { length: fields }, at}
        <input
          class="input"
          aria-label={words.option(at + 1)}
          placeholder={words.option(at + 1)}
          bind:value={poll.options[at]}
          dir="auto"
          autocomplete="off"
          {onkeydown}
        />
      {/each}
      <small>{words.help(MOST_OPTIONS)}</small>
    </fieldset>
    <label class="line"><input type="checkbox" bind:checked={poll.multiple} />{words.multiple}</label>
    {#if hasDuplicates || excess > 0}<p class="note danger" role="alert">{hasDuplicates ? words.duplicates : t.tooLong(excess)}</p>{/if}
    <div class="line end">
      <button class="button" type="button" onclick={onclose}>{t.cancel}</button>
      <button class="button primary" disabled={!isComplete}>{t.send}</button>
    </div>
  </form>
</Dialog>

<style>
  fieldset {
    min-width: 0;
    margin: 0;
    padding: 0;
    border: 0;
  }
  legend {
    margin-bottom: var(--s1);
  }
</style>
