/** The location in photos whose formats neither the server nor the SDK cleans. The first bytes decide what a file is. */
import { eraseMetadata } from "./heif.js";

const HEIF = /^.{4}ftyp(?:hei[cmsx]|hev[cmsx]|mif[12]|msf1|avi[fs])/s;
/** TIFF, the raw formats of cameras, and JPEG XL. */
const OTHER_PHOTOS = /^(?:II[*+U]\0|MM\0[*+]|IIR[OS]|FUJIFILMCCD|.{4}(?:ftypcrx |JXL ))/s;
/** A photo is cleaned in memory. */
const MOST_BYTES = 64 * 1024 * 1024;

/** `mayHaveLocation`: the file is a photo that could not be cleaned completely. */
export interface Cleaned { file: File; mayHaveLocation: boolean }

/** A file that can't be read is returned as it is; its upload reports that. */
export const withoutLocation = (file: File): Promise<Cleaned> => clean(file).catch(() => ({ file, mayHaveLocation: file.type.startsWith("image/") }));

async function clean(file: File): Promise<Cleaned> {
  const head = String.fromCharCode(...new Uint8Array(await file.slice(0, 12).arrayBuffer()));
  if (!HEIF.test(head)) return { file, mayHaveLocation: OTHER_PHOTOS.test(head) };
  if (file.size > MOST_BYTES) return { file, mayHaveLocation: true };
  const bytes = new Uint8Array(await file.arrayBuffer());
  const mayHaveLocation = !eraseMetadata(bytes);
  return { file: new File([bytes], file.name, { type: file.type }), mayHaveLocation };
}
