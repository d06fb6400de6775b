<script lang="ts">
  import type { FileInfo, FilePlace } from "@rookery/sdk";
  import { chat } from "../lib/chat.svelte.js";
  import { DecryptedPicture } from "../lib/files/decrypted.svelte.js";

  /** The still picture of a video. The browser loads the beginning of a plain video for it; an encrypted one has a thumbnail. */
  let { file, place }: { file: FileInfo; place: Omit<FilePlace, "file"> } = $props();
  const thumbnail = new DecryptedPicture(() => !!file.encrypted?.thumbnail && { place, file, thumbnail: true });
  const isOnline = $derived(chat.link.state === "ready");
  let url = $state("");

  $effect(() => {
    if (isOnline && !url && !file.encrypted)
      chat.rookery.files.link({ ...place, file: file.id }).then(
        (link) => (url = link?.url ?? ""),
        () => {},
      );
  });

  /** Browsers allow a page only so many players. */
  const released = (video: HTMLVideoElement) => () => {
    video.removeAttribute("src");
    video.load();
  };
</script>

<!-- Without a time, iPhones show no frame. -->
{#if url}<video
    src="{url}#t=0.1"
    preload="metadata"
    muted
    playsinline
    disablepictureinpicture
    tabindex="-1"
    aria-hidden="true"
    {@attach released}
  ></video>
{:else if thumbnail.url}<img src={thumbnail.url} alt="" />{/if}

<style>
  video,
  img {
    position: absolute;
    inset: 0;
    width: 100%;
    height: 100%;
    object-fit: cover;
    pointer-events: none;
  }
</style>
