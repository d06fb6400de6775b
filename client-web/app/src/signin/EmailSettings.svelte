<script lang="ts">
  import { Refusal, type DigestChoice, type EmailState } from "@rookery/sdk";
  import { Attempt } from "../lib/errors/attempt.svelte.js";
  import { chat } from "../lib/chat.svelte.js";
  import { t } from "../lib/settings/language.svelte.js";
  import { reason } from "../lib/errors/reasons.js";
  import Failure from "../parts/Failure.svelte";
  import { words } from "../texts/signin.js";
  import Confirmation from "./Confirmation.svelte";
  import { own } from "./methods.svelte.js";
  import { Proof, type Password } from "./proof.svelte.js";

  const { rest, auth } = chat.rookery;
  /** Unset where the server sends no mail. */
  let current = $state.raw<EmailState>();
  let email = $state("");
  const proof = new Proof("at once");
  const attempt = new Attempt();
  const why = (error: unknown) => (error instanceof Refusal ? (error.fields[0]?.message ?? error.message) : reason(error));

  $effect(() => void load().catch(() => {}));

  async function load() {
    if ((await auth.accountOptions()).mail) current = await rest.email();
  }

  async function change(to: string, password?: Password) {
    current = await rest.changeEmail(to, password);
    attempt.told = to ? words.linkSentTo(to) : t.saved;
    email = "";
  }

  const changeDigest = (digest: DigestChoice) =>
    attempt.run(async () => {
      await rest.changeDigest(digest);
      current = { ...current!, digest };
      attempt.told = t.saved;
    });
</script>

{#if current}
  {@const { email: address, confirmed } = current}
  <section class="form part" aria-labelledby="email-settings">
    <h3 id="email-settings">{t.email}</h3>
    <div class="line">
      <p class="grow">
        {address ?? t.noEmail}
        {#if address}<span class="soft tiny">{confirmed ? words.isConfirmed : words.isNotConfirmed}</span>{/if}
      </p>
      {#if address && !confirmed}<button class="button small" type="button" onclick={() => attempt.run(() => change(address))}>
          {t.sendLink}
        </button>{/if}
    </div>
    {#if own.hasPassword}<p class="soft tiny">{words.emailUse}</p>{/if}
    {#if current.digest && confirmed}
      <div class="field">
        <label for="digest">{words.digest}</label>
        <select
          class="input"
          id="digest"
          value={current.digest}
          onchange={(event) => changeDigest(event.currentTarget.value as DigestChoice)}
        >
          {#each ["off", "rooms", "messages"] as const as choice (choice)}<option value={choice}>{words.digests[choice]}</option>{/each}
        </select>
      </div>
    {/if}
    <p role="status" class="tiny">{attempt.told}</p>
    <Failure error={attempt.failure} {why} />
    <details>
      <summary>{words.changeEmail}</summary>
      <form class="form" onsubmit={attempt.submit(() => proof.run((password) => change(email.trim(), password)))}>
        <div class="field">
          <label for="new-email">{words.newEmail}</label><input
            class="input"
            id="new-email"
            type="email"
            autocomplete="email"
            maxlength="254"
            bind:value={email}
          />
        </div>
        <Confirmation {proof} takesFocus={false} />
        <div class="line end"><button class="button">{email.trim() || !address ? t.sendLink : words.removeEmail}</button></div>
      </form>
    </details>
  </section>
{/if}

<style>
  p:empty {
    display: none;
  }
  summary {
    cursor: pointer;
  }
  details form {
    margin-top: 0.8rem;
  }
</style>
