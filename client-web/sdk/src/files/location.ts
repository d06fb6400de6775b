/** The location in photos that neither the server nor the code for encrypted rooms cleans. The first bytes decide what a file is. */
import { bytesOf } from "./blobs.js";
import { eraseMetadata } from "./heif.js";

const HEIF = /^.{4}ftyp(?:hei[cmsx]|hev[cmsx]|mif[12]|msf1|avi[fs])/s;
/** TIFF, the raw formats of cameras, and JPEG XL. */
const OTHER_PHOTOS = /^(?:II[*+U]\0|MM\0[*+]|IIR[OS]|FUJIFILMCCD|.{4}(?:ftypcrx |JXL ))/s;
/** JPEG, PNG, GIF and WebP, which are cleaned later if they have at most `MOST_PICTURE_BYTES`. */
const PICTURES = /^(?:\xff\xd8\xff|\x89PNG|GIF8|RIFF.{4}WEBP)/s;
const MOST_PICTURE_BYTES = 32 * 1024 * 1024;
/** A photo is cleaned in memory. */
const MOST_BYTES = 64 * 1024 * 1024;

/** `content` has the size of the original. `mayHaveLocation`: the file is a photo that can't be cleaned completely. */
export interface CleanedPhoto {
  content: Blob;
  mayHaveLocation: boolean;
}

/** Never rejects. A file that can't be read is returned as it is; its upload reports that. */
export async function cleanPhoto(content: Blob): Promise<CleanedPhoto> {
  try {
    const head = String.fromCharCode(...new Uint8Array(await bytesOf(content.slice(0, 12))));
    if (!HEIF.test(head))
      return { content, mayHaveLocation: OTHER_PHOTOS.test(head) || (content.size > MOST_PICTURE_BYTES && PICTURES.test(head)) };
    // React Native's blobs lack `arrayBuffer`, and can't be made from bytes.
    if (content.size > MOST_BYTES || !content.arrayBuffer) return { content, mayHaveLocation: true };
    const bytes = new Uint8Array(await content.arrayBuffer());
    const mayHaveLocation = !eraseMetadata(bytes);
    return { content: new Blob([bytes], { type: content.type }), mayHaveLocation };
  } catch {
    return { content, mayHaveLocation: content.type.startsWith("image/") };
  }
}
