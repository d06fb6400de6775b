<script lang="ts">
  import type { SecondFactorNeeded, SignInOptions } from "@rookery/sdk";
  import { canUsePasskeys, FactorSetup, type AddedFactor } from "@rookery/sdk/signin";
  import { untrack } from "svelte";
  import { Attempt } from "../lib/errors/attempt.svelte.js";
  import { chat } from "../lib/chat.svelte.js";
  import { t } from "../lib/settings/language.svelte.js";
  import Entrance from "../parts/Entrance.svelte";
  import Failure from "../parts/Failure.svelte";
  import { words } from "../texts/signin.js";
  import AddFactor from "./AddFactor.svelte";
  import CodeInput from "./CodeInput.svelte";
  import { enterOrLink } from "./linking.svelte.js";
  import { FEW_CODES, own } from "./methods.svelte.js";
  import { factorReason, passkeyReason } from "./reasons.js";
  import { signIn, signInWithPasskey } from "./ways.js";

  /** The page after a password that was right, but is not enough. */
  let {
    name,
    password,
    needed,
    options,
    onclose,
  }: {
    name: string;
    password: string;
    needed: SecondFactorNeeded;
    options: SignInOptions | undefined;
    onclose: () => void;
  } = $props();

  /** The letters and digits in the recovery code of encrypted rooms, which the server must never receive. */
  const ENCRYPTION_CODE_LENGTH = 25;
  const { factors, setup_token } = untrack(() => needed);
  const setup = setup_token && new FactorSetup(chat.rookery, setup_token);
  const hasPasskeys = untrack(() => canUsePasskeys(options));
  const offersPasskey = hasPasskeys && factors.includes("passkey");

  let field = $state<"totp" | "recovery_code" | null>(factors.includes("totp") ? "totp" : offersPasskey ? null : "recovery_code");
  let code = $state("");
  let why = $state.raw(factorReason);
  /** The sign-in after a set-up. It begins at once, because its token may expire while the user saves the recovery codes. */
  let entering = $state.raw<Promise<unknown>>();
  const attempt = new Attempt();

  const withCode = attempt.submit(async () => {
    const isForEncryption = code.replace(/[^a-z\d]/gi, "").length === ENCRYPTION_CODE_LENGTH;
    why = isForEncryption ? () => words.isEncryptionCode : factorReason;
    if (isForEncryption) throw new Error("not a code for signing in");
    const isRecovery = field === "recovery_code";
    await enterOrLink(() => signIn.withCode(name, password, code.replace(/\s/g, "")));
    if (isRecovery && chat.started) await warnOfFewCodes();
  });

  async function warnOfFewCodes() {
    await own.load();
    const count = own.methods?.recovery_codes ?? Infinity;
    if (count <= FEW_CODES) chat.tell(`${words.fewCodes(count)} ${words.newCodesInSettings}`);
  }

  function withPasskey() {
    why = passkeyReason;
    return attempt.run(signInWithPasskey);
  }

  function onadded({ sign_in_token }: AddedFactor) {
    entering = signIn.withToken(sign_in_token!);
    entering.catch(() => {});
  }

  const show = (chosen: typeof field) => ([field, code, attempt.failure] = [chosen, "", null]);
</script>

{#if setup}
  <Entrance title={words.setUpTitle} lead={entering ? "" : words.setUpLead}>
    <!-- If that sign-in has failed, the user signs in with the new factor. -->
    <AddFactor
      {setup}
      kinds={hasPasskeys ? ["passkey", "totp"] : ["totp"]}
      {onadded}
      ondone={() => enterOrLink(() => entering!).catch(onclose)}
      onexpired={onclose}
    />
    {#if !entering}<button class="link" type="button" onclick={onclose}>{t.backToSignIn}</button>{/if}
  </Entrance>
{:else}
  <Entrance title={words.confirmIdentity} lead={words.secondStepLead}>
    <form class="form" onsubmit={withCode}>
      {#if factors.includes("passkey") && !hasPasskeys && !factors.includes("totp")}<p class="note">
          {words.noPasskeysHere(options?.passkey_origin)}
        </p>{/if}
      {#if field}{#key field}<CodeInput bind:value={code} isRecovery={field === "recovery_code"} />{/key}{/if}
      <Failure error={attempt.failure} {why} />
      {#if field}<button class="button primary" disabled={attempt.busy}>{attempt.busy ? t.moment : t.signIn}</button>{/if}
      {#if offersPasskey}
        <button
          class="button"
          class:primary={!field}
          type="button"
          onclick={withPasskey}
          {@attach (button) => void (field || button.focus())}
        >
          {t.signInWithPasskey}
        </button>
      {/if}
      {#if field !== "totp" && factors.includes("totp")}<button class="link" type="button" onclick={() => show("totp")}>
          {words.useApp}
        </button>{/if}
      {#if field !== "recovery_code" && factors.includes("recovery_code")}<button
          class="link"
          type="button"
          onclick={() => show("recovery_code")}
        >
          {words.useRecoveryCode}
        </button>
      {:else}<p class="soft tiny">{words.lostAll}</p>{/if}
      <button class="link" type="button" onclick={onclose}>{t.backToSignIn}</button>
    </form>
  </Entrance>
{/if}

<style>
  .link {
    font-size: var(--text-m);
  }
  .tiny {
    text-align: center;
  }
</style>
