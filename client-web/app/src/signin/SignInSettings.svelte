<script lang="ts">
  import { onMount } from "svelte";
  import EmailSettings from "./EmailSettings.svelte";
  import FactorSettings from "./FactorSettings.svelte";
  import { own } from "./methods.svelte.js";
  import PasswordSettings from "./PasswordSettings.svelte";
  import ProviderSettings from "./ProviderSettings.svelte";

  /** The part of the account's settings that is about signing in. `onsessionsended`: the list of devices has changed. */
  let { onsessionsended }: { onsessionsended: () => Promise<void> } = $props();
  onMount(() => void own.load());
</script>

<EmailSettings />
{#if own.hasPassword && own.offered?.passwords !== false}
  <PasswordSettings onchanged={onsessionsended} />
  {#if own.methods}<FactorSettings methods={own.methods} />{/if}
{/if}
{#if own.methods}<ProviderSettings methods={own.methods} providers={own.offered?.providers ?? []} onlinked={onsessionsended} />{/if}
