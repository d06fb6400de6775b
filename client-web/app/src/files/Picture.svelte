<script lang="ts">
  import type { FileInfo, FileLink, FilePlace } from "@rookery/sdk";
  import { onDestroy, untrack } from "svelte";
  import { prefersReducedMotion } from "svelte/motion";
  import { chat } from "../lib/chat.svelte.js";
  import { DecryptedPicture } from "../lib/files/decrypted.svelte.js";
  import { isDamaged } from "../lib/files/filereasons.js";
  import { mayMove, MOVING_BYTES } from "../lib/files/files.js";
  import { t } from "../lib/settings/language.svelte.js";
  import { previews } from "../lib/files/previews.svelte.js";
  import { blurred } from "../lib/files/thumbhash.js";
  import { keepThumbnail, keptThumbnail } from "../lib/files/thumbnails.js";
  import Icon from "../parts/Icon.svelte";
  import { fileTexts as words } from "../texts/files.js";
  import FirstFrame from "./FirstFrame.svelte";

  /**
   * A small picture of a file. Its space is there before it: first a blurred one from the message itself, then one that was kept, then
   * that of the server, or the decrypted one. `place`: missing while the file is not sent. `stop`: whether the Tab key stops here.
   */
  let {
    file,
    place,
    stop = 0,
    onopen,
  }: {
    file: FileInfo;
    place?: Omit<FilePlace, "file"> | undefined;
    stop?: 0 | -1;
    onopen?: ((file: FileInfo) => void) | undefined;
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

  const isAnimated = $derived(!!place && !!(file.encrypted ?? link)?.animated);
  const isPlaying = $derived(isAnimated && (wish ?? (!prefersReducedMotion.current && file.size < MOVING_BYTES)));
  // A large picture without a thumbnail stays blurred until it is opened.
  const still = new DecryptedPicture(
    () => place && !own && (!!file.encrypted?.thumbnail || file.size < MOVING_BYTES) && { place, file, thumbnail: true },
  );
  const moving = new DecryptedPicture(() => place && isPlaying && { place, file });
  const isRefused = $derived(isDamaged(still.error) || isDamaged(moving.error));
  const smaller = $derived(link && ((isSharp ? link.preview_url : undefined) ?? link.thumbnail_url ?? link.url));
  const src = $derived((isPlaying && (link?.url ?? moving.url)) || own || smaller || kept || still.url);
  /** A small picture has no smaller one that stands still. Only the sender says whether an encrypted one moves. */
  const isFrozen = $derived(
    !isPlaying && !own && (link ? isAnimated && src === link.url : isAnimated || (mayMove(file) && prefersReducedMotion.current)),
  );

  $effect(() => {
    const at = place && { ...place, file: file.id };
    void attempt;
    if (!at || file.encrypted || (own && !mayMove(file))) return;
    let isCurrent = true;
    if (isOnline) {
      chat.rookery.files.link(at).then(
        (found) => {
          if (!found || !isCurrent) return;
          link = found;
          if (!own) void keepThumbnail(at, found.thumbnail_url ?? found.url).catch(() => {});
        },
        () => {},
      );
    } else if (!own && !link && !kept) {
      keptThumbnail(at).then(
        (url) => {
          if (isCurrent) kept = url ?? "";
          else if (url) URL.revokeObjectURL(url);
        },
        () => {},
      );
    }
    return () => (isCurrent = false);
  });
  $effect(() => {
    if (!still.error || untrack(() => attempt) >= ATTEMPTS) return;
    const timer = setTimeout(() => {
      attempt += 1;
      still.retry();
    }, AGAIN_MS);
    return () => clearTimeout(timer);
  });
  onDestroy(() => {
    if (kept) URL.revokeObjectURL(kept);
  });

  /** The address may have ended since it was shown. */
  async function toggle() {
    const play = !isPlaying;
    if (!file.encrypted) link = (await chat.rookery.files.link({ ...place!, file: file.id }).catch(() => null)) ?? link;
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
    {#if isRefused}<span class="refused" title={words.damaged}>
        <Icon name="warn" size={20} /><span class="tiny">{words.damagedShort}</span>
      </span>
    {:else if src && isFrozen}<FirstFrame {src} {alt} {onload} {onerror} />
    {:else if src}<img {src} {alt} decoding="async" draggable="false" {onload} {onerror} />{/if}
  </span>
{/snippet}

<div class:playing={isPlaying}>
  {#if onopen}<button
      class="open"
      type="button"
      tabindex={stop}
      aria-label="{t.openPicture(file.name)}{isRefused ? `: ${words.damagedShort}` : ''}"
      onclick={() => onopen(file)}
    >
      {@render picture("")}
    </button>
  {:else}{@render picture(file.name)}{/if}
  {#if isAnimated && !isRefused}
    {@const label = isPlaying ? t.stopPlaying(file.name) : t.play(file.name)}
    <button class="play" type="button" tabindex={stop} aria-label={label} title={label} onclick={toggle}>
      <Icon name={isPlaying ? "pause" : "play"} size={16} />
    </button>
  {/if}
</div>

<style>
  div,
  .open,
  .picture,
  img {
    display: block;
    width: 100%;
    height: 100%;
    border-radius: inherit;
  }
  .picture {
    background: var(--press) center / 100% 100% no-repeat;
  }
  img {
    object-fit: cover;
  }
  .refused {
    display: grid;
    place-content: safe center;
    justify-items: center;
    gap: var(--s1);
    height: 100%;
    padding: var(--s1);
    overflow: hidden;
    background: var(--side);
    color: var(--danger);
    text-align: center;
  }
  .open {
    padding: 0;
    border: 0;
    background: none;
    cursor: zoom-in;
  }
  .open:focus-visible {
    outline-offset: -3px;
  }
  .play {
    position: absolute;
    inset: auto auto 4px 4px;
    display: grid;
    place-items: center;
    width: 28px;
    height: 28px;
    padding: 0;
    border: 0;
    border-radius: 50%;
    background: rgb(0 0 0 / 65%);
    color: #fff;
  }
  @media (hover: hover) {
    .playing:not(:hover, :focus-within) .play {
      opacity: 0;
    }
  }
</style>
