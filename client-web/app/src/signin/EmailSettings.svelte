<script lang="ts">
  import { Refusal, type DigestChoice, type EmailState } from "@rookery/sdk";
  import { Attempt } from "../lib/attempt.svelte.js";
  import { chat } from "../lib/chat.svelte.js";
  import { t } from "../lib/language.svelte.js";
  import { reason } from "../lib/reasons.js";
  import Failure from "../parts/Failure.svelte";

  const { rest, auth } = chat.rookery;
  /** Unset where the server sends no mail. */
  let current = $state.raw<EmailState>();
  let email = $state("");
  let password = $state("");
  const attempt = new Attempt();
  const why = (error: unknown) => (error instanceof Refusal ? (error.fields[0]?.message ?? error.message) : reason(error));

  $effect(() => void load().catch(() => {}));

  async function load() {
    if ((await auth.accountOptions()).mail) current = await rest.email();
  }

  async function change(to: string, proof?: string) {
    current = await rest.changeEmail(to, proof);
    attempt.told = to ? t.linkSentTo(to) : t.saved;
    email = password = "";
  }

  const changeDigest = (digest: DigestChoice) => attempt.run(async () => {
    await rest.changeDigest(digest);
    current = { ...current!, digest };
    attempt.told = t.saved;
  });
</script>

{#if current}
  {@const { email: own, confirmed } = current}
  <section class="form part" aria-labelledby="email-settings">
    <h3 id="email-settings">{t.email}</h3>
    <div class="line">
      <p class="grow">{own ?? t.noEmail} {#if own}<span class="soft tiny">{confirmed ? t.isConfirmed : t.isNotConfirmed}</span>{/if}</p>
      {#if own && !confirmed}<button class="button small" type="button" onclick={() => attempt.run(() => change(own))}>{t.sendLink}</button>{/if}
    </div>
    <p class="soft tiny">{t.emailUse}</p>
    {#if current.digest && confirmed}
      <div class="field">
        <label for="digest">{t.digest}</label>
        <select class="input" id="digest" value={current.digest} onchange={(event) => changeDigest(event.currentTarget.value as DigestChoice)}>
          {#each ["off", "rooms", "messages"] as const as choice (choice)}<option value={choice}>{t.digests[choice]}</option>{/each}
        </select>
      </div>
    {/if}
    <p role="status" class="tiny">{attempt.told}</p>
    <Failure error={attempt.failure} {why} />
    <details>
      <summary>{t.changeEmail}</summary>
      <form class="form" onsubmit={attempt.submit(() => change(email.trim(), password))}>
        <div class="field"><label for="new-email">{t.newEmail}</label><input class="input" id="new-email" type="email" autocomplete="email" maxlength="254" bind:value={email} /></div>
        <div class="field"><label for="email-password">{t.currentPassword}</label><input class="input" id="email-password" type="password" autocomplete="current-password" required bind:value={password} /></div>
        <div class="line end"><button class="button">{email.trim() || !own ? t.sendLink : t.removeEmail}</button></div>
      </form>
    </details>
  </section>
{/if}

<style>
  p:empty { display: none; }
  summary { cursor: pointer; }
  details form { margin-top: 0.8rem; }
</style>
