<script lang="ts">
  import { tick, untrack } from "svelte";
  import { Attempt } from "../lib/errors/attempt.svelte.js";
  import { chat } from "../lib/chat.svelte.js";
  import { isolated } from "../lib/markup/direction.js";
  import Failure from "../parts/Failure.svelte";
  import { words } from "../texts/signin.js";
  import { credentials, own } from "./methods.svelte.js";
  import type { Proof } from "./proof.svelte.js";
  import { passkeyReason, providerReason } from "./reasons.js";
  import { ProviderVisit } from "./visit.svelte.js";
  import VisitNote from "./VisitNote.svelte";

  /** The part of a form that asks for the user's password, passkey or provider. `takesFocus`: it gets the keyboard when it appears. */
  let { proof, takesFocus = true }: { proof: Proof; takesFocus?: boolean } = $props();
  const id = $props.id();
  const attempt = new Attempt();
  const visit = new ProviderVisit();
  let why = $state.raw(passkeyReason);
  let box = $state<HTMLElement>();

  const providers = $derived(own.methods?.identities.flatMap(({ provider, label }) => (provider ? [{ provider, label }] : [])) ?? []);
  const hasPasskey = $derived(own.hasPassword && own.canUsePasskeys && !!own.methods?.passkeys.length);
  const hasButtons = $derived(hasPasskey || providers.length > 0);

  $effect(() => void (proof.isAsked && untrack(() => own.load())));
  $effect(() => {
    if (takesFocus || proof.refusal) box?.querySelector<HTMLElement>("input:not([hidden]), button")?.focus();
  });

  /** The pressed button disappears, so the keyboard continues at the form's own. */
  async function confirmed() {
    const form = box?.closest("form");
    proof.confirmed();
    await tick();
    form?.querySelector<HTMLElement>("button:not([type])")?.focus();
  }

  const withPasskey = () =>
    attempt.run(async () => {
      why = passkeyReason;
      await credentials.confirmWithPasskey();
      await confirmed();
    });

  const withProvider = (provider: string) =>
    attempt.run(async () => {
      why = providerReason;
      if (await visit.run(provider, "confirm")) await confirmed();
    });
</script>

{#if proof.isAsked && proof.isConfirmed}<p class="note" role="status">{words.confirmed}</p>
{:else if proof.isAsked && own.isLoaded}
  <div class="confirmation" role="group" aria-label={words.confirmIdentity} bind:this={box}>
    {#if own.hasPassword}
      <!-- Tells password managers whose password is asked for. -->
      <input hidden readonly autocomplete="username" value={chat.me?.name} />
      <div class="field">
        <label for={id}>{words.yourPassword}</label>
        <input
          class="input"
          {id}
          type="password"
          autocomplete="current-password"
          required={!hasButtons}
          maxlength="256"
          aria-invalid={proof.refusal === "wrong"}
          bind:value={proof.password}
        />
      </div>
    {:else}<p class="soft">{hasButtons ? words.confirmFirst : words.cannotConfirm}</p>{/if}
    {#if hasPasskey}<button class="button" type="button" onclick={withPasskey}>{words.confirmWithPasskey}</button>{/if}
    {#each providers as { provider, label } (provider)}
      <button class="button" type="button" onclick={() => withProvider(provider)}>{words.confirmWith(isolated(label))}</button>
    {/each}
    <VisitNote {visit} />
    {#if attempt.failure}<Failure error={attempt.failure} {why} />
    {:else if proof.refusal && !visit.url}<p class="note danger" role="alert">
        {proof.refusal === "wrong" ? words.wrongPassword : words.notConfirmed}
      </p>{/if}
  </div>
{/if}

<style>
  .confirmation {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    gap: var(--s2);
  }
  .button {
    white-space: normal;
  }
</style>
