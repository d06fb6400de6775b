/** What a body says of the files of a message. Anybody may have written it: so each field is checked. */
import { isCount } from "../protocol/decode.js";
import type { Body, Id, Millis, Seq } from "../protocol/wire.js";

/** A file of a message. */
export interface FileInfo {
  id: string;
  name: string;
  /** The media type, such as `image/png`. */
  type: string;
  /** In bytes. */
  size: number;
  /** Of a picture or video, in pixels. */
  width?: number;
  height?: number;
  /** A ThumbHash in base64: what a picture looks like from afar, until it is loaded. */
  preview?: string;
  duration_ms?: number;
  /** Missing if the server has the file in the clear. `files.read` reads both kinds. */
  encrypted?: FileEncryption;
}

/** What decrypts a file. Keys and hashes are in base64. */
export interface FileEncryption {
  key: string;
  hash: string;
  /** Whether the picture moves. Its thumbnail shows the first frame. */
  animated?: boolean;
  /** A smaller picture inside the same file. `size` is in plain bytes. */
  thumbnail?: { type: string; size: number; hash: string };
}

/** How to read a file. */
export interface ReadOptions {
  /** Reads the thumbnail of a picture instead, if the picture has one. */
  thumbnail?: boolean;
  signal?: AbortSignal;
  /** Called with the share that has arrived, from 0 to 1. */
  onProgress?(share: number): void;
}

/** A file that is being uploaded for a pending message. */
export interface Upload {
  /** The client's id for the file. The message's body uses it until the server has assigned an id. */
  readonly id: string;
  readonly name: string;
  readonly type: string;
  /** In bytes. */
  readonly size: number;
  /** Bytes that the server has received. */
  readonly sent: number;
  /** The server's id for the upload, once it has begun. */
  readonly serverId?: string;
  /** In an encrypted room, instead of `serverId`: older versions would resume that upload with the plain bytes. */
  readonly encrypted?: { serverId: string; encryption: FileEncryption };
  /** The stored file, once the upload is complete. */
  readonly file?: FileInfo;
  /** Set when the upload begins, for a photo from which the location can't be removed. */
  readonly mayHaveLocation?: boolean;
  /** The error code, if the file was refused. */
  readonly code?: string;
}

/** Where the bytes of a file are, for some minutes. */
export interface FileLink {
  /** The file as it was sent. */
  url: string;
  /** The picture, in about 320 pixels. */
  thumbnail_url?: string;
  /** The picture, in about 1280 pixels. */
  preview_url?: string;
  /** Whether the picture at `url` moves. Smaller ones show its first frame. */
  animated?: boolean;
  expires_at: Millis;
}

/** The response to a request for links. It omits the files that the user can't read now. */
export interface FileLinkList {
  links: (FileLink & { seq: Seq; file: string })[];
}

/** What may be uploaded to a room. */
export interface UploadLimits {
  /** Largest file. */
  file_bytes: number;
  /** What is left of the space for files. Missing without a limit. */
  left_bytes?: number;
  /** Files in one message. */
  files: number;
  /** The media types that are allowed; null for all. */
  types: string[] | null;
}

/** A file of a message that others can read. */
export interface FilePlace {
  room: Id;
  seq: Seq;
  file: string;
}

/** Files of one message that are read. Servers accept fewer. */
const MOST_FILES = 50;
const NAME_CHARS = 255;
export const THUMBNAIL_BYTES = 1024 * 1024;
/** A name with these would look like another one: they hide what follows, or turn its direction. */
const DECEPTIVE = /[\p{Cc}\p{Zl}\p{Zp}\u061c\u200b\u200e\u200f\u202a-\u202e\u2060-\u2069\ufeff]/gu;

/** The files of a message or an edit: `filesOf(entry)`. Without those that can't be files. */
export function filesOf({ body }: { body?: Body }): FileInfo[] {
  const files = body?.["files"];
  return Array.isArray(files) ? files.slice(0, MOST_FILES).flatMap((file) => checked(file) ?? []) : [];
}

function checked(value: unknown): FileInfo | null {
  const { id, name, type, size, width, height, preview, duration_ms, encrypted } = (value ?? {}) as Partial<
    Record<keyof FileInfo, unknown>
  >;
  if (typeof id !== "string" || !/^[\w-]{1,64}$/.test(id) || !isCount(size)) return null;
  const clean = typeof name === "string" ? name.replace(DECEPTIVE, "").replace(/[/\\]/g, "_").trim().slice(0, NAME_CHARS) : "";
  return {
    id,
    size,
    name: clean || "file",
    type: typeof type === "string" && /^[\w.+-]{1,64}\/[\w.+-]{1,64}$/.test(type) ? type.toLowerCase() : "application/octet-stream",
    ...(isCount(width, 65_535) && isCount(height, 65_535) && width && height && { width, height }),
    ...(typeof preview === "string" && /^[\w+/=-]{6,64}$/.test(preview) && { preview }),
    ...(isCount(duration_ms) && { duration_ms }),
    ...(!!encrypted && { encrypted: checkedEncryption(encrypted) }),
  };
}

/** A file with unusable keys stays in its message, and is `damaged` when it is read. */
function checkedEncryption({ key, hash, animated, thumbnail }: Partial<FileEncryption>): FileEncryption {
  const short = (text: unknown): string => (typeof text === "string" ? text.slice(0, 64) : "");
  return {
    key: short(key),
    hash: short(hash),
    ...(animated === true && { animated }),
    ...(thumbnail &&
      isCount(thumbnail.size, THUMBNAIL_BYTES) && {
        thumbnail: { type: short(thumbnail.type), size: thumbnail.size, hash: short(thumbnail.hash) },
      }),
  };
}
