import type { Page } from "playwright-core";

/** A short WebM video of 300 by 150 pixels, which the browser records. */
export async function recordFilm(page: Page): Promise<{ name: string; mimeType: string; buffer: Buffer }> {
  const film = await page.evaluate(async () => {
    const canvas = document.createElement("canvas");
    const brush = canvas.getContext("2d")!;
    const recorder = new MediaRecorder(canvas.captureStream(20), { mimeType: "video/webm" });
    const recorded = new Promise<Blob>((resolve) => (recorder.ondataavailable = ({ data }) => resolve(data)));
    // On a busy machine, the encoder starts only after many frames.
    let hasStarted = false;
    recorder.onstart = () => (hasStarted = true);
    recorder.start();
    for (let at = 0, frames = 0; frames < 15; at++) {
      if (hasStarted) frames++;
      brush.fillStyle = `hsl(${at * 20} 60% 50%)`;
      brush.fillRect(0, 0, canvas.width, canvas.height);
      await new Promise((resolve) => setTimeout(resolve, 40));
    }
    recorder.stop();
    return btoa(String.fromCharCode(...new Uint8Array(await (await recorded).arrayBuffer())));
  });
  return { name: "film.webm", mimeType: "video/webm", buffer: Buffer.from(film, "base64") };
}
