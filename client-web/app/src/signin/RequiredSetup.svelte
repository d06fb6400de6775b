<script lang="ts">
  import { onDestroy, onMount } from "svelte";
  import { chat } from "../lib/chat.svelte.js";
  import { t } from "../lib/settings/language.svelte.js";
  import Entrance from "../parts/Entrance.svelte";
  import { words } from "../texts/signin.js";
  import AddOwnFactor from "./AddOwnFactor.svelte";
  import { own } from "./methods.svelte.js";

  /** The page for a signed-in user who needs a second factor. `onhold(true)` keeps it open while it has the only copy of the recovery codes. */
  let { onhold }: { onhold: (isHeld: boolean) => void } = $props();
  let isAdded = $state(false);
  onMount(() => void own.load());
  onDestroy(() => onhold(false));

  /** The server announces the changed profile before it responds, and that would close this page. */
  function onadding(request: Promise<unknown>) {
    onhold(true);
    request.catch(() => onhold(false));
  }

  function onadded() {
    isAdded = true;
    const { permissions, ...me } = chat.me!;
    chat.rookery.auth.profileChanged({ ...me, permissions: { ...permissions, needs_second_factor: false } });
  }
</script>

<Entrance title={words.setUpTitle} lead={isAdded ? "" : words.setUpLead} waiting={!own.isLoaded}>
  {#if own.isLoaded}<AddOwnFactor
      kinds={own.canUsePasskeys ? ["passkey", "totp"] : ["totp"]}
      {onadding}
      {onadded}
      ondone={() => onhold(false)}
    />{/if}
  {#if !isAdded}<button class="link" type="button" onclick={() => chat.signOut().catch(chat.tellError)}>{t.signOut}</button>{/if}
</Entrance>

<style>
  .link {
    font-size: var(--text-m);
  }
</style>
