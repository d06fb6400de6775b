/** Downloads a file, and decrypts it if it is encrypted. Loaded when the first file is read. */
import { BATCH_CHUNKS, hashOfPart, HEADER, importKey, Part, sha256, type Bytes } from "../encryption/fileformat.js";
import { canStream } from "./blobs.js";
import type { FileEncryption, FileInfo, ReadOptions } from "./fileinfo.js";
import { pictureHeader } from "./pictureheader.js";
import type { Platform } from "../runtime/platform.js";
import { readAnswer, Refusal } from "../protocol/refusal.js";

export interface DownloadOptions extends ReadOptions {
  /** Default: the global one. */
  fetch?: Platform["fetch"];
}

/** Sound and video that browsers play, and never run as a document. */
const PLAYABLE = /^(audio\/(aac|(x-)?flac|mp3|mp4|mpeg|ogg|(x-)?wav|webm|x-m4a)|video\/(mp4|ogg|quicktime|webm))$/;

const damaged = (): Refusal => new Refusal("damaged", "the file is not what its sender has encrypted", 0);
const failDamaged = (): Promise<never> => Promise.reject(damaged());

/**
 * The content of the file at a URL, decrypted with the keys in its descriptor; a file without keys is returned as it is. Nothing is
 * returned before all of it is verified. Rejects with a {@link Refusal}: `damaged` if the file was altered or cut, `unreachable` if the
 * connection fails.
 *
 * The result is safe for `URL.createObjectURL`, whatever the sender claims: its type is `application/octet-stream`, unless it is a JPEG,
 * PNG, GIF or WebP picture, sound or video. Show it as a picture only if its type says so.
 */
export async function decryptFile(url: string, file: FileInfo, options: DownloadOptions = {}): Promise<Blob> {
  const content = await (file.encrypted ? readEncrypted(url, file.size, file.encrypted, options) : readPlain(url, file.size, options));
  const type = (await pictureHeader(content))?.type ?? (PLAYABLE.test(file.type) ? file.type : "application/octet-stream");
  return new Blob([content], { type });
}

async function readPlain(url: string, size: number, options: DownloadOptions): Promise<Blob> {
  if (!canStream()) return readWhole(url, options);
  const body = await Download.open(url, {}, options);
  const batches: Blob[] = [];
  for (let received = 0; ;) {
    const batch = await body.read(1024 * 1024);
    if (!batch.length) return new Blob(batches);
    batches.push(new Blob([batch]));
    options.onProgress?.(Math.min(1, (received += batch.length) / size));
  }
}

/** For React Native, where only a response can turn bytes into a blob. */
async function readWhole(url: string, options: DownloadOptions): Promise<Blob> {
  const content = await (await request(url, {}, options)).blob().catch(() => interrupted(options.signal));
  options.onProgress?.(1);
  return content;
}

async function readEncrypted(url: string, size: number, { key, hash, thumbnail }: FileEncryption, options: DownloadOptions): Promise<Blob> {
  const imported = await importKey(key).catch(failDamaged);
  const first = thumbnail && new Part(imported, "thumbnail", thumbnail.size);
  const isThumbnail = first && options.thumbnail;
  const body = await Download.open(url, isThumbnail ? { range: `bytes=0-${HEADER.length + first.encryptedSize - 1}` } : {}, options);
  try {
    if (String(await body.read(HEADER.length)) !== String(HEADER)) throw damaged();
    // Also when only the content is wanted: no byte of a file may be altered unnoticed.
    const small = first && (await readPart(body, first, thumbnail.hash));
    if (small && isThumbnail) return small;
    const content = await readPart(body, new Part(imported, "content", size), hash, options.onProgress);
    if ((await body.read(1)).length) throw damaged();
    return content;
  } finally {
    body.close();
  }
}

async function readPart(body: Download, part: Part, hash: string, onProgress?: ReadOptions["onProgress"]): Promise<Blob> {
  const hashes: Bytes[] = [];
  // Browsers keep blobs outside the page's memory, and large ones on disk.
  const batches: Blob[] = [];
  const batch: Bytes[] = [];
  for (let index = 0; index < part.chunks; index++) {
    const length = part.offsetOf(index + 1) - part.offsetOf(index);
    const chunk = await body.read(length);
    if (chunk.length < length) throw damaged();
    const [plain, chunkHash] = await Promise.all([part.decrypt(index, chunk).catch(failDamaged), sha256(chunk)]);
    hashes.push(chunkHash);
    if (batch.push(plain) === BATCH_CHUNKS) batches.push(new Blob(batch.splice(0)));
    onProgress?.((index + 1) / part.chunks);
  }
  if ((await hashOfPart(hashes)) !== hash) throw damaged();
  return new Blob([...batches, ...batch]);
}

/** The body of a response, in pieces of any length. */
class Download {
  #unread: Uint8Array = new Uint8Array();

  private constructor(
    private readonly reader: ReadableStreamDefaultReader<Uint8Array> | undefined,
    private readonly signal: AbortSignal | undefined,
  ) {}

  static async open(url: string, headers: Record<string, string>, options: DownloadOptions): Promise<Download> {
    return new Download((await request(url, headers, options)).body?.getReader(), options.signal);
  }

  /** Returns fewer bytes only at the end. */
  async read(length: number): Promise<Bytes> {
    const bytes = new Uint8Array(length);
    for (let filled = 0; filled < length;) {
      if (!this.#unread.length) {
        const next = await this.reader?.read().catch(() => interrupted(this.signal));
        if (!next?.value) return bytes.subarray(0, filled);
        this.#unread = next.value;
      }
      const piece = this.#unread.subarray(0, length - filled);
      bytes.set(piece, filled);
      filled += piece.length;
      this.#unread = this.#unread.subarray(piece.length);
    }
    return bytes;
  }

  close(): void {
    this.reader?.cancel().catch(() => {});
  }
}

async function request(
  url: string,
  headers: Record<string, string>,
  { fetch = globalThis.fetch, signal }: DownloadOptions,
): Promise<Response> {
  const response = await fetch(url, { method: "GET", headers, signal: signal ?? null }).catch(() => interrupted(signal));
  if (response.status === 416) throw damaged();
  if (!response.ok) await readAnswer(response);
  return response;
}

function interrupted(signal: AbortSignal | undefined): never {
  // Some versions of React Native have neither `throwIfAborted` nor `reason`.
  if (signal?.aborted) throw signal.reason ?? new Error("the download was aborted");
  throw new Refusal("unreachable", "the file cannot be downloaded", 0);
}
