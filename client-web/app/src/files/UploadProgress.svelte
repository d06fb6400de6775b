<script lang="ts">
  import type { Upload } from "@rookery/sdk";
  import { t } from "../lib/settings/language.svelte.js";
  import Icon from "../parts/Icon.svelte";

  /**
   * Lies over a file that is not on the server yet: how far it is, and a button that takes it out of the message. `isPicture`: on a picture.
   * `refusal`: why the server has not taken it.
   */
  let {
    upload,
    refusal,
    isWaiting,
    isPicture,
    onremove,
  }: { upload: Upload; refusal: string | undefined; isWaiting: boolean; isPicture: boolean; onremove: () => void } = $props();
  const isComplete = $derived(upload.sent >= upload.size);
</script>

<div class="over" class:picture={isPicture} class:refused={refusal} title={refusal}>
  {#if refusal}<span class="unseen">{refusal}</span>
  {:else if isWaiting}
    <!-- Once everything has arrived, the server looks at the file. -->
    <progress aria-label={t.uploading(upload.name)} max={upload.size} value={isComplete ? undefined : upload.sent}></progress>
  {/if}
  <button type="button" aria-label={t.removeNamed(upload.name)} title={t.cancel} onclick={onremove}><Icon name="close" size={16} /></button>
</div>

<style>
  .over {
    --track: var(--press);
    position: absolute;
    inset: 0;
    display: flex;
    align-items: flex-end;
    overflow: hidden;
    border-radius: var(--radius-l);
  }
  .picture {
    --track: rgb(255 255 255 / 60%);
    padding: var(--s2);
    border-radius: 0;
    background: rgb(0 0 0 / 25%);
  }
  progress {
    flex: 1;
    min-width: 0;
    height: 4px;
    border: 0;
    overflow: hidden;
    background: var(--track);
    appearance: none;
  }
  .picture progress {
    height: 6px;
    border-radius: 3px;
  }
  progress::-webkit-progress-bar {
    background: var(--track);
  }
  progress::-webkit-progress-value {
    background: var(--accent);
    transition: inline-size 300ms linear;
  }
  progress::-moz-progress-bar {
    background: var(--accent);
  }
  progress:indeterminate {
    animation: wait 1.2s ease-in-out infinite alternate;
  }
  @keyframes wait {
    to {
      opacity: 0.4;
    }
  }
  button {
    position: absolute;
    top: 14px;
    right: 14px;
    display: grid;
    place-items: center;
    width: 28px;
    height: 28px;
    padding: 0;
    border: 0;
    border-radius: 50%;
    background: var(--press);
    color: var(--ink);
  }
  .picture button {
    top: var(--s2);
    right: var(--s2);
    background: rgb(0 0 0 / 65%);
    color: #fff;
  }
  button::after {
    content: "";
    position: absolute;
    inset: -8px;
  }
  .refused {
    box-shadow: inset 0 0 0 2px var(--danger);
  }
</style>
