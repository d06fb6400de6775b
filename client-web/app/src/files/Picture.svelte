<script lang="ts">
  import type { FileInfo, FileLink, FilePlace } from "@rookery/sdk";
  import { onDestroy } from "svelte";
  import { prefersReducedMotion } from "svelte/motion";
  import { chat } from "../lib/chat.svelte.js";
  import { mayMove, MOVING_BYTES } from "../lib/files.js";
  import { t } from "../lib/language.svelte.js";
  import { previews } from "../lib/previews.svelte.js";
  import { blurred } from "../lib/thumbhash.js";
  import { keepThumbnail, keptThumbnail } from "../lib/thumbnails.js";
  import Icon from "../parts/Icon.svelte";
  import FirstFrame from "./FirstFrame.svelte";

  /**
   * A small picture of a file. Its space is there before it: first a blurred one from the message itself, then one that was kept, then
   * that of the server. `place`: missing while the file is not sent. `stop`: whether the Tab key stops here.
   */
  let { file, place, stop = 0, onopen }: {
    file: FileInfo; place?: Omit<FilePlace, "file"> | undefined; stop?: 0 | -1; onopen?: ((file: FileInfo) => void) | undefined;
  } = $props();

  /** Wait before a picture that could not be loaded is asked for again, and how often. */
  const AGAIN_MS = 3_000;
  const ATTEMPTS = 3;
  const isSharp = devicePixelRatio > 1.25;

  const own = $derived(previews.get(file.id)?.url ?? "");
  const isOnline = $derived(chat.link.state === "ready");
  let link = $state.raw<FileLink | null>(null);
  let kept = $state("");
  let attempt = $state(0);
  /** From then on the blurred picture would show through a transparent one. */
  let isLoaded = $state(false);
  /** Whether the user has started or stopped it. */
  let wish = $state<boolean | null>(null);

  const isPlaying = $derived(!!link?.animated && (wish ?? (!prefersReducedMotion.current && file.size < MOVING_BYTES)));
  const smaller = $derived(link && ((isSharp ? link.preview_url : undefined) ?? link.thumbnail_url ?? link.url));
  const src = $derived(isPlaying ? link!.url : own || smaller || kept);
  /** A small picture has no smaller one that stands still. */
  const isFrozen = $derived(!isPlaying && !own && (link ? !!link.animated && src === link.url : mayMove(file) && prefersReducedMotion.current));

  $effect(() => {
    const at = place && { ...place, file: file.id };
    void attempt;
    if (!at || (own && !mayMove(file))) return;
    let isCurrent = true;
    if (isOnline) {
      chat.rookery.files.link(at).then((found) => {
        if (!found || !isCurrent) return;
        link = found;
        if (!own) void keepThumbnail(at, found.thumbnail_url ?? found.url).catch(() => {});
      }, () => {});
    } else if (!own && !link && !kept) {
      keptThumbnail(at).then((url) => {
        if (isCurrent) kept = url ?? "";
        else if (url) URL.revokeObjectURL(url);
      }, () => {});
    }
    return () => (isCurrent = false);
  });
  onDestroy(() => { if (kept) URL.revokeObjectURL(kept); });

  /** The address may have ended since it was shown. */
  async function toggle() {
    const play = !isPlaying;
    link = (await chat.rookery.files.link({ ...place!, file: file.id }).catch(() => null)) ?? link;
    wish = play;
  }

  const onload = () => (isLoaded = true);

  /** Such as an address that has ended. */
  function onerror() {
    [link, isLoaded] = [null, false];
    if (attempt < ATTEMPTS) setTimeout(() => (attempt += 1), AGAIN_MS);
  }
</script>

{#snippet picture(alt: string)}
  <span class="picture" {@attach blurred(isLoaded ? undefined : file.preview)}>
    {#if src && isFrozen}<FirstFrame {src} {alt} {onload} {onerror} />
    {:else if src}<img {src} {alt} decoding="async" draggable="false" {onload} {onerror} />{/if}
  </span>
{/snippet}

<div class:playing={isPlaying}>
  {#if onopen}<button class="open" type="button" tabindex={stop} aria-label={t.openPicture(file.name)} onclick={() => onopen(file)}>{@render picture("")}</button>
  {:else}{@render picture(file.name)}{/if}
  {#if link?.animated}
    {@const label = isPlaying ? t.stopPlaying(file.name) : t.play(file.name)}
    <button class="play" type="button" tabindex={stop} aria-label={label} title={label} onclick={toggle}><Icon name={isPlaying ? "pause" : "play"} size={16} /></button>
  {/if}
</div>

<style>
  div, .open, .picture, img { display: block; width: 100%; height: 100%; border-radius: inherit; }
  .picture { background: var(--press) center / 100% 100% no-repeat; }
  img { object-fit: cover; }
  .open { padding: 0; border: 0; background: none; cursor: zoom-in; }
  .open:focus-visible { outline-offset: -3px; }
  .play { position: absolute; inset: auto auto 4px 4px; display: grid; place-items: center; width: 28px; height: 28px; padding: 0; border: 0; border-radius: 50%; background: rgb(0 0 0 / 65%); color: #fff; }
  @media (hover: hover) { .playing:not(:hover, :focus-within) .play { opacity: 0; } }
</style>
