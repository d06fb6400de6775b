<script lang="ts">
  import { sizeName } from "../lib/files/files.js";
  import { language, t } from "../lib/settings/language.svelte.js";
  import { previews } from "../lib/files/previews.svelte.js";
  import Icon from "../parts/Icon.svelte";

  /** The files of the message that is being written. */
  let { files, onremove }: { files: readonly { id: string; name: string; size: number }[]; onremove: (id: string) => void } = $props();
  let list: HTMLElement;

  function remove(at: number) {
    onremove(files[at]!.id);
    // The keyboard stays in the list, as long as there is one.
    queueMicrotask(() => list?.querySelectorAll<HTMLElement>("button")[Math.min(at, files.length - 1)]?.focus());
  }
</script>

<ul aria-label={t.files(files.length)} bind:this={list}>
  {#each files as { id, name, size }, at (id)}
    {@const preview = previews.get(id)}
    <li class:picture={preview} title={name}>
      {#if preview}<img src={preview.url} alt={name} />
      {:else}<span class="sign"><Icon name="file" size={20} /></span><span class="about">
          <span class="cut" dir="auto">{name}</span><span class="soft tiny">{sizeName(size, language.locale)}</span>
        </span>{/if}
      <button type="button" aria-label={t.removeNamed(name)} title={t.remove} onclick={() => remove(at)}>
        <Icon name="close" size={14} />
      </button>
    </li>
  {/each}
</ul>

<style>
  ul {
    display: flex;
    flex-wrap: wrap;
    gap: var(--s3);
    max-height: 200px;
    padding: var(--s3) var(--s3) var(--s1);
    overflow-y: auto;
  }
  li {
    position: relative;
    display: flex;
    align-items: center;
    gap: var(--s2);
    width: 200px;
    height: 64px;
    padding: 0 var(--s3) 0 var(--s2);
    border: 1px solid var(--line);
    border-radius: var(--radius);
    background: var(--side);
  }
  li.picture {
    width: 64px;
    padding: 0;
  }
  img {
    width: 100%;
    height: 100%;
    border-radius: calc(var(--radius) - 1px);
    object-fit: cover;
  }
  .sign {
    display: grid;
    place-items: center;
    flex: none;
    color: var(--accent);
  }
  .about {
    display: grid;
    min-width: 0;
    font-size: var(--text-m);
    line-height: 1.35;
  }
  button {
    position: absolute;
    top: -8px;
    right: -8px;
    display: grid;
    place-items: center;
    width: 24px;
    height: 24px;
    padding: 0;
    border: 2px solid var(--raised);
    border-radius: 50%;
    background: var(--ink);
    color: var(--page);
  }
  /* A finger needs more than one sees. */
  button::after {
    content: "";
    position: absolute;
    inset: -8px;
  }
  button:focus-visible {
    border-radius: 50%;
  }
</style>
