<script lang="ts">
  import type { SignInOptions } from "@rookery/sdk";
  import { onMount } from "svelte";
  import { Attempt } from "../lib/errors/attempt.svelte.js";
  import { chat } from "../lib/chat.svelte.js";
  import { session } from "../lib/state/session.svelte.js";
  import { isolated } from "../lib/markup/direction.js";
  import { t } from "../lib/settings/language.svelte.js";
  import { fieldsOf, reason } from "../lib/errors/reasons.js";
  import { router } from "../lib/navigation/route.svelte.js";
  import Entrance from "../parts/Entrance.svelte";
  import Failure from "../parts/Failure.svelte";
  import { words } from "../texts/archives.js";
  import { otherReturnPage } from "./departure.js";
  import { enterOrLink, linking } from "./linking.svelte.js";
  import { codeOf } from "./reasons.js";
  import { goToProvider } from "./ways.js";

  interface Account {
    name: string;
    display_name: string;
    link_token?: string;
    optional_link_token?: string;
  }

  /** The page behind a link that claims an imported account. Only its buttons use the link up. */
  let { token }: { token: string } = $props();
  const PATH = "/v1/account-claim";
  const { auth } = chat.rookery;
  let account = $state.raw<Account>();
  let password = $state("");
  const attempt = new Attempt();
  const fields = $derived(fieldsOf(attempt.failure));
  const isDead = $derived(codeOf(attempt.failure) === "not_found");

  const load = async (): Promise<Account> => (account = await auth.askAnonymously<Account>("POST", PATH, { token }));
  onMount(() => void attempt.run(load));
  let options = $state.raw<SignInOptions>();
  // Also for the server's name and logo, which otherwise come with the session.
  if (chat.phase === "signed_out")
    session.accountOptions().then(
      ({ sign_in }) => (options = sign_in),
      () => {},
    );
  const providers = $derived(
    account?.optional_link_token && !isDead && !otherReturnPage(options?.return_url, location.href) ? (options?.providers ?? []) : [],
  );

  const claimWith = (provider: string) =>
    attempt.run(async () => {
      const linkToken = (await load()).optional_link_token;
      // The provider returns to this address, and the link is used up by then.
      history.replaceState(null, "", "#/");
      await goToProvider(provider, { reauthenticate: true, linkToken });
    });

  async function choosePassword(name: string): Promise<void> {
    // If an earlier attempt has lost its response, the password works although the link is used up.
    const used = await auth.askAnonymously("PUT", PATH, { token, new_password: password }).then(
      () => null,
      (error: unknown) => error,
    );
    if (used && codeOf(used) !== "not_found") throw used;
    await enterOrLink(() => chat.rookery.signIn(name, password)).catch((error: unknown) => Promise.reject(used ?? error));
  }

  const submit = attempt.submit(async () => {
    if (!account) return void (await load());
    // A link token expires within minutes.
    if (account.link_token) linking.token = (await load()).link_token;
    else await choosePassword(account.name);
    router.replace("#/");
  });
</script>

<Entrance title={words.claimTitle} lead={account ? words.claimLead(isolated(account.display_name)) : ""}>
  <form class="form" onsubmit={submit}>
    {#if chat.phase === "ready" && !attempt.busy && !isDead}
      <p class="note">{words.claimSignedIn(isolated(chat.me?.display_name ?? ""))}</p>
    {:else}
      {#if account && !account.link_token && !isDead}
        <div class="field">
          <label for="claimed-name">{words.claimName}</label>
          <input class="input" id="claimed-name" autocomplete="username" readonly value={account.name} />
        </div>
        <div class="field">
          <label for="new-password">{t.newPassword}</label>
          <input
            class="input"
            id="new-password"
            type="password"
            autocomplete="new-password"
            required
            minlength="8"
            maxlength="256"
            bind:value={password}
            aria-describedby="new-password-help"
            {@attach (field) => field.focus()}
          />
          <small id="new-password-help" class:error={fields.length}>{fields[0]?.message ?? t.passwordHelp}</small>
        </div>
      {/if}
      <Failure error={!fields.length && attempt.failure} why={(error) => (isDead ? words.claimInvalid : reason(error))} />
      {#if !isDead}<button class="button primary" disabled={attempt.busy}>
          {attempt.busy ? t.moment : account ? words.claim : t.goOn}
        </button>{/if}
      {#each providers as { name, label } (name)}
        <button class="button" type="button" disabled={attempt.busy} onclick={() => claimWith(name)}>
          {words.claimWith(isolated(label))}
        </button>
      {/each}
    {/if}
    <button class="link" type="button" onclick={() => router.replace("#/")}>
      {chat.phase === "ready" ? t.backToYourRooms : t.backToSignIn}
    </button>
  </form>
</Entrance>

<style>
  .button {
    white-space: normal;
  }
  .link {
    font-size: var(--text-m);
  }
</style>
