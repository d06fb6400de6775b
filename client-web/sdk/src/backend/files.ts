/** The forms in which a backend passes files. */
import type { FileInfo } from "../files/fileinfo.js";

/** A file to upload. A string is the content itself, not a path. */
export type NewFile = (Blob & { name: string }) | { name: string; content: Blob | Uint8Array | ArrayBuffer | string };
/** What `upload` has returned, or its id. */
export type StoredFile = FileInfo | string;

export const isStored = (file: NewFile | StoredFile): file is StoredFile =>
  typeof file === "string" || ("id" in file && !("content" in file));

/** Throws for other contents, which a `Blob` would turn into a text such as "[object Object]". */
export function blobOf(file: NewFile): Blob {
  const content = "content" in file ? file.content : file;
  const isContent = typeof content === "string" || content instanceof Blob || typeof content?.byteLength === "number";
  if (!isContent || !file.name) throw new TypeError("expected a File, or { name, content } with a Blob, bytes or a string");
  return new Blob([content as BlobPart]);
}
