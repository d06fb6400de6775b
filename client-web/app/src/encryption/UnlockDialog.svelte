<script lang="ts">
  import { onMount } from "svelte";
  import { Attempt } from "../lib/errors/attempt.svelte.js";
  import Dialog from "../parts/Dialog.svelte";
  import Failure from "../parts/Failure.svelte";
  import { encryptionTexts as words } from "../texts/encryption.js";
  import { keys } from "./keys.svelte.js";
  import CodeField from "./CodeField.svelte";

  /** The three ways in which a new device gets keys. */
  let { onclose }: { onclose: () => void } = $props();
  const POLL_MS = 1_000;
  const approval = new Attempt();
  const recovery = new Attempt(() => onclose());
  const reset = new Attempt();
  let code = $state("");
  const account = $derived(keys.account);

  onMount(() => keys.poll(POLL_MS));
  const request = () => approval.run(keys.api.requestApproval);
</script>

<Dialog title={words.unlock} {onclose}>
  <section class="form" aria-label={words.withDevice}>
    <h3>{words.withDevice}</h3>
    <div class="field" role="status">
      {#if account?.state === "approved"}<p>{words.askAccepted}</p>
      {:else if account?.state !== "waiting"}<p class="soft">{words.withDeviceHelp}</p>
      {:else if account.digits}<p>{words.typeThere}</p>
        <code class="note">{account.digits}</code>
      {:else}<p>{words.openThere}</p>{/if}
    </div>
    <Failure error={approval.failure} />
    <div class="line end">
      <button class="button" class:primary={account?.state === "locked"} type="button" onclick={request}>
        {account?.state === "locked" ? words.askDevice : words.startOver}
      </button>
      {#if account?.state === "approved"}
        <button
          class="button primary"
          type="button"
          disabled={approval.busy}
          onclick={() => approval.run(() => keys.api.finishApproval().then(onclose))}
        >
          {words.wasAccepted}
        </button>
      {/if}
    </div>
  </section>
  <form class="form part" onsubmit={recovery.submit(() => keys.api.recover(code.trim()))}>
    <CodeField bind:code help={words.withCodeHelp} />
    <Failure error={recovery.failure} />
    <div class="line end"><button class="button" disabled={recovery.busy || !code.trim()}>{words.useCode}</button></div>
  </form>
  <div class="part">
    <button class="link" type="button" onclick={() => reset.run(() => keys.reset(words.askResetLocked))}>{words.haveNeither}</button>
  </div>
  <Failure error={reset.failure} />
</Dialog>

<style>
  code {
    font: 600 var(--text-xxl) / 1.5 var(--mono);
    letter-spacing: 0.2em;
    text-align: center;
  }
  .line {
    flex-wrap: wrap;
  }
</style>
