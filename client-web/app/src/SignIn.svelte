<script lang="ts">
  import type { AccountOptions } from "@rookery/sdk";
  import { Attempt } from "./lib/attempt.svelte.js";
  import { chat } from "./lib/chat.svelte.js";
  import { isForServer, router } from "./lib/route.svelte.js";
  import { t } from "./lib/language.svelte.js";
  import { fieldsOf } from "./lib/reasons.js";
  import { loadShell } from "./lib/shell.js";
  import ForgotPassword from "./ForgotPassword.svelte";
  import Failure from "./parts/Failure.svelte";
  import StorageNote from "./parts/StorageNote.svelte";

  // Whoever has signed in in this browser before wants to do it again; a stranger has no account yet.
  let chosen = $state<"in" | "new">(chat.isKnown ? "in" : "new");
  let name = $state("");
  let password = $state("");
  let email = $state("");
  let shown = $state(false);
  const attempt = new Attempt();
  const fields = $derived(fieldsOf(attempt.failure));
  const about = (field: string) => fields.find((one) => one.field === field)?.message;
  const route = $derived(router.current);
  const invited = $derived(route.page === "invite");
  let options = $state.raw<AccountOptions>();
  let isForgotten = $state(false);
  const policy = $derived(options?.registration);
  const mayRegister = $derived(policy === "open" || (policy === "invited" && invited));

  const mode = $derived(mayRegister ? chosen : "in");

  // Without an answer, the form is shown: the server decides anyway.
  chat.rookery.auth.accountOptions().then((told) => (options = told), () => (options = { registration: "open", mail: false }));

  // Once this page can be read, the rest of the application may take the network and the processor.
  $effect(() => {
    if (policy) requestAnimationFrame(() => setTimeout(() => loadShell().catch(() => {})));
  });

  const submit = attempt.submit(() => (mode === "in" ? chat.signIn(name.trim(), password) : chat.register(name.trim(), password, email.trim())));

  function change(to: "in" | "new") {
    chosen = to;
    isForgotten = false;
    attempt.failure = null;
  }
</script>

<main>
  <!-- Until the server has said who may register, nobody knows which form is the right one. -->
  <div class="card" class:waiting={!policy}>
    <header>
      <img src="rook.svg" alt="" width="52" height="52" />
      <h1>{mode === "in" ? t.welcomeBack : t.joinRookery}</h1>
      <p class="soft">
        {#if route.page === "invite" && mayRegister}
          {isForServer(route.room) ? t.invitedToServer : t.invitedToRoomNew}
        {:else if route.page === "invite" && !isForServer(route.room)}{t.invitedToRoom}
        {:else if mode === "in"}{t.continueWhere}
        {:else}{t.onlyNameAndPassword}{/if}
      </p>
    </header>
    {#if chat.areKeysKept}<p class="note" role="status">{t.signedOutWithKeys}</p>
    {:else if chat.wasSignedOut}<p class="note" role="status">{t.signedOut}</p>{/if}
    <StorageNote />
    {#if mayRegister}
      <div class="modes" role="group" aria-label={t.signInOrCreate}>
        <button type="button" aria-pressed={mode === "new"} onclick={() => change("new")}>{t.createAccount}</button>
        <button type="button" aria-pressed={mode === "in"} onclick={() => change("in")}>{t.signIn}</button>
      </div>
    {/if}
    {#if isForgotten}<ForgotPassword typed={name} onclose={() => (isForgotten = false)} />{:else}
    <form class="form" onsubmit={submit}>
      <div class="field">
        <label for="name">{options?.mail && mode === "in" ? t.nameOrEmail : t.name}</label>
        <input class="input" id="name" bind:value={name} required maxlength={mode === "in" ? 254 : 32} autocomplete="username" autocapitalize="none" spellcheck="false" aria-describedby="name-help" />
        <small id="name-help" class:error={about("name")}>{about("name") ?? (mode === "new" ? t.nameHelp : "")}</small>
      </div>
      <div class="field">
        <label for="password">{t.password}</label>
        <div class="secret">
          <input class="input" id="password" bind:value={password} required type={shown ? "text" : "password"} minlength={mode === "new" ? 8 : 1} maxlength="256"
            autocomplete={mode === "in" ? "current-password" : "new-password"} aria-describedby="password-help" />
          <button type="button" class="reveal" aria-pressed={shown} onclick={() => (shown = !shown)}>{shown ? t.hide : t.show}<span class="unseen">{t.thePassword}</span></button>
        </div>
        <small id="password-help" class:error={about("password")}>{about("password") ?? (mode === "new" ? t.passwordHelp : "")}</small>
      </div>
      {#if mode === "new"}
        <div class="field">
          <label for="email">{t.email} <span class="soft">{t.optional}</span></label>
          <input class="input" id="email" type="email" bind:value={email} autocomplete="email" />
          {#if about("email")}<small class="error">{about("email")}</small>{/if}
        </div>
      {/if}
      <Failure error={!fields.length && attempt.failure} />
      <button class="button primary" disabled={attempt.busy}>{attempt.busy ? t.moment : mode === "in" ? t.signIn : t.createAccount}</button>
      {#if options?.mail && mode === "in"}<button class="link" type="button" onclick={() => (isForgotten = true)}>{t.forgotPassword}</button>{/if}
    </form>
    {/if}
    {#if policy === "invited" && !invited}<p class="soft tiny">{t.needsInvitation}</p>{/if}
  </div>
</main>

<style>
  main { display: grid; place-items: center; height: 100%; padding: var(--s5); overflow-y: auto; background: var(--side); }
  .card { display: grid; gap: var(--s5); width: min(400px, 100%); padding: var(--s6); border: 1px solid var(--line); border-radius: 16px; background: var(--page); }
  .waiting { visibility: hidden; }
  header { display: grid; justify-items: center; gap: var(--s1); text-align: center; }
  header img { margin-bottom: var(--s2); }
  .modes { display: grid; grid-template-columns: 1fr 1fr; gap: 3px; padding: 3px; border-radius: var(--radius-l); background: var(--side); }
  .modes button { min-height: 34px; border: 0; border-radius: 9px; background: none; color: var(--soft); font-size: var(--text-m); font-weight: 550; }
  .modes button[aria-pressed="true"] { background: var(--raised); color: var(--ink); box-shadow: 0 1px 3px rgb(0 0 0 / 14%); }
  .secret { position: relative; }
  .secret .input { padding-inline-end: 4.5rem; }
  .reveal { position: absolute; inset-block: 3px; inset-inline-end: 3px; padding: 0 var(--s3); border: 0; border-radius: 6px; background: none; color: var(--accent); font-size: var(--text-m); }
  small:empty { display: none; }
  @media (max-width: 480px) {
    main { padding: 0; background: var(--page); }
    .card { border: 0; padding: var(--s5); }
  }
</style>
