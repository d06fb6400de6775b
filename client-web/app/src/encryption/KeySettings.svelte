<script lang="ts">
  import { onMount } from "svelte";
  import { Attempt } from "../lib/errors/attempt.svelte.js";
  import Failure from "../parts/Failure.svelte";
  import { encryptionTexts as words } from "../texts/encryption.js";
  import EvictionNote from "./EvictionNote.svelte";
  import { keys } from "./keys.svelte.js";

  const POLL_MS = 10_000;
  const attempt = new Attempt();
  onMount(() => keys.poll(POLL_MS));
</script>

{#if keys.account && keys.account.state !== "no_keys"}
  <section class="form part" aria-label={words.title}>
    <h3>{words.title}</h3>
    <p class="soft tiny">{keys.isReady ? words.hasKeys : words.locked}</p>
    <EvictionNote isPermanent />
    <div class="line">
      {#each keys.requests as device (device)}<button class="button primary" type="button" onclick={() => (keys.approving = device)}>
          {words.confirmDevice}
        </button>{/each}
      {#if !keys.isReady}<button class="button" type="button" onclick={() => (keys.dialog = "unlock")}>{words.unlock}</button>
      {:else if keys.recoveryCode}<button class="button" type="button" onclick={() => (keys.dialog = "code")}>{words.showCode}</button>
      {:else}<button class="button" type="button" onclick={() => attempt.run(() => keys.reset(words.askReset))}>
          {words.lostCode}
        </button>{/if}
    </div>
    <Failure error={attempt.failure} />
  </section>
{/if}

<style>
  .line {
    flex-wrap: wrap;
  }
</style>
