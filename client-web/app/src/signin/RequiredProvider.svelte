<script lang="ts">
  import { onDestroy, onMount } from "svelte";
  import type { SignInOptions } from "@rookery/sdk";
  import { Attempt } from "../lib/errors/attempt.svelte.js";
  import { session } from "../lib/state/session.svelte.js";
  import { isolated } from "../lib/markup/direction.js";
  import { t } from "../lib/settings/language.svelte.js";
  import Entrance from "../parts/Entrance.svelte";
  import Failure from "../parts/Failure.svelte";
  import { words } from "../texts/signin.js";
  import { otherReturnPage } from "./departure.js";
  import { linking } from "./linking.svelte.js";
  import { providerReason } from "./reasons.js";
  import { goToProvider } from "./ways.js";

  // The page after a right password or passkey, if the server requires single sign-on.
  let options = $state.raw<SignInOptions>();
  const elsewhere = $derived(otherReturnPage(options?.return_url, location.href));
  const attempt = new Attempt();

  const go = (provider: string) => attempt.run(() => goToProvider(provider, { reauthenticate: true, linkToken: linking.token }));
  const close = () => (linking.token = undefined);
  onMount(() => void attempt.run(async () => (options = (await session.accountOptions()).sign_in)));
  onDestroy(close);
</script>

<!-- The next user of this browser must not find the token with Back. -->
<svelte:window onpagehide={close} />

<Entrance title={words.ssoRequired} lead={words.ssoRequiredLead}>
  <div class="form">
    {#if elsewhere}
      <p class="note" role="status">{words.providersOnlyAt(elsewhere)}</p>
      <a class="button primary" href={elsewhere + location.hash} {@attach (link) => link.focus()}>{t.goOn}</a>
    {:else}
      {#each options?.providers ?? [] as { name, label }, at (name)}
        <button
          class="button primary"
          type="button"
          onclick={() => attempt.busy || go(name)}
          {@attach (button) => void (at || button.focus())}
        >
          {words.continueTo(isolated(label))}
        </button>
      {/each}
    {/if}
    <Failure error={attempt.failure} why={providerReason} />
    <button class="link" type="button" onclick={close}>{t.backToSignIn}</button>
  </div>
</Entrance>

<style>
  .form {
    overflow-wrap: anywhere;
  }
  .button {
    white-space: normal;
  }
  .link {
    font-size: var(--text-m);
  }
</style>
