<script lang="ts">
  import { Attempt } from "../lib/errors/attempt.svelte.js";
  import { chat } from "../lib/chat.svelte.js";
  import { session } from "../lib/state/session.svelte.js";
  import { isolated } from "../lib/markup/direction.js";
  import { t } from "../lib/settings/language.svelte.js";
  import { reason } from "../lib/errors/reasons.js";
  import { router } from "../lib/navigation/route.svelte.js";
  import Entrance from "../parts/Entrance.svelte";
  import Failure from "../parts/Failure.svelte";
  import { words } from "../texts/signin.js";
  import { CONFIRMED_MINUTES, rememberConfirmation } from "./proof.svelte.js";
  import { codeOf } from "./reasons.js";
  import { signIn } from "./ways.js";

  /** The page behind a link from `rookery admin sign-in-link`. A button uses the link: programs that preview links open them, too. */
  let { token }: { token: string } = $props();
  const attempt = new Attempt();
  const isDead = $derived(codeOf(attempt.failure) === "not_found");

  // For the server's name and logo, which otherwise come with the session.
  if (chat.phase === "signed_out") session.accountOptions().catch(() => {});

  const submit = attempt.submit(async () => {
    const before = chat.me?.id;
    // The token leaves the history. The router is not told, so this page stays.
    history.replaceState(null, "", "#/");
    await session.enter(() => signIn.withToken(token));
    rememberConfirmation(CONFIRMED_MINUTES.byLink);
    // The page still has the connection and the keys of the replaced session. After another user's sign-in, it reloads by itself.
    if (before === chat.rookery.me) location.reload();
    else router.replace("#/");
  });
</script>

<Entrance title={t.signInTo(isolated(chat.serverName))} lead={words.linkLead}>
  <form class="form" onsubmit={submit}>
    {#if chat.phase === "ready" && !attempt.busy && !isDead}<p class="note">
        {words.linkReplaces(isolated(chat.me?.display_name ?? ""))}
      </p>{/if}
    <Failure error={attempt.failure} why={(error) => (isDead ? t.linkInvalid : reason(error))} />
    {#if !isDead}<button class="button primary" disabled={attempt.busy}>{attempt.busy ? t.moment : t.signIn}</button>{/if}
    <button class="link" type="button" onclick={() => router.replace("#/")}>
      {chat.phase === "ready" ? t.backToYourRooms : t.backToSignIn}
    </button>
  </form>
</Entrance>

<style>
  .link {
    font-size: var(--text-m);
  }
</style>
