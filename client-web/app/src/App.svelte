<script lang="ts">
  import { paintAccent } from "./lib/settings/accent.js";
  import { rookery } from "./lib/state/client.js";
  import { session } from "./lib/state/session.svelte.js";
  import { withDot } from "./lib/notifications/favicon.js";
  import { language, t } from "./lib/settings/language.svelte.js";
  import { reason } from "./lib/errors/reasons.js";
  import { isMailLink, router } from "./lib/navigation/route.svelte.js";
  import { settings } from "./lib/settings/settings.svelte.js";
  import { loadShell, loadSignIn } from "./lib/page/shell.js";
  import Entrance from "./parts/Entrance.svelte";
  import Logo from "./parts/Logo.svelte";
  import SignIn from "./SignIn.svelte";
  import { linking } from "./signin/linking.svelte.js";

  /** `isPopup`: this window has passed a provider's response to another one, and the browser may refuse to close it. */
  let { isPopup }: { isPopup: boolean } = $props();

  const { room: roomName, badge, isBadgePartial } = $derived(session.content?.tab ?? { room: "", badge: 0, isBadgePartial: false });

  $effect(() => void language.choose(settings.language));
  $effect(() => {
    const { serverName } = session;
    const title = roomName ? `${roomName} · ${serverName}` : serverName;
    document.title = badge ? `(${badge}${isBadgePartial ? "+" : ""}) ${title}` : title;
    // The icon of the installed application.
    void (badge ? navigator.setAppBadge?.(badge) : navigator.clearAppBadge?.())?.catch(() => {});
  });
  // Only a new colour paints the page: a form may show another one meanwhile.
  const colour = $derived(session.server.colour);
  $effect(() => paintAccent(colour));

  const icon = document.querySelector<HTMLLinkElement>('link[rel="icon"]')!;
  const ownIcon = icon.href;
  const plainIcon = $derived(session.server.logo ? rookery.avatarUrl(session.server.logo) : ownIcon);
  const hasBadge = $derived(badge > 0);
  $effect(() => {
    let isCurrent = true;
    const show = (href: string) => isCurrent && icon.href !== href && Object.assign(icon, { href, type: "" });
    if (hasBadge) void withDot(plainIcon).then(show);
    else show(plainIcon);
    return () => (isCurrent = false);
  });

  const route = $derived(router.current);
  // Until the setup is finished, anybody can register. Before the start, the permissions are those of the last visit.
  $effect(() => {
    if (session.started && session.permissions.needs_setup && route.page === "rooms") router.replace("#/setup");
  });
  const loadSetup = async () => (await loadShell()).loadSetup();

  let isSetupHeld = $state(false);
  const needsFactor = $derived(session.phase === "ready" && (session.permissions.needs_second_factor || isSetupHeld));
  const isLinking = $derived(session.phase === "ready" ? !!linking.provider : !!linking.token);
  const isAboutSignIn = $derived(
    ["sso", "sign-in", "claim"].includes(route.page)
      ? session.phase !== "starting"
      : needsFactor || isLinking || (route.page === "device" && session.phase === "ready"),
  );
</script>

{#snippet starting(error?: string)}
  <main>
    <Logo size={56} />
    {#if error}
      <p role="alert">{error}</p>
      <button
        class="button primary"
        type="button"
        onclick={() => (session.startError && session.content ? session.again() : location.reload())}
      >
        {t.tryAgain}
      </button>
    {:else}<p role="status" class="soft">{t.moment}</p>{/if}
  </main>
{/snippet}

{#if isPopup}<Entrance title={t.closeWindow}><p class="soft">{t.continueInOpener}</p></Entrance>
{:else if isMailLink(route)}
  {#await loadSignIn()}{@render starting()}{:then { MailLink }}{#key route}<MailLink {route} />{/key}{:catch}{@render starting(
      t.reasons["unreachable"],
    )}{/await}
{:else if isAboutSignIn}
  {#await loadSignIn()}{@render starting()}
  {:then { ClaimAccount, DeviceApproval, LinkProvider, ProviderReturn, RequiredProvider, RequiredSetup, SignInLink }}
    {#if route.page === "sso"}{#key route}<ProviderReturn {route} />{/key}
    {:else if route.page === "sign-in"}{#key route}<SignInLink token={route.token} />{/key}
    {:else if route.page === "claim"}{#key route}<ClaimAccount token={route.token} />{/key}
    {:else if session.phase !== "ready"}<RequiredProvider />
    {:else if linking.provider}<LinkProvider provider={linking.provider} />
    {:else if needsFactor}<RequiredSetup onhold={(isHeld) => (isSetupHeld = isHeld)} />
    {:else if route.page === "device"}{#key route}<DeviceApproval given={route.code} />{/key}{/if}
  {:catch}{@render starting(t.reasons["unreachable"])}{/await}
{:else if route.page === "setup" && (route.token ? session.phase !== "starting" : session.me)}
  {#await loadSetup()}{@render starting()}{:then { default: Setup }}<Setup token={route.token} />{:catch}{@render starting(
      t.reasons["unreachable"],
    )}{/await}
{:else if session.phase === "ready"}
  {#await loadShell()}{@render starting()}{:then { default: Shell }}<Shell />{:catch}{@render starting(t.reasons["unreachable"])}{/await}
{:else if session.phase === "signed_out"}<SignIn />
{:else}{@render starting(!session.startError ? "" : session.content ? reason(session.startError) : t.reasons["unreachable"])}{/if}

<style>
  main {
    display: grid;
    place-content: center;
    justify-items: center;
    gap: var(--s4);
    height: 100%;
  }
  p {
    text-align: center;
  }
</style>
