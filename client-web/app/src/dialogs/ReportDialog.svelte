<script lang="ts">
  import type { ListedRoom } from "@rookery/sdk";
  import type { MessageVersion } from "@rookery/sdk/encryption";
  import { onMount, untrack } from "svelte";
  import AlsoBlock from "../blocks/AlsoBlock.svelte";
  import { blocked } from "../blocks/blocked.svelte.js";
  import { Attempt } from "../lib/errors/attempt.svelte.js";
  import { chat } from "../lib/chat.svelte.js";
  import { isConversation } from "../lib/rooms/conversations.js";
  import { gistOfLine } from "../lib/messages/gist.js";
  import { t } from "../lib/settings/language.svelte.js";
  import type { MessageLine } from "../lib/timeline/lines.js";
  import Dialog from "../parts/Dialog.svelte";
  import Failure from "../parts/Failure.svelte";

  let { line, room, onclose }: { line: MessageLine; room: ListedRoom; onclose: () => void } = $props();
  const id = $props.id();
  let why = $state("");
  let alsoBlocks = $state(false);
  const attempt = new Attempt(() => onclose());
  const isEncrypted = untrack(() => !!room.encrypted);
  /** What the report reveals of an encrypted message. An edit after they are shown is not added. */
  let versions = $state.raw<MessageVersion[]>();
  const loading = new Attempt();

  const load = () => loading.run(async () => (versions = await (await chat.rookery.encryption()).evidence(room.id, line.seq)));
  onMount(() => void (isEncrypted && load()));

  const report = attempt.submit(async () => {
    if (versions) await (await chat.rookery.encryption()).report(room.id, line.seq, versions, why.trim());
    else await chat.rookery.rest.report(room.id, line.seq, why.trim());
    // Last, because it hides the message, and this dialog with it.
    if (alsoBlocks) await blocked.add(line.from);
    chat.tell(t.wasReported);
  });
</script>

<Dialog title={t.reportThis} {onclose}>
  <form class="form" onsubmit={report}>
    <p class="cut soft"><bdi>{chat.author(line.from)}</bdi>: <bdi>{gistOfLine(line)}</bdi></p>
    <div class="field">
      <label for={id}>{t.reason} <span class="soft">{t.optional}</span></label>
      <!-- svelte-ignore a11y_autofocus -->
      <input class="input" {id} bind:value={why} maxlength="256" autocomplete="off" autofocus dir="auto" />
      <small>{isConversation(room) ? t.reportToServer : t.reportToRoom}{room.durability === "ephemeral" ? ` ${t.reportIsKept}` : ""}</small>
    </div>
    <AlsoBlock {room} user={line.from} bind:checked={alsoBlocks} />
    {#if versions}{@render chat.encryption?.revealed(versions)}{:else if loading.busy}<p class="soft" role="status">{t.moment}</p>{/if}
    <Failure error={loading.failure ?? attempt.failure} />
    <div class="line end">
      <button class="button" type="button" onclick={onclose}>{t.cancel}</button>
      {#if loading.failure}<button class="button" type="button" onclick={load}>{t.tryAgain}</button>{/if}
      <button class="button danger primary" disabled={attempt.busy || (isEncrypted && !versions)}>{t.report}</button>
    </div>
  </form>
</Dialog>
