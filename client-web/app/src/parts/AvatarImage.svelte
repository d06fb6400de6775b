<script lang="ts">
  import { chat } from "../lib/chat.svelte.js";
  import { isEmbedded } from "../lib/page/host.js";

  /** The picture of a person or room. It lies over what stands there without one, and has its form. `width`: in pixels of the page. */
  let { avatar, picture, width }: { avatar: string | undefined; picture?: string | undefined; width: number } = $props();
  /** The web client's policy allows only pictures from its own origin. That of another product's page is not known. */
  const allowed = $derived(isEmbedded || picture?.startsWith(`${location.origin}/`) ? picture : undefined);
  const src = $derived(avatar ? chat.rookery.avatarUrl(avatar, width * devicePixelRatio) : allowed);
  let broken = $state("");
</script>

{#if src && src !== broken}<img
    {src}
    alt=""
    referrerpolicy="no-referrer"
    decoding="async"
    draggable="false"
    onerror={() => (broken = src)}
  />{/if}

<style>
  img {
    position: absolute;
    inset: 0;
    width: 100%;
    height: 100%;
    border-radius: inherit;
    object-fit: cover;
  }
</style>
