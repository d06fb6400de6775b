<script lang="ts">
  import type { FileInfo, FilePlace } from "@rookery/sdk";
  import { download } from "../lib/files/download.js";
  import { durationName, sizeName } from "../lib/files/files.js";
  import { language, t } from "../lib/settings/language.svelte.js";
  import { playing } from "../lib/files/playing.js";
  import { blurred } from "../lib/files/thumbhash.js";
  import Icon from "../parts/Icon.svelte";
  import Still from "./Still.svelte";

  /** A video. Until the user plays it, only its still picture is loaded. */
  let { file, place, stop = 0 }: { file: FileInfo; place?: Omit<FilePlace, "file"> | undefined; stop?: 0 | -1 } = $props();
  let isOn = $state(false);
</script>

{#if place && isOn}
  <!-- svelte-ignore a11y_media_has_caption -->
  <video controls playsinline aria-label={file.name} {@attach playing(place, file, () => (isOn = false))}></video>
{:else}
  <button
    class="play"
    type="button"
    tabindex={stop}
    disabled={!place}
    aria-label={t.play(file.name)}
    onclick={() => (isOn = true)}
    {@attach blurred(file.preview)}
  >
    {#if place}<Still {file} {place} />{/if}
    <span class="sign"><Icon name="play" size={24} /></span>
    <span class="name">
      <span class="cut" dir="auto">{file.name}</span>
      <span>{file.duration_ms ? durationName(file.duration_ms) : sizeName(file.size, language.locale)}</span>
    </span>
  </button>
{/if}
{#if place}<button
    class="download"
    type="button"
    tabindex={stop}
    aria-label={t.downloadNamed(file.name)}
    title={t.download}
    onclick={() => download(place, file)}
  >
    <Icon name="download" />
  </button>{/if}

<style>
  /* Dark in both themes, as the frame of a video is. */
  video,
  .play {
    display: block;
    width: 100%;
    height: 100%;
    border: 0;
    background: #16191c center / 100% 100% no-repeat;
    color: #fff;
  }
  .play,
  .download {
    display: grid;
    place-items: center;
    padding: 0;
  }
  /* On top of the still picture. */
  .play:focus-visible::after {
    content: "";
    position: absolute;
    inset: 0;
    border: 3px solid var(--accent);
    border-radius: var(--radius-l);
  }
  .download {
    position: absolute;
    top: var(--s1);
    inset-inline-end: var(--s1);
    width: var(--tap);
    height: var(--tap);
    border: 0;
    border-radius: 50%;
    background: rgb(0 0 0 / 60%);
    color: #fff;
  }
  /* iPhones have controls of their own in that corner. */
  @media (pointer: coarse) {
    video + .download {
      top: calc(50% - var(--tap) / 2);
    }
  }
  .sign {
    position: relative;
    display: grid;
    place-items: center;
    width: 52px;
    height: 52px;
    border-radius: 50%;
    background: rgb(0 0 0 / 60%);
  }
  .play:enabled:hover .sign,
  .download:hover {
    background: rgb(0 0 0 / 80%);
  }
  .name {
    position: absolute;
    inset: auto 0 0;
    display: flex;
    justify-content: space-between;
    gap: var(--s2);
    padding: var(--s4) var(--s3) var(--s2);
    background: linear-gradient(transparent, rgb(0 0 0 / 70%));
    font-size: var(--text-s);
  }
</style>
