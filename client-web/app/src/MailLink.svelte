<script lang="ts">
  import { Refusal } from "@rookery/sdk";
  import { untrack } from "svelte";
  import { Attempt } from "./lib/errors/attempt.svelte.js";
  import { chat } from "./lib/chat.svelte.js";
  import { session } from "./lib/state/session.svelte.js";
  import { t } from "./lib/settings/language.svelte.js";
  import { fieldsOf, reason } from "./lib/errors/reasons.js";
  import { router, type MailLinkRoute } from "./lib/navigation/route.svelte.js";
  import Entrance from "./parts/Entrance.svelte";
  import Failure from "./parts/Failure.svelte";
  import { linkTexts } from "./texts/maillink.js";

  /** The page behind a link in a mail, or from an administrator. A button uses the link: programs that check mails open links, too. */
  let { route }: { route: MailLinkRoute } = $props();
  const isReset = $derived(route.page === "reset-password");
  const words = $derived(
    {
      "confirm-email": { title: linkTexts.confirmEmail, done: linkTexts.emailConfirmed },
      "reset-password": { title: linkTexts.chooseNewPassword, done: linkTexts.newPasswordSet },
      "end-digest": { title: linkTexts.endDigest, done: linkTexts.digestEnded },
    }[route.page],
  );
  let password = $state("");
  let done = $state(false);
  /** The user has encryption keys, and was told what becomes of them. */
  let isWarned = $state(false);
  const attempt = new Attempt(() => (done = true));
  const fields = $derived(fieldsOf(attempt.failure));

  // The link leaves the address bar: it is secret, and a reload after signing out must not open it again.
  untrack(() => history.replaceState(null, "", "#/"));

  // For the server's name and logo, which otherwise come with the session.
  if (chat.phase === "signed_out") session.accountOptions().catch(() => {});

  function why(error: unknown): string {
    if (!(error instanceof Refusal)) return reason(error);
    if (error.code === "conflict" && isReset) return linkTexts.resetDeletesKeys;
    if (error.code === "not_found") return t.linkInvalid;
    return error.code === "taken" ? linkTexts.emailTaken : reason(error);
  }

  const { auth } = chat.rookery;

  async function reset() {
    try {
      await (isWarned ? auth.resetPassword(route.secret, password) : auth.resetPasswordUnlessKeys(route.secret, password));
    } catch (error) {
      isWarned ||= (error as Refusal).code === "conflict";
      throw error;
    }
  }

  const submit = attempt.submit(() => {
    if (isReset) return reset();
    return route.page === "end-digest" ? auth.endDigest(route.secret) : auth.confirmEmail(route.secret);
  });
</script>

<Entrance title={words.title}>
  {#if done}
    <p role="status">{words.done}</p>
    <button class="button primary" type="button" onclick={() => router.go("#/")}>{t.goOn}</button>
  {:else}
    <form class="form" onsubmit={submit}>
      {#if isReset}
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
          />
          <small id="new-password-help" class:error={fields.length}>{fields[0]?.message ?? t.passwordHelp}</small>
        </div>
      {/if}
      <Failure error={!fields.length && attempt.failure} {why} />
      <button class="button primary" disabled={attempt.busy}>
        {attempt.busy ? t.moment : isWarned ? linkTexts.resetAnyway : isReset ? t.save : t.confirm}
      </button>
    </form>
  {/if}
</Entrance>

<style>
  p {
    text-align: center;
  }
</style>
