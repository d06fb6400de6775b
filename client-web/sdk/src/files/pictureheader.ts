/** The format and size of a JPEG, PNG, GIF or WebP picture, from its first bytes and without decoding it. */
import { bytesOf } from "./blobs.js";

export interface PictureHeader {
  type: string;
  /** In pixels, after a JPEG is turned upright. */
  width: number;
  height: number;
}

/** A larger picture counts as an ordinary file: a small one could otherwise take all memory when it is decoded. */
const MOST_PIXELS = 64_000_000;
/** In a JPEG, the size follows the colour profile and other metadata. */
const HEAD_BYTES = 2 * 1024 * 1024;
const SIGNATURES = {
  "image/jpeg": /^\xff\xd8\xff/,
  "image/png": /^\x89PNG\r\n/,
  "image/gif": /^GIF8[79]a/,
  "image/webp": /^RIFF.{4}WEBP/s,
};
const EXIF_MARKER = 0xe1;
const ORIENTATION_TAG = 0x112;

type Size = [width: number, height: number];

const viewOf = async (file: Blob, bytes: number): Promise<DataView> => new DataView(await bytesOf(file.slice(0, bytes)));
const textAt = ({ buffer }: DataView, at: number, length: number): string =>
  String.fromCharCode(...new Uint8Array(buffer.slice(at, at + length)));

/** The media type, if the file begins like a picture. */
export async function pictureType(file: Blob): Promise<string | undefined> {
  const head = textAt(await viewOf(file, 12), 0, 12);
  return Object.entries(SIGNATURES).find(([, signature]) => signature.test(head))?.[0];
}

/** Null unless the file is a picture that can be shown. */
export async function pictureHeader(file: Blob): Promise<PictureHeader | null> {
  const type = await pictureType(file);
  if (!type) return null;
  const view = await viewOf(file, HEAD_BYTES);
  try {
    const [width, height] = sizeOf(type, view);
    return width && height && width * height <= MOST_PIXELS ? { type, width, height } : null;
  } catch {
    // It ends too early.
    return null;
  }
}

function sizeOf(type: string, view: DataView): Size {
  if (type === "image/png") return textAt(view, 12, 4) === "IHDR" ? [view.getUint32(16), view.getUint32(20)] : [0, 0];
  if (type === "image/gif") return [view.getUint16(6, true), view.getUint16(8, true)];
  return type === "image/webp" ? webpSize(view) : jpegSize(view);
}

function webpSize(view: DataView): Size {
  const bits = (at: number, skipped: number, count: number): number => (view.getUint32(at, true) >>> skipped) & (2 ** count - 1);
  switch (textAt(view, 12, 4)) {
    case "VP8X":
      return [bits(24, 0, 24) + 1, bits(26, 8, 24) + 1];
    case "VP8L":
      return [bits(21, 0, 14) + 1, bits(21, 14, 14) + 1];
    case "VP8 ":
      return [bits(26, 0, 14), bits(26, 16, 14)];
    default:
      return [0, 0];
  }
}

function jpegSize(view: DataView): Size {
  let isSideways = false;
  for (let at = 2; view.getUint8(at) === 0xff;) {
    const marker = view.getUint8(at + 1);
    // The other three markers of this range begin no frame.
    if (marker >> 4 === 0xc && ![0xc4, 0xc8, 0xcc].includes(marker)) {
      const [height, width] = [view.getUint16(at + 5), view.getUint16(at + 7)];
      return isSideways ? [height, width] : [width, height];
    }
    // The orientations 5 to 8 have a quarter turn.
    if (marker === EXIF_MARKER && textAt(view, at + 4, 4) === "Exif") isSideways = orientation(view, at + 10) >= 5;
    at += marker === 0xff ? 1 : 2 + view.getUint16(at + 2);
  }
  return [0, 0];
}

/** `start`: where the TIFF structure of the Exif data begins. */
function orientation(view: DataView, start: number): number {
  const isLittleEndian = textAt(view, start, 2) === "II";
  const directory = start + view.getUint32(start + 4, isLittleEndian);
  for (let entry = 0; entry < view.getUint16(directory, isLittleEndian); entry++) {
    const at = directory + 2 + entry * 12;
    if (view.getUint16(at, isLittleEndian) === ORIENTATION_TAG) return view.getUint16(at + 8, isLittleEndian);
  }
  return 1;
}
