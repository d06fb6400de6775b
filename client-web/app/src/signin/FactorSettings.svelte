<script lang="ts">
  import type { Passkey, SignInMethods } from "@rookery/sdk/signin";
  import { chat } from "../lib/chat.svelte.js";
  import { isolated } from "../lib/markup/direction.js";
  import { moment, t } from "../lib/settings/language.svelte.js";
  import { reason } from "../lib/errors/reasons.js";
  import Dialog from "../parts/Dialog.svelte";
  import { words } from "../texts/signin.js";
  import type { Kind } from "./AddFactor.svelte";
  import AddOwnFactor from "./AddOwnFactor.svelte";
  import ChangeDialog, { type Change } from "./ChangeDialog.svelte";
  import MethodRow from "./MethodRow.svelte";
  import { credentials, FEW_CODES, own } from "./methods.svelte.js";
  import { codeOf } from "./reasons.js";
  import RecoveryCodes from "./RecoveryCodes.svelte";

  /** The passkeys, the authenticator app and the recovery codes of an account with a password. */
  let { methods }: { methods: SignInMethods } = $props();
  const id = $props.id();
  const count = $derived(methods.passkeys.length + Number(methods.totp));
  let adding = $state<Kind>();
  let change = $state.raw<Change>();
  let codes = $state.raw<string[]>();

  const nameOf = ({ name }: Passkey) => name || words.passkey;
  const why = (error: unknown) => (codeOf(error) === "conflict" ? words.lastFactorStays : reason(error));

  function askRemove(name: string, run: Change["run"]) {
    const last = methods.second_factor_required ? words.lastFactorStays : words.removeLastEffect;
    change = {
      title: words.askRemove(isolated(name)),
      effects: [count > 1 ? words.removeEffect : last],
      act: words.remove,
      isDangerous: true,
      run,
      why,
    };
  }

  function askNewCodes() {
    const run: Change["run"] = async (password) => (codes = await credentials.createRecoveryCodes(password));
    change = { title: words.askNewCodes, effects: [words.newCodesEffect], act: words.newCodes, run, why };
  }
</script>

<section class="form part" aria-labelledby={id}>
  <h3 {id}>{words.secondFactor}</h3>
  <p class="soft tiny">{count ? words.factorsOn : words.factorsOff} {methods.second_factor_required ? words.factorRequired : ""}</p>
  <ul>
    {#each methods.passkeys as passkey (passkey.id)}
      {@const name = nameOf(passkey)}
      {@const when = passkey.last_used_at ? t.lastUsed(moment(passkey.last_used_at)) : words.added(moment(passkey.created_at))}
      <MethodRow
        {name}
        detail={passkey.name ? `${words.passkey} · ${when}` : when}
        act={words.remove}
        label={t.removeNamed(name)}
        isDangerous
        onclick={() => askRemove(name, (password) => credentials.removePasskey(passkey.id, password))}
      />
    {/each}
    {#if methods.totp}
      <MethodRow
        name={words.app}
        detail={words.appOn}
        act={words.remove}
        label={t.removeNamed(words.app)}
        isDangerous
        onclick={() => askRemove(words.app, (password) => credentials.removeTotp(password))}
      />
    {/if}
    {#if count}<MethodRow
        name={words.recoveryCodes}
        detail={words.codesLeft(methods.recovery_codes)}
        act={words.newCodes}
        onclick={askNewCodes}
      />{/if}
  </ul>
  {#if count && methods.recovery_codes <= FEW_CODES}<p class="note danger" role="status">
      {words.fewCodes(methods.recovery_codes)}
      {words.newCodesAdvice}
    </p>{/if}
  <div class="line">
    {#if own.canUsePasskeys}<button class="button" type="button" onclick={() => (adding = "passkey")}>{words.add.passkey}</button>{/if}
    {#if !methods.totp}<button class="button" type="button" onclick={() => (adding = "totp")}>{words.add.totp}</button>{/if}
  </div>
  {#if !own.canUsePasskeys}<p class="soft tiny">{words.noPasskeysHere(own.offered?.passkey_origin)}</p>{/if}
</section>

{#if adding}
  <Dialog title={words.add[adding]} onclose={() => (adding = undefined)}>
    <AddOwnFactor kinds={[adding]} onadded={() => own.reload().catch(chat.tellError)} ondone={() => (adding = undefined)} />
  </Dialog>
{:else if change}<ChangeDialog {change} onclose={() => (change = undefined)} />
{:else if codes}<Dialog title={words.recoveryCodes} onclose={() => (codes = undefined)}>
    <RecoveryCodes {codes} ondone={() => (codes = undefined)} />
  </Dialog>{/if}

<style>
  section {
    grid-template-columns: minmax(0, 1fr);
    gap: var(--s2);
  }
  .line {
    flex-wrap: wrap;
  }
  ul:not(:has(:global(li))),
  .line:not(:has(button)) {
    display: none;
  }
</style>
