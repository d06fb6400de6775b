<script lang="ts">
  import { t } from "../lib/settings/language.svelte.js";

  const id = $props.id();
  let isOpen = $state(false);
</script>

<section class="form part" aria-labelledby={id}>
  <h3 {id}>{t.bots}</h3>
  <div class="line">
    <p class="grow soft tiny">{t.botsHelp}</p>
    <button class="button" type="button" onclick={() => (isOpen = true)}>{t.manageBots}</button>
  </div>
  {#if isOpen}
    {#await import("../integrations/BotsDialog.svelte") then { default: BotsDialog }}<BotsDialog onclose={() => (isOpen = false)} />
    {:catch}<p class="note danger" role="alert">{t.reasons["unreachable"]}</p>{/await}
  {/if}
</section>
