<script lang="ts">
  import type { Id, ListedRoom } from "@rookery/sdk";
  import { onDestroy, onMount } from "svelte";
  import MessageField from "../later/MessageField.svelte";
  import { chat } from "../lib/chat.svelte.js";
  import { shortcodes } from "../lib/composer/emoji.svelte.js";
  import { excessBytes } from "../lib/composer/limit.js";
  import { readReason } from "../lib/files/filereasons.js";
  import { forward, forwardedText, Unforwardable, type Forwarded } from "../lib/messages/forward.js";
  import { gistOfLine } from "../lib/messages/gist.js";
  import { t } from "../lib/settings/language.svelte.js";
  import type { MessageLine } from "../lib/timeline/lines.js";
  import { fileTexts } from "../texts/files.js";
  import { forwardTexts as words } from "../texts/forward.js";

  /** The second step of forwarding: the comment. `from`: the room of the message. */
  let {
    line,
    from,
    to,
    comment = $bindable(),
    onback,
    onclose,
  }: { line: MessageLine; from: Id; to: ListedRoom; comment: string; onback: () => void; onclose: () => void } = $props();
  let form = $state<HTMLFormElement>();
  let field = $state<MessageField>();
  let busy = $state(false);
  let failure = $state("");
  /** Set if the comment has not notified everybody whom it names. A notice would disappear before that is read. */
  let outcome = $state.raw<Forwarded | null>(null);
  const excess = $derived(excessBytes(to, forwardedText(line, from, comment), line.files, true));
  const touch = matchMedia("(pointer: coarse)").matches;

  /** Leaving this step cancels the download of files. */
  const closing = new AbortController();
  onDestroy(() => closing.abort());
  onMount(() => form!.querySelector<HTMLElement>(touch ? ".primary" : "textarea")!.focus());
  // Loads the names of emoji before they are needed.
  $effect(() => void shortcodes.replace(comment));

  async function onsubmit(event: SubmitEvent) {
    event.preventDefault();
    if (busy || excess > 0) return;
    [busy, failure] = [true, ""];
    try {
      const forwarded = await forward(line, from, to, shortcodes.replaceInMarkdown(field!.finished()), closing.signal);
      if (forwarded.unnotified.length && !closing.signal.aborted) return void (outcome = forwarded);
      chat.tell([forwarded.notice, ...forwarded.unnotified].join(" "));
      if (!closing.signal.aborted) onclose();
    } catch (error) {
      failure = error instanceof Unforwardable ? error.message : readReason(error);
    }
    busy = false;
  }

  /** Enter sends, as in the composer. */
  function onkeydown(event: KeyboardEvent) {
    if (event.key !== "Enter" || event.shiftKey || event.isComposing || touch || !(event.target instanceof HTMLTextAreaElement)) return;
    event.preventDefault();
    form!.requestSubmit();
  }
</script>

{#if outcome}
  <div class="form">
    <div class="form" role="alert">
      <p>{outcome.notice}</p>
      {#each outcome.unnotified as note}<p class="note unnotified">{note}</p>{/each}
    </div>
    <div class="line end">
      <button class="button primary" type="button" onclick={onclose} {@attach (button) => button.focus()}>{t.close}</button>
    </div>
  </div>
{:else}
  <!-- svelte-ignore a11y_no_noninteractive_element_interactions -->
  <form class="form" bind:this={form} {onsubmit} {onkeydown}>
    <MessageField bind:this={field} bind:value={comment} room={to} label={words.comment} rows={2} isOptional />
    <blockquote>
      <strong class="cut" dir="auto">{chat.author(line.from)}</strong>
      <p class="soft" dir="auto">{gistOfLine(line)}</p>
    </blockquote>
    {#if failure || excess > 0}<p class="note danger" role="alert">{excess > 0 ? t.tooLong(excess) : failure}</p>{/if}
    {#if busy && line.files.length}<p class="soft" role="status">{fileTexts.loadingFiles}</p>{/if}
    <div class="line end">
      <button class="button" type="button" onclick={onback}>{words.otherRoom}</button>
      <button class="button primary" disabled={busy || excess > 0}>{t.forward}</button>
    </div>
  </form>
{/if}

<style>
  form {
    grid-template-columns: minmax(0, 1fr);
  }
  blockquote {
    margin: 0;
    padding-inline-start: var(--s3);
    border-inline-start: 3px solid var(--line);
  }
  blockquote p {
    display: -webkit-box;
    overflow: hidden;
    overflow-wrap: anywhere;
    -webkit-box-orient: vertical;
    -webkit-line-clamp: 4;
    line-clamp: 4;
  }
  .unnotified {
    background: var(--warn-wash);
    color: var(--warn);
    overflow-wrap: anywhere;
  }
  .line {
    flex-wrap: wrap;
  }
</style>
