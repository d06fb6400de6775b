<script lang="ts">
  import { Refusal, type Registration } from "@rookery/sdk";
  import { Attempt } from "./lib/errors/attempt.svelte.js";
  import { session } from "./lib/state/session.svelte.js";
  import { t } from "./lib/settings/language.svelte.js";
  import { fieldsOf } from "./lib/errors/reasons.js";
  import { anotherName, suggestName } from "./lib/people/username.js";
  import Failure from "./parts/Failure.svelte";
  import PasswordField from "./parts/PasswordField.svelte";

  /** `link`: what the page was opened with. `hasEmail`: it gives the account an e-mail address. `ondead`: the server no longer accepts that link. */
  let {
    link,
    hasEmail = false,
    ondead,
  }: { link: Pick<Registration, "invite" | "setup_token">; hasEmail?: boolean; ondead: () => void } = $props();

  const drawNumber = () => 100 + Math.floor(Math.random() * 900);
  const number = drawNumber();
  let realName = $state("");
  /** Null while the user name follows the real name. */
  let typed = $state<string | null>(null);
  const name = $derived(typed ?? suggestName(realName, number));
  let password = $state("");
  let email = $state("");
  let taken = $state.raw<{ name: string; other: string } | null>(null);
  const offered = $derived(taken?.name === name.trim() ? taken.other : "");
  let nameField: HTMLInputElement;
  const attempt = new Attempt();
  const about = (field: string) => fieldsOf(attempt.failure).find((one) => one.field === field)?.message;
  const isAboutField = $derived(["display_name", "name", "password", "email"].some(about));

  const submit = attempt.submit(async () => {
    const account = { name: name.trim(), display_name: realName.trim(), password, ...(email.trim() && { email: email.trim() }), ...link };
    try {
      await session.register(account);
    } catch (error) {
      const code = error instanceof Refusal && (error.nextStep ?? error.code);
      if (code === "invite_invalid") ondead();
      if (code !== "taken") throw error;
      taken = { name: account.name, other: anotherName(account.name, drawNumber()) };
      nameField.focus();
    }
  });

  function accept() {
    typed = offered;
    nameField.focus();
  }
</script>

<form class="form" onsubmit={submit}>
  <div class="field">
    <label for="real-name">{t.realName}</label>
    <input
      class="input"
      id="real-name"
      bind:value={realName}
      required
      pattern=".*\S.*"
      maxlength="64"
      autocomplete="name"
      dir="auto"
      aria-describedby="real-name-help"
    />
    <small id="real-name-help" class:error={about("display_name")}>{about("display_name") ?? t.realNameHelp}</small>
  </div>
  <div class="field">
    <label for="name">{t.userName}</label>
    <input
      class="input"
      id="name"
      bind:this={nameField}
      bind:value={() => name, (text) => (typed = text)}
      onblur={() => (typed ||= null)}
      required
      minlength="3"
      maxlength="32"
      autocomplete="username"
      autocapitalize="none"
      spellcheck="false"
      aria-describedby="name-help"
    />
    <small id="name-help" class:error={offered || about("name")} aria-live="polite">
      {#if offered}{t.reasons["taken"]} <button class="link" type="button" onclick={accept}>{t.useName(offered)}</button>
      {:else}{about("name") ?? t.userNameHelp}{/if}
    </small>
  </div>
  <PasswordField bind:value={password} isNew error={about("password")} />
  {#if !hasEmail}
    <div class="field">
      <label for="email">{t.email} <span class="soft">{t.optional}</span></label>
      <input class="input" id="email" type="email" bind:value={email} autocomplete="email" />
      {#if about("email")}<small class="error">{about("email")}</small>{/if}
    </div>
  {/if}
  <Failure error={!isAboutField && attempt.failure} />
  <button class="button primary" disabled={attempt.busy}>{attempt.busy ? t.moment : t.createAccount}</button>
</form>
