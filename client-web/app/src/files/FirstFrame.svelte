<script lang="ts">
  import type { Attachment } from "svelte/attachments";

  /** A picture that would move, standing still. It fills the element around it. */
  let { src, alt, onload, onerror }: { src: string; alt: string; onload?: () => void; onerror: () => void } = $props();

  /** A canvas gets the first frame of an animation. */
  const drawn: Attachment<HTMLCanvasElement> = (canvas) => {
    const picture = new Image();
    picture.onload = () => {
      [canvas.width, canvas.height] = [picture.naturalWidth, picture.naturalHeight];
      canvas.getContext("2d")!.drawImage(picture, 0, 0);
      onload?.();
    };
    picture.onerror = () => onerror();
    picture.src = src;
    return () => (picture.onload = picture.onerror = null);
  };
</script>

<span role={alt ? "img" : undefined} aria-label={alt || undefined}><canvas {@attach drawn}></canvas></span>

<style>
  span,
  canvas {
    display: block;
    width: 100%;
    height: 100%;
    object-fit: cover;
  }
</style>
