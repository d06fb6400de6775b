<script lang="ts">
  import { moment, t } from "../../lib/settings/language.svelte.js";
  import { reason } from "../../lib/errors/reasons.js";
  import Icon from "../../parts/Icon.svelte";
  import { deviceSearchTexts as words } from "../../texts/devicesearch.js";
  import type { DeviceSearch } from "./devicesearch.svelte.js";

  /** Says which rooms are searched where and how far back, and lets the user extend the search. */
  let { search }: { search: DeviceSearch } = $props();
  let box: HTMLElement | undefined;
  const { coverage, serverUse, text, isLoading } = $derived(search);
  const isSent = $derived(!!text && search.sendable === text);
  const mayGoBack = $derived(!!coverage && coverage.since !== null && !search.isFull);

  // A button that goes away would take the focus out of the search.
  $effect.pre(() => {
    if ((isSent || !mayGoBack) && box?.querySelector("button:focus")) box.focus();
  });
</script>

<div class="places" tabindex="-1" bind:this={box}>
  {#if coverage || !text}
    <section aria-label={words.encryptedRooms}>
      <p><Icon name="lock" size={13} /> <strong>{words.encryptedRooms}:</strong> {words.onDevice}</p>
      {#if coverage}
        {@const { messages, unreadable, since, progress } = coverage}
        <p class="soft" role="status" aria-busy={isLoading}>
          {since === null
            ? words.searchedAll(messages)
            : since === Infinity
              ? words.searched(messages)
              : words.searchedSince(messages, moment(since))}
          {#if unreadable}{words.unreadable(unreadable)}{/if}
          {#if search.isFull}{words.isFull}{/if}
        </p>
        {#if search.failure}<p class="failure" role="alert">{words.cantLoad} {reason(search.failure)}</p>{/if}
        {#if mayGoBack || search.failure}
          <div class="line">
            <!-- One button, so that it keeps the focus. -->
            <button class="button small" type="button" onclick={() => (isLoading ? search.stop() : search.goBack())}>
              {isLoading ? words.stop : search.failure ? t.tryAgain : words.goBack}
            </button>
            {#if isLoading}<progress value={progress} aria-label={words.loading}></progress>{/if}
          </div>
        {/if}
      {/if}
    </section>
  {/if}
  {#if serverUse !== "never"}
    <section aria-label={words.otherRooms}>
      <p>
        <strong>{words.otherRooms}:</strong>
        {serverUse === "while_typing" ? words.whileTyping : isSent ? words.wasSent : search.isForEnter ? words.onEnter : words.onRequest}
      </p>
      {#if text && !isSent}<div class="line">
          <button class="button small" type="button" onclick={() => search.askServer()}>{words.askServer}</button>
        </div>{/if}
      <label class="line soft">
        <input type="checkbox" bind:checked={() => search.isAlways, (isOn) => search.setAlways(isOn)} />{words.always}
      </label>
    </section>
  {/if}
  {#if search.problem}<p class="note danger" role="alert">{words.problems[search.problem]}</p>{/if}
</div>

<style>
  .places {
    display: grid;
    gap: var(--s2);
    padding: var(--s1) var(--s2) var(--s3);
    outline: none;
    font-size: var(--text-m);
  }
  section {
    display: grid;
    gap: var(--s1);
  }
  section :global(svg) {
    display: inline;
    color: var(--accent);
    vertical-align: -1px;
  }
  button {
    max-width: 100%;
    white-space: normal;
  }
  input {
    flex: none;
  }
  progress {
    flex: 1;
    min-width: 0;
    accent-color: var(--accent);
  }
  .failure {
    color: var(--danger);
  }
</style>
