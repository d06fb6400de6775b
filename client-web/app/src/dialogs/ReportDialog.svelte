<script lang="ts">
  import type { ListedRoom } from "@rookery/sdk";
  import { Attempt } from "../lib/attempt.svelte.js";
  import { chat } from "../lib/chat.svelte.js";
  import { isConversation } from "../lib/conversations.js";
  import { gist } from "../lib/gist.js";
  import { t } from "../lib/language.svelte.js";
  import type { MessageLine } from "../lib/lines.js";
  import Dialog from "../parts/Dialog.svelte";
  import Failure from "../parts/Failure.svelte";

  let { line, room, onclose }: { line: MessageLine; room: ListedRoom; onclose: () => void } = $props();
  const id = $props.id();
  let why = $state("");
  const attempt = new Attempt(() => onclose());

  const report = attempt.submit(async () => {
    await chat.rookery.rest.report(room.id, line.seq, why.trim());
    chat.tell(t.wasReported);
  });
</script>

<Dialog title={t.reportThis} {onclose}>
  <form class="form" onsubmit={report}>
    <p class="cut soft"><bdi>{chat.author(line.from)}</bdi>: <bdi>{gist(line.text, line.files)}</bdi></p>
    <div class="field">
      <label for={id}>{t.reason} <span class="soft">{t.optional}</span></label>
      <!-- svelte-ignore a11y_autofocus -->
      <input class="input" {id} bind:value={why} maxlength="256" autocomplete="off" autofocus dir="auto" />
      <small>{isConversation(room) ? t.reportToServer : t.reportToRoom}{room.durability === "ephemeral" ? ` ${t.reportIsKept}` : ""}</small>
    </div>
    {@render chat.encryption?.reportNote(room)}
    <Failure error={attempt.failure} />
    <div class="line end">
      <button class="button" type="button" onclick={onclose}>{t.cancel}</button>
      <button class="button danger primary" disabled={attempt.busy}>{t.report}</button>
    </div>
  </form>
</Dialog>
