<script lang="ts">
  import type { AddedFactor, FactorSetup, TotpSecret } from "@rookery/sdk/signin";
  import { onMount } from "svelte";
  import Field from "../integrations/Field.svelte";
  import { Attempt } from "../lib/errors/attempt.svelte.js";
  import { t } from "../lib/settings/language.svelte.js";
  import Failure from "../parts/Failure.svelte";
  import { words } from "../texts/signin.js";
  import CodeInput from "./CodeInput.svelte";
  import QrCode from "./QrCode.svelte";
  import { codeOf, factorReason } from "./reasons.js";
  import RecoveryCodes from "./RecoveryCodes.svelte";

  export type Kind = "passkey" | "totp";

  /**
   * Adds a factor of one of these `kinds`. `onadding` gets the request when it begins. `ondone` follows `onadded` when the user has saved the
   * recovery codes, if there are new ones.
   */
  let {
    setup,
    kinds,
    onadding,
    onadded,
    ondone,
    onexpired,
  }: {
    setup: FactorSetup;
    kinds: Kind[];
    onadding?: ((request: Promise<unknown>) => void) | undefined;
    onadded: (added: AddedFactor) => void;
    ondone: () => void;
    onexpired: () => void;
  } = $props();
  let kind = $state<Kind>();
  let totp = $state.raw<TotpSecret>();
  let code = $state("");
  let name = $state("");
  let added = $state.raw<AddedFactor>();
  const attempt = new Attempt();

  const choose = (chosen: Kind | undefined) =>
    attempt.run(async () => {
      if (chosen === "totp") totp ??= await setup.createTotpSecret();
      kind = chosen;
    });
  onMount(() => void (kinds.length === 1 && choose(kinds[0])));

  const add = attempt.submit(async () => {
    // The dialog may close before the response.
    const [tell, end] = [onadded, ondone];
    const request = kind === "totp" ? setup.addTotp(code.replace(/\s/g, "")) : setup.addPasskey(name.trim());
    onadding?.(request);
    added = await request;
    tell(added);
    if (!added.recovery_codes) end();
  });
</script>

{#if added?.recovery_codes}<RecoveryCodes codes={added.recovery_codes} {ondone} />
{:else if added}<p class="soft" role="status">{t.moment}</p>
{:else if codeOf(attempt.failure) === "not_found"}
  <Failure error={attempt.failure} why={factorReason} />
  <button class="button primary" type="button" onclick={onexpired} {@attach (button) => button.focus()}>{words.startAgain}</button>
{:else if kind}
  <form class="form" onsubmit={add}>
    {#if kind === "totp" && totp}
      <p class="soft" tabindex="-1" {@attach (text) => text.focus()}>{words.scanHelp}</p>
      <QrCode text={totp.uri} label={words.qrCode} />
      <p class="key tiny">
        <code translate="no" dir="ltr">{totp.secret.replace(/.{4}(?=.)/g, "$& ")}</code><a href={totp.uri}>{words.openInApp}</a>
      </p>
      <!-- A phone's keyboard would cover the QR code. -->
      <CodeInput bind:value={code} takesFocus={false} />
    {:else}
      <p class="soft">{words.passkeyHelp}</p>
      <Field
        label={words.passkeyName}
        help={words.passkeyNameHelp}
        maxlength={64}
        dir="auto"
        bind:value={name}
        {@attach (field) => field.focus()}
      />
    {/if}
    <Failure error={attempt.failure} why={factorReason} />
    <button class="button primary" disabled={attempt.busy}>{kind === "totp" ? words.turnOn : words.createPasskey}</button>
    {#if kinds.length > 1}<button class="link" type="button" onclick={() => choose(undefined)}>{words.chooseAnother}</button>{/if}
  </form>
{:else if kinds.length > 1 || attempt.failure}
  <div class="form" {@attach (choices) => choices.querySelector("button")!.focus()}>
    {#each kinds as one (one)}
      <button class="button choice" type="button" onclick={() => choose(one)}>
        {words.kinds[one].name}<small class="soft">{words.kinds[one].help}</small>
      </button>
    {/each}
    <Failure error={attempt.failure} why={factorReason} />
  </div>
{:else}<p class="soft" role="status">{t.moment}</p>{/if}

<style>
  .form {
    grid-template-columns: minmax(0, 1fr);
  }
  p:focus {
    outline: none;
  }
  .key {
    display: grid;
    justify-items: center;
    gap: var(--s2);
    text-align: center;
  }
  code {
    font: var(--text-m) var(--mono);
    text-wrap: balance;
    user-select: all;
  }
  .link {
    font-size: var(--text-m);
  }
  .choice {
    display: grid;
    justify-content: start;
    gap: 0;
    padding-block: var(--s3);
    font-size: var(--text-l);
    text-align: start;
    white-space: normal;
  }
  small {
    font-size: var(--text-m);
    font-weight: 400;
  }
</style>
