<script lang="ts">
  import type { Id } from "@rookery/sdk";
  import { onMount } from "svelte";
  import { Attempt } from "../lib/errors/attempt.svelte.js";
  import { t } from "../lib/settings/language.svelte.js";
  import Dialog from "../parts/Dialog.svelte";
  import Failure from "../parts/Failure.svelte";
  import { encryptionTexts as words } from "../texts/encryption.js";
  import { keys } from "./keys.svelte.js";

  /** Only the user may open it: each opening is a try at the digits. */
  let { device, onclose }: { device: Id; onclose: () => void } = $props();
  const id = $props.id();
  const attempt = new Attempt();
  let typed = $state("");
  let isAccepted = $state(false);
  const digits = $derived(typed.replace(/\D/g, ""));

  const begin = () => attempt.run(() => keys.api.beginApproval(device));
  onMount(() => void begin());

  const approve = attempt.submit(async () => {
    await keys.api.approve(device, digits);
    isAccepted = true;
  });
</script>

<Dialog title={words.newDevice} {onclose}>
  {#if isAccepted}
    <p role="alert">{words.digitsAccepted}</p>
    <div class="line end">
      <button class="button primary" type="button" onclick={onclose} {@attach (button) => button.focus()}>{words.done}</button>
    </div>
  {:else}
    <form class="form" onsubmit={approve}>
      <p>{words.approveHelp}</p>
      <div class="field">
        <label for={id}>{words.sixDigits}</label>
        <!-- svelte-ignore a11y_autofocus -->
        <input class="input" {id} bind:value={typed} inputmode="numeric" maxlength="12" autocomplete="off" autofocus />
      </div>
      <Failure error={attempt.failure} />
      <div class="line end">
        <button class="button" type="button" onclick={onclose}>{t.cancel}</button>
        <button class="button primary" disabled={attempt.busy || digits.length !== 6}>{words.confirmDevice}</button>
      </div>
    </form>
  {/if}
</Dialog>
