<script lang="ts">
  import { attachments } from "../lib/files/attachments.svelte.js";
  import { Attempt } from "../lib/errors/attempt.svelte.js";
  import { t } from "../lib/settings/language.svelte.js";
  import { pictureReason } from "../lib/errors/reasons.js";

  /** Buttons that choose, change and remove the picture of a person or room. `onsave` gets null to remove it. */
  let { isSet, onsave }: { isSet: boolean; onsave: (picture: Blob | null) => Promise<void> } = $props();

  let input = $state() as HTMLInputElement;
  let chosen = $state.raw<File | null>(null);
  const attempt = new Attempt();

  function onchange() {
    chosen = input.files?.[0] ?? null;
    input.value = "";
    attempt.failure = null;
  }
</script>

{#if attachments.areAllowed}
  <div class="field">
    <input type="file" accept="image/*" hidden bind:this={input} {onchange} />
    <div class="line">
      <button class="button small" type="button" onclick={() => input.click()}>{isSet ? t.changePicture : t.choosePicture}</button>
      {#if isSet}<button class="button small danger" type="button" onclick={() => attempt.run(() => onsave(null))}>
          {t.removePicture}
        </button>{/if}
    </div>
    {#if attempt.failure}<p class="error tiny" role="alert">{pictureReason(attempt.failure)}</p>{/if}
  </div>
  {#if chosen}{#await import("./CropDialog.svelte") then { default: CropDialog }}<CropDialog
        file={chosen}
        {onsave}
        onclose={() => (chosen = null)}
      />{/await}{/if}
{/if}

<style>
  .field {
    margin-top: var(--s1);
  }
  .line {
    flex-wrap: wrap;
  }
</style>
