<script lang="ts">
  import { Refusal, type AccountOptions, type CheckedInvite, type SecondFactorNeeded } from "@rookery/sdk";
  import { Attempt } from "./lib/errors/attempt.svelte.js";
  import { rookery } from "./lib/state/client.js";
  import { session } from "./lib/state/session.svelte.js";
  import { isolated } from "./lib/markup/direction.js";
  import { isForServer, router } from "./lib/navigation/route.svelte.js";
  import { t } from "./lib/settings/language.svelte.js";
  import { fieldsOf, reason } from "./lib/errors/reasons.js";
  import { loadSignIn } from "./lib/page/shell.js";
  import Entrance from "./parts/Entrance.svelte";
  import Failure from "./parts/Failure.svelte";
  import PasswordField from "./parts/PasswordField.svelte";
  import StorageNote from "./parts/StorageNote.svelte";
  import RegistrationForm from "./RegistrationForm.svelte";
  import SignInButtons from "./SignInButtons.svelte";
  import { enterOrLink, linking } from "./signin/linking.svelte.js";

  let chosen = $state<"in" | "new">();
  let name = $state("");
  let password = $state("");
  const attempt = new Attempt();
  const fields = $derived(fieldsOf(attempt.failure));
  const about = (field: string) => fields.find((one) => one.field === field)?.message;
  let options = $state.raw<Partial<AccountOptions>>();
  /** Set while the user asks for a new password. */
  let ForgotPassword = $state.raw<Awaited<ReturnType<typeof loadSignIn>>["ForgotPassword"]>();
  const policy = $derived(options?.registration);
  const hasPasswords = $derived(options?.sign_in?.passwords ?? true);
  const hasProviders = $derived(!!options?.sign_in?.providers.length);
  /** Set after a password that was right, but is not enough. */
  let step = $state.raw<{ needed: SecondFactorNeeded; Page: Awaited<ReturnType<typeof loadSignIn>>["SecondStep"] }>();

  const route = $derived(router.current);
  const link = $derived(route.page === "invite" ? { room: route.room, secret: route.secret } : undefined);
  const isServerLink = $derived(!!link && isForServer(link.room));
  /** What the server has said about the last link. */
  let checked = $state.raw<Partial<CheckedInvite> | "checking" | "dead">({});
  const invite = $derived(checked === "dead" ? undefined : link);
  const details = $derived(typeof checked === "object" ? checked : {});
  const needsProvider = $derived(hasProviders && !!options?.sign_in?.require_sso && !details.guest);
  const mayRegister = $derived(!needsProvider && (policy === "open" || (policy === "invited" && !!invite)));
  // Whoever has signed in in this browser before wants to do it again; a stranger has no account yet.
  const mode = $derived(
    mayRegister ? (chosen ?? ((session.isKnown && !isServerLink) || linking.provider || route.page === "device" ? "in" : "new")) : "in",
  );

  // Without an answer, the form is shown: the server decides anyway.
  session.accountOptions().then(
    (told) => (options = told),
    () => (options = { registration: "open", mail: false }),
  );

  $effect(() => {
    const asked = link;
    if (!asked) return void (checked = {});
    [checked, chosen] = ["checking", undefined];
    void rookery.auth
      .checkInvite(asked.room, asked.secret)
      .catch((error: unknown) => (error instanceof Refusal && ["invite_invalid", "invalid"].includes(error.code) ? ("dead" as const) : {}))
      .then((told) => link === asked && (checked = told));
  });

  // Once this page can be read, the rest of the application may take the network and the processor.
  $effect(() => {
    if (policy) requestAnimationFrame(() => setTimeout(() => loadSignIn().catch(() => {})));
  });

  const title = $derived.by(() => {
    if (mode === "new") return t.joinServer(isolated(session.serverName));
    return session.server.name ? t.signInTo(isolated(session.server.name)) : t.welcomeBack;
  });
  const lead = $derived.by(() => {
    if (route.page === "device") return t.signInForDevice;
    if (linking.provider) return t.signInToLink(isolated(linking.provider.label));
    // A closed server accepts no link for new accounts, but a link to a room still works after signing in.
    if (link && !isServerLink && (policy === "closed" || needsProvider)) return t.invitedToRoom;
    if (invite && needsProvider) return t.invitedToSignIn;
    if (!invite || !mayRegister) return mode === "in" ? t.continueWhere : t.onlyNameAndPassword;
    if (!isServerLink) return t.invitedToRoomNew;
    return details.invited_by ? t.invitedToServerBy(isolated(details.invited_by)) : t.invitedToServer;
  });

  const submit = attempt.submit(async () => {
    try {
      await enterOrLink(() => rookery.signIn(name.trim(), password));
    } catch (error) {
      const needed = (error as Refusal).secondFactor;
      if (!needed) throw error;
      step = { needed, Page: (await loadSignIn()).SecondStep };
    }
  });
  const why = (error: unknown) => (hasProviders && (error as Refusal).code === "forbidden" ? t.onlyThroughProvider : reason(error));

  const forget = () => attempt.run(async () => ({ ForgotPassword } = await loadSignIn()));

  function change(to: "in" | "new") {
    chosen = to;
    ForgotPassword = undefined;
    attempt.failure = null;
  }
</script>

{#if step}<step.Page
    name={name.trim()}
    {password}
    needed={step.needed}
    options={options?.sign_in}
    onclose={() => ([step, password] = [undefined, ""])}
  />
{:else}
  <!-- Until the server has said who may register, nobody knows which form is the right one. -->
  <Entrance {title} {lead} waiting={!policy || checked === "checking"}>
    {#if checked === "dead" && policy !== "closed"}<p class="note danger" role="alert">
        {policy === "open" ? t.deadLinkButOpen : t.deadLink}
      </p>{/if}
    {#if session.areKeysKept}<p class="note" role="status">{t.signedOutWithKeys}</p>
    {:else if session.wasSignedOut}<p class="note" role="status">{t.signedOut}</p>{/if}
    {#if details.email || details.guest}<p class="note invited">
        {details.email ? t.invitationFor(isolated(details.email)) : ""}
        {details.guest ? t.invitedAsGuest : ""}
      </p>{/if}
    <StorageNote />
    {#if options?.sign_in}<SignInButtons options={options.sign_in} />{/if}
    {#if mayRegister}
      <div class="modes" role="group" aria-label={t.signInOrCreate}>
        <button type="button" aria-pressed={mode === "new"} onclick={() => change("new")}>{t.createAccount}</button>
        <button type="button" aria-pressed={mode === "in"} onclick={() => change("in")}>{t.signIn}</button>
      </div>
    {/if}
    {#if mode === "new"}<RegistrationForm link={invite ? { invite } : {}} hasEmail={!!details.email} ondead={() => (checked = "dead")} />
    {:else if ForgotPassword}<ForgotPassword typed={name} hasMail={!!options?.mail} onclose={() => (ForgotPassword = undefined)} />
    {:else if hasPasswords}
      <form class="form" onsubmit={submit}>
        {#if needsProvider}<p class="soft tiny">{t.passwordsOnlyFor}</p>{/if}
        <div class="field">
          <label for="name">{options?.mail ? t.nameOrEmail : t.userName}</label>
          <input
            class="input"
            id="name"
            bind:value={name}
            required
            maxlength="254"
            autocomplete="username"
            autocapitalize="none"
            spellcheck="false"
          />
          {#if about("name")}<small class="error" role="alert">{about("name")}</small>{/if}
        </div>
        <PasswordField bind:value={password} error={about("password")} />
        <Failure error={!fields.length && attempt.failure} {why} />
        <button class="button" class:primary={!needsProvider} disabled={attempt.busy}>{attempt.busy ? t.moment : t.signIn}</button>
        <button class="link" type="button" onclick={forget}>{t.forgotPassword}</button>
      </form>
    {/if}
    {#if policy === "invited" && !link && !hasProviders}<p class="soft tiny hint">{t.needsInvitation}</p>
    {:else if policy === "closed" && isServerLink && !hasProviders}<p class="note" role="status">{t.registrationClosed}</p>{/if}
  </Entrance>
{/if}

<style>
  .modes {
    display: grid;
    grid-template-columns: 1fr 1fr;
    gap: 3px;
    padding: 3px;
    border-radius: var(--radius-l);
    background: var(--side);
  }
  .modes button {
    min-height: 34px;
    border: 0;
    border-radius: 9px;
    background: none;
    color: var(--soft);
    font-size: var(--text-m);
    font-weight: 550;
  }
  .modes button[aria-pressed="true"] {
    background: var(--raised);
    color: var(--ink);
    box-shadow: 0 1px 3px rgb(0 0 0 / 14%);
  }
  .link {
    font-size: var(--text-m);
  }
  .invited {
    overflow-wrap: anywhere;
  }
  .hint {
    text-align: center;
  }
</style>
