/** The still picture of a video. Readers of an encrypted video would have to download all of it to draw one. */
import { drawCopies, type Drawn } from "./thumbnail.js";

/** The very first frame is often black. */
const AT_SECONDS = 0.1;
/** A tab in the background may not load videos at all. */
const PATIENCE_MS = 5_000;

/** Undefined outside a page, and for a video that the browser can't play. */
export async function drawStill(file: Blob): Promise<Drawn | undefined> {
  if (typeof document === "undefined") return undefined;
  const url = URL.createObjectURL(file);
  const video = Object.assign(document.createElement("video"), { muted: true, playsInline: true, preload: "auto", src: url });
  let timer: ReturnType<typeof setTimeout> | undefined;
  try {
    await new Promise((resolve, reject) => {
      timer = setTimeout(reject, PATIENCE_MS);
      video.onloadedmetadata = () => (video.currentTime = AT_SECONDS);
      [video.onseeked, video.onerror] = [resolve, reject];
    });
    return await drawCopies(video, true);
  } catch {
    return undefined;
  } finally {
    clearTimeout(timer);
    video.removeAttribute("src");
    video.load();
    URL.revokeObjectURL(url);
  }
}
