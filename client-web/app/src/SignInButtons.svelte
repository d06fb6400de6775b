<script lang="ts">
  import type { Provider, SignInOptions } from "@rookery/sdk";
  import { canUsePasskeys } from "@rookery/sdk/signin";
  import { Attempt } from "./lib/errors/attempt.svelte.js";
  import { isolated } from "./lib/markup/direction.js";
  import { t } from "./lib/settings/language.svelte.js";
  import { loadSignIn } from "./lib/page/shell.js";
  import Failure from "./parts/Failure.svelte";

  /** The ways to sign in without a password. */
  let { options }: { options: SignInOptions } = $props();
  const hasPasskeys = $derived(canUsePasskeys(options));
  const attempt = new Attempt();
  let why = $state.raw<(error: unknown) => string>(() => t.reasons["unreachable"]!);

  const withProvider = (name: string) =>
    attempt.run(async () => {
      const { signInWithProvider, providerReason } = await loadSignIn();
      why = providerReason;
      await signInWithProvider(name, options.return_url);
    });

  const withPasskey = () =>
    attempt.run(async () => {
      const { signInWithPasskey, passkeyReason } = await loadSignIn();
      why = passkeyReason;
      await signInWithPasskey();
    });
</script>

<!-- Recursive, because the code of an each block would add 1.5 kB to the first page. -->
{#snippet buttons([first, ...others]: Provider[])}
  {#if first}
    <button
      class="button"
      class:primary={!options.passwords || options.require_sso}
      type="button"
      disabled={attempt.busy}
      onclick={() => withProvider(first.name)}
    >
      {t.signInWith(isolated(first.label))}
    </button>
    {@render buttons(others)}
  {/if}
{/snippet}

{#if options.providers.length || hasPasskeys}
  <div class="ways">
    {@render buttons(options.providers)}
    {#if hasPasskeys}<button class="button" type="button" disabled={attempt.busy} onclick={withPasskey}>{t.signInWithPasskey}</button>{/if}
    <Failure error={attempt.failure} {why} />
    {#if options.passwords}<p class="or soft tiny">{t.or}</p>{/if}
  </div>
{:else if !options.passwords}<p class="note" role="status">{t.noWayIn}</p>{/if}

<style>
  .ways {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    gap: var(--s2);
  }
  .button {
    white-space: normal;
    overflow-wrap: anywhere;
  }
  .or {
    display: flex;
    align-items: center;
    gap: var(--s3);
    margin-block: var(--s2) calc(-1 * var(--s2));
  }
  .or::before,
  .or::after {
    content: "";
    flex: 1;
    border-top: 1px solid var(--line);
  }
</style>
