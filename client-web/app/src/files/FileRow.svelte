<script lang="ts">
  import type { FileInfo, FilePlace } from "@rookery/sdk";
  import { download } from "../lib/files/download.js";
  import { durationName, kindOf, sizeName } from "../lib/files/files.js";
  import { language, t } from "../lib/settings/language.svelte.js";
  import Icon from "../parts/Icon.svelte";
  import Sound from "./Sound.svelte";

  /** A file that is no picture: its name and size, and what one can do with it. */
  let { file, place, stop = 0 }: { file: FileInfo; place?: Omit<FilePlace, "file"> | undefined; stop?: 0 | -1 } = $props();
  const isSound = $derived(kindOf(file) === "sound");
  let playing = $state(false);
</script>

<div class="file">
  {#if place && isSound && playing}<Sound {file} {place} onfail={() => (playing = false)} />
  {:else}
    {#if place && isSound}<button
        class="sign"
        type="button"
        tabindex={stop}
        aria-label={t.play(file.name)}
        title={t.play(file.name)}
        onclick={() => (playing = true)}
      >
        <Icon name="play" size={20} />
      </button>
    {:else}<span class="sign"><Icon name={isSound ? "sound" : "file"} size={20} /></span>{/if}
    <span class="grow">
      <span class="name cut" dir="auto" title={file.name}>{file.name}</span>
      <span class="soft tiny">{sizeName(file.size, language.locale)}{file.duration_ms ? ` · ${durationName(file.duration_ms)}` : ""}</span>
    </span>
  {/if}
  {#if place}<button
      class="icon-button"
      type="button"
      tabindex={stop}
      aria-label={t.downloadNamed(file.name)}
      title={t.download}
      onclick={() => download(place, file)}
    >
      <Icon name="download" />
    </button>{/if}
</div>

<style>
  .file {
    display: flex;
    align-items: center;
    gap: var(--s2);
    width: 20rem;
    max-width: 100%;
    height: 3.5rem;
    padding: 0 var(--s2);
    border: 1px solid var(--line);
    border-radius: var(--radius-l);
    background: var(--raised);
  }
  .sign {
    display: grid;
    place-items: center;
    flex: none;
    width: 40px;
    height: 40px;
    padding: 0;
    border: 0;
    border-radius: var(--radius);
    background: var(--accent-wash);
    color: var(--accent);
  }
  button.sign:hover {
    background: var(--accent);
    color: var(--accent-ink);
  }
  .grow {
    display: grid;
    line-height: 1.35;
  }
  .name {
    font-size: 0.875rem;
    font-weight: 550;
  }
</style>
