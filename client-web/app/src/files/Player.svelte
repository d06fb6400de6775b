<script lang="ts">
  import type { FileInfo, FilePlace } from "@rookery/sdk";
  import { durationName, sizeName } from "../lib/files/files.js";
  import { language, t } from "../lib/settings/language.svelte.js";
  import { playing } from "../lib/files/playing.js";
  import { blurred } from "../lib/files/thumbhash.js";
  import Icon from "../parts/Icon.svelte";

  /** A video. Nothing of it is loaded before somebody wants to see it. */
  let { file, place, stop = 0 }: { file: FileInfo; place?: Omit<FilePlace, "file"> | undefined; stop?: 0 | -1 } = $props();
  let isOn = $state(false);
</script>

{#if place && isOn}
  <!-- svelte-ignore a11y_media_has_caption -->
  <video controls playsinline aria-label={file.name} {@attach playing(place, file, () => (isOn = false))}></video>
{:else}
  <button type="button" tabindex={stop} disabled={!place} aria-label={t.play(file.name)} onclick={() => (isOn = true)} {@attach blurred(file.preview)}>
    <span class="sign"><Icon name="play" size={24} /></span>
    <span class="name"><span class="cut" dir="auto">{file.name}</span> <span>{file.duration_ms ? durationName(file.duration_ms) : sizeName(file.size, language.locale)}</span></span>
  </button>
{/if}

<style>
  /* Dark in both themes, as the frame of a video is. */
  video, button { display: block; width: 100%; height: 100%; border: 0; background: #16191c center / 100% 100% no-repeat; color: #fff; }
  button { display: grid; place-items: center; padding: 0; }
  .sign { display: grid; place-items: center; width: 52px; height: 52px; border-radius: 50%; background: rgb(0 0 0 / 60%); }
  button:enabled:hover .sign { background: rgb(0 0 0 / 80%); }
  .name { position: absolute; inset: auto 0 0; display: flex; justify-content: space-between; gap: var(--s2); padding: var(--s4) var(--s3) var(--s2); background: linear-gradient(transparent, rgb(0 0 0 / 70%)); font-size: var(--text-s); }
</style>
