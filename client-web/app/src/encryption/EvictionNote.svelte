<script lang="ts">
  import { account } from "../lib/storage/account.js";
  import { encryptionTexts as words } from "../texts/encryption.js";
  import { safePlace } from "./eviction.js";
  import { keys } from "./keys.svelte.js";

  /** Warns that Safari deletes the keys. `isPermanent`: it can't be dismissed. */
  let { isPermanent = false }: { isPermanent?: boolean } = $props();
  const DISMISSED = "eviction-noted";
  const place = safePlace(navigator);
  let isDismissed = $state(account.get(DISMISSED) === true);
</script>

{#if place && keys.isReady && (isPermanent || !isDismissed)}
  <div class="note line" class:inset={!isPermanent}>
    <p class="grow">{words.eviction} {words.safePlaces[place]}</p>
    {#if !isPermanent}<button class="button small" type="button" onclick={() => account.set(DISMISSED, (isDismissed = true))}>
        {words.evictionNoted}
      </button>{/if}
  </div>
{/if}

<style>
  .note {
    flex-wrap: wrap;
  }
  .inset {
    margin: var(--s2) var(--s4) 0;
  }
  .grow {
    min-width: min(100%, 18rem);
  }
</style>
