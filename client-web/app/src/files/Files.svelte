<script lang="ts">
  import type { FileInfo, FilePlace } from "@rookery/sdk";
  import type { Snippet } from "svelte";
  import type { Attachment } from "svelte/attachments";
  import { columnsOf, fit, kindOf } from "../lib/files/files.js";
  import { t } from "../lib/settings/language.svelte.js";
  import FileRow from "./FileRow.svelte";
  import Picture from "./Picture.svelte";
  import Player from "./Player.svelte";

  /**
   * The files of a message: pictures together, then the others. `place`: where they are, unless the message is not sent yet. `over` is
   * drawn on each. `stop`: whether the Tab key stops here.
   */
  let {
    files,
    place,
    stop = 0,
    onopen,
    over,
  }: {
    files: readonly FileInfo[];
    place?: Omit<FilePlace, "file"> | undefined;
    stop?: 0 | -1;
    onopen?: ((file: FileInfo) => void) | undefined;
    over?: Snippet<[FileInfo]>;
  } = $props();
  const pictures = $derived(files.filter((file) => kindOf(file) === "picture"));
  const others = $derived(files.filter((file) => kindOf(file) !== "picture"));

  /** Keeps the space of one picture. Through the object model: the page's policy allows no style attributes. */
  const sized =
    (file: FileInfo): Attachment<HTMLElement> =>
    (element) => {
      const { width, height } = fit(file);
      element.style.width = `${width}px`;
      element.style.aspectRatio = `${width} / ${height}`;
    };
</script>

{#snippet picture(file: FileInfo)}
  <Picture {file} {place} {stop} {onopen} />
  {@render over?.(file)}
{/snippet}

{#if pictures.length === 1}
  <div class="one" {@attach sized(pictures[0]!)}>{@render picture(pictures[0]!)}</div>
{:else if pictures.length}
  <ul class="grid" class:two={columnsOf(pictures.length) === 2} aria-label={t.pictures(pictures.length)}>
    {#each pictures as file (file.id)}<li>{@render picture(file)}</li>{/each}
  </ul>
{/if}
{#each others as file (file.id)}
  {#if kindOf(file) === "video"}<div class="one" {@attach sized(file)}><Player {file} {place} {stop} />{@render over?.(file)}</div>
  {:else}<div class="row"><FileRow {file} {place} {stop} />{@render over?.(file)}</div>{/if}
{/each}

<style>
  .one,
  .grid,
  .row {
    position: relative;
    width: fit-content;
    max-width: 100%;
    margin: 2px 0;
  }
  .one,
  li {
    overflow: hidden;
    border-radius: var(--radius-l);
    background: var(--press);
  }
  .grid {
    display: grid;
    grid-template-columns: repeat(3, minmax(0, 1fr));
    gap: 4px;
    width: 320px;
  }
  .grid.two {
    grid-template-columns: repeat(2, minmax(0, 1fr));
  }
  li {
    position: relative;
    aspect-ratio: 1;
    border-radius: var(--radius);
  }
</style>
