<script lang="ts">
  import { chat } from "./lib/chat.svelte.js";
  import { language, t } from "./lib/language.svelte.js";
  import { reason } from "./lib/reasons.js";
  import { isMailLink, router } from "./lib/route.svelte.js";
  import { settings } from "./lib/settings.svelte.js";
  import { loadShell } from "./lib/shell.js";
  import MailLink from "./MailLink.svelte";
  import SignIn from "./SignIn.svelte";

  $effect(() => void language.choose(settings.language));
  $effect(() => {
    const { badge } = chat;
    document.title = badge ? `(${badge}) Rookery` : "Rookery";
    // The icon of the installed application.
    void (badge ? navigator.setAppBadge?.(badge) : navigator.clearAppBadge?.())?.catch(() => {});
  });
</script>

{#snippet starting(error?: string)}
  <main>
    <img src="rook.svg" alt="" width="56" height="56" />
    {#if error}
      <p role="alert">{error}</p>
      <button class="button primary" type="button" onclick={() => (chat.startError ? chat.again() : location.reload())}>{t.tryAgain}</button>
    {:else}<p role="status" class="soft">{t.moment}</p>{/if}
  </main>
{/snippet}

{#if isMailLink(router.current)}
  {#key router.current}<MailLink route={router.current} />{/key}
{:else if chat.phase === "ready"}
  {#await loadShell()}{@render starting()}{:then { default: Shell }}<Shell />{:catch}{@render starting(t.reasons["unreachable"])}{/await}
{:else if chat.phase === "signed_out"}<SignIn />
{:else}{@render starting(chat.startError ? reason(chat.startError) : "")}{/if}

<style>
  main { display: grid; place-content: center; justify-items: center; gap: var(--s4); height: 100%; }
</style>
