/** The smaller copies of a picture, which the server makes in other rooms. Needs a canvas. */
import { THUMBNAIL_BYTES } from "../files/fileinfo.js";
import { toBase64 } from "./fileformat.js";
import { thumbHash } from "./thumbhash.js";

export interface Drawn {
  width: number;
  height: number;
  /** The ThumbHash in base64. */
  preview: string;
  thumbnail: Blob | undefined;
}

/** The longer side of a thumbnail. The smaller one is for a noisy PNG, which would have too many bytes. */
const THUMBNAIL_SIDES_PX = [800, 400];
/** A still picture up to this size is shown as it is. */
const SMALL_PX = 1_000;
const THUMBHASH_PX = 100;
const QUALITY = 0.8;

/** Undefined without a canvas. Rejects if the picture can't be decoded. */
export async function drawCopies(picture: ImageBitmapSource, isAnimated: boolean): Promise<Drawn | undefined> {
  if (typeof OffscreenCanvas === "undefined") return undefined;
  const bitmap = await createImageBitmap(picture);
  try {
    const { width, height } = bitmap;
    const tiny = scaled(bitmap, THUMBHASH_PX);
    const pixels = tiny.getImageData(0, 0, tiny.canvas.width, tiny.canvas.height);
    const isOpaque = pixels.data.every((value, at) => at % 4 < 3 || value === 255);
    const thumbnail = isAnimated || Math.max(width, height) > SMALL_PX ? await thumbnailOf(bitmap, isOpaque) : undefined;
    return { width, height, preview: toBase64(thumbHash(pixels)), thumbnail };
  } finally {
    bitmap.close();
  }
}

async function thumbnailOf(bitmap: ImageBitmap, isOpaque: boolean): Promise<Blob | undefined> {
  for (const side of THUMBNAIL_SIDES_PX) {
    const { canvas } = scaled(bitmap, side);
    let thumbnail = await canvas.convertToBlob({ type: "image/webp", quality: QUALITY });
    // Safari can't write WebP, and returns a PNG instead.
    if (thumbnail.type !== "image/webp" && isOpaque) thumbnail = await canvas.convertToBlob({ type: "image/jpeg", quality: QUALITY });
    if (thumbnail.size <= THUMBNAIL_BYTES) return thumbnail;
  }
  return undefined;
}

function scaled(bitmap: ImageBitmap, side: number): OffscreenCanvasRenderingContext2D {
  const factor = Math.min(1, side / Math.max(bitmap.width, bitmap.height));
  const [width, height] = [bitmap.width, bitmap.height].map((length) => Math.max(1, Math.round(length * factor))) as [number, number];
  const context = new OffscreenCanvas(width, height).getContext("2d")!;
  context.imageSmoothingQuality = "high";
  context.drawImage(bitmap, 0, 0, width, height);
  return context;
}
