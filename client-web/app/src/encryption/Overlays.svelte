<script lang="ts">
  /** The dialogs and the notices that belong to no room. */
  import type { Id } from "@rookery/sdk";
  import ConfirmDialog from "../dialogs/ConfirmDialog.svelte";
  import { chat } from "../lib/chat.svelte.js";
  import { t } from "../lib/settings/language.svelte.js";
  import { encryptionTexts as words } from "../texts/encryption.js";
  import ApproveDialog from "./ApproveDialog.svelte";
  import CodeDialog from "./CodeDialog.svelte";
  import { keys } from "./keys.svelte.js";
  import LostDeviceDialog from "./LostDeviceDialog.svelte";
  import UnlockDialog from "./UnlockDialog.svelte";

  /** The server announces changes, so this is only for failures, and for requests that have expired. */
  const POLL_MS = 60_000;
  let dismissed = $state.raw<Id[]>([]);
  const request = $derived(keys.requests.find((device) => !dismissed.includes(device)));
  const isNeeded = $derived(chat.link.state === "ready" && chat.rooms.some((room) => room.encrypted));
  const mayBeOutdated = () => !keys.account || !!keys.failure || keys.requests.length > 0;

  $effect(() => (isNeeded ? keys.poll(POLL_MS, mayBeOutdated) : undefined));
  // Any part of the page may have to explain these errors.
  $effect(() => void Object.assign(t.reasons, words.reasons));

  function closeLost() {
    keys.lost?.done();
    keys.lost = null;
  }
</script>

{#if chat.phase === "ready"}
  {#if request && !keys.approving}
    <aside class="note line" aria-label={words.newDevice}>
      <p class="grow" role="alert">{words.deviceAsks}</p>
      <button class="button small primary" type="button" onclick={() => (keys.approving = request)}>{words.confirmDevice}</button>
      <button class="button small" type="button" onclick={() => (dismissed = [...dismissed, request])}>{t.notNow}</button>
    </aside>
  {/if}
  {#if keys.approving}<ApproveDialog device={keys.approving} onclose={() => (keys.approving = null)} />{/if}
  {#if keys.dialog === "unlock" && !keys.isReady}<UnlockDialog onclose={() => (keys.dialog = null)} />{/if}
  {#if keys.lost}<LostDeviceDialog device={keys.lost.device} onclose={closeLost} />{/if}
  {#if keys.dialog === "code" && keys.recoveryCode}<CodeDialog code={keys.recoveryCode} onclose={() => (keys.dialog = null)} />{/if}
  {#if keys.question}
    {@const { title, text, act } = keys.question}
    <ConfirmDialog {title} {text} {act} onclose={() => keys.question?.answer(false)} onconfirm={() => keys.question?.answer(true)} />
  {/if}
{/if}

<style>
  aside {
    position: fixed;
    inset: calc(var(--head) + var(--s2)) var(--s3) auto;
    z-index: 9;
    flex-wrap: wrap;
    max-width: 600px;
    margin: auto;
    border: 1px solid var(--accent);
    box-shadow: var(--shadow);
  }
  p {
    min-width: 14rem;
  }
</style>
