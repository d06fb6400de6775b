<script lang="ts">
  import type { ListedRoom } from "@rookery/sdk";
  import { chat } from "../lib/chat.svelte.js";
  import { isConversation } from "../lib/conversations.js";
  import { gist } from "../lib/gist.js";
  import { t } from "../lib/language.svelte.js";
  import type { MessageLine } from "../lib/lines.js";
  import { reason } from "../lib/reasons.js";
  import Dialog from "../parts/Dialog.svelte";

  let { line, room, onclose }: { line: MessageLine; room: ListedRoom; onclose: () => void } = $props();
  const id = $props.id();
  let why = $state("");
  let busy = $state(false);
  let failure = $state.raw<unknown>(null);

  async function report(event: SubmitEvent) {
    event.preventDefault();
    busy = true;
    try {
      await chat.rookery.rest.report(room.id, line.seq, why.trim());
      chat.tell(t.wasReported);
      onclose();
    } catch (error) {
      failure = error;
    } finally {
      busy = false;
    }
  }
</script>

<Dialog title={t.reportThis} {onclose}>
  <form class="form" onsubmit={report}>
    <p class="cut soft"><bdi>{chat.name(line.from)}</bdi>: <bdi>{gist(line.text, line.files)}</bdi></p>
    <div class="field">
      <label for={id}>{t.reason} <span class="soft">{t.optional}</span></label>
      <!-- svelte-ignore a11y_autofocus -->
      <input class="input" {id} bind:value={why} maxlength="256" autocomplete="off" autofocus dir="auto" />
      <small>{isConversation(room) ? t.reportToServer : t.reportToRoom}{room.durability === "ephemeral" ? ` ${t.reportIsKept}` : ""}</small>
    </div>
    {#if failure}<p class="note danger" role="alert">{reason(failure)}</p>{/if}
    <div class="line end">
      <button class="button" type="button" onclick={onclose}>{t.cancel}</button>
      <button class="button danger primary" disabled={busy}>{t.report}</button>
    </div>
  </form>
</Dialog>
