/** The tab's icon with a dot, for tabs that are too narrow to show the number in their title. */

const SIZE = 64;
const RADIUS = 15;
const DOT_COLOUR = "#e5382d";

/** Returns a data URL, or `href` itself if that picture can't be loaded. */
export async function withDot(href: string): Promise<string> {
  const picture = Object.assign(new Image(), { src: href });
  const canvas = Object.assign(document.createElement("canvas"), { width: SIZE, height: SIZE });
  try {
    await picture.decode();
    const pen = canvas.getContext("2d")!;
    pen.drawImage(picture, 0, 0, SIZE, SIZE);
    pen.arc(SIZE - RADIUS, SIZE - RADIUS, RADIUS, 0, 2 * Math.PI);
    pen.fillStyle = DOT_COLOUR;
    pen.fill();
    return canvas.toDataURL();
  } catch {
    return href;
  }
}
