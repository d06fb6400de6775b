/**
 * The encrypted bytes of a file, which are computed whenever they are read: so a file of any size needs little memory, and no storage.
 *
 * Two different contents under one key would reveal both. Therefore the hash of each chunk is noted first, and `read` returns no chunk
 * with another hash.
 */
import type { FileEncryption } from "../files/fileinfo.js";
import { isEqual } from "../runtime/snapshots.js";
import {
  BATCH_CHUNKS,
  CHUNK_BYTES,
  hashOfPart,
  HEADER,
  importKey,
  KEY_BYTES,
  Part,
  sha256,
  TAG_BYTES,
  toBase64,
  type Bytes,
} from "./fileformat.js";

export interface Plaintext {
  content: Blob;
  thumbnail?: Blob | undefined;
}

export interface Ciphertext {
  readonly size: number;
  /** What the descriptor needs to decrypt it. */
  readonly encryption: FileEncryption;
  /** Rejects if the plaintext has changed. */
  read(from: number, to: number): Promise<Bytes[]>;
}

export const newKey = (): string => toBase64(crypto.getRandomValues(new Uint8Array(KEY_BYTES)));

/** Reads the whole plaintext once. With a key that was used before, use the result only if it has the same hashes as then. */
export async function encrypt({ content, thumbnail }: Plaintext, key: string, signal?: AbortSignal): Promise<Ciphertext> {
  const imported = await importKey(key);
  const first = thumbnail && new EncryptedPart(new Part(imported, "thumbnail", thumbnail.size), thumbnail);
  const second = new EncryptedPart(new Part(imported, "content", content.size), content);
  const contentStart = HEADER.length + (first?.size ?? 0);
  return {
    size: contentStart + second.size,
    encryption: {
      key,
      hash: await second.noteHashes(signal),
      ...(first && { thumbnail: { type: thumbnail.type, size: thumbnail.size, hash: await first.noteHashes(signal) } }),
    },
    read: async (from, to) => [
      HEADER.subarray(from, to),
      ...((await first?.read(from - HEADER.length, to - HEADER.length)) ?? []),
      ...(await second.read(from - contentStart, to - contentStart)),
    ],
  };
}

class EncryptedPart {
  readonly #hashes: Bytes[] = [];

  constructor(
    private readonly part: Part,
    private readonly plain: Blob,
  ) {}

  get size(): number {
    return this.part.encryptedSize;
  }

  /** Returns the hash of the part. */
  async noteHashes(signal: AbortSignal | undefined): Promise<string> {
    for await (const { hash } of this.#chunks(0, this.part.chunks)) {
      signal?.throwIfAborted();
      this.#hashes.push(hash);
    }
    return hashOfPart(this.#hashes);
  }

  /** The range may reach beyond the part on both sides. */
  async read(from: number, to: number): Promise<Bytes[]> {
    const [start, end, stride] = [Math.max(0, from), Math.min(this.size, to), CHUNK_BYTES + TAG_BYTES];
    const pieces: Bytes[] = [];
    if (start >= end) return pieces;
    for await (const { index, bytes, hash } of this.#chunks(Math.floor(start / stride), Math.ceil(end / stride))) {
      if (!isEqual([...hash], [...this.#hashes[index]!])) throw new Error("the file has changed");
      const offset = this.part.offsetOf(index);
      pieces.push(bytes.subarray(Math.max(0, start - offset), end - offset));
    }
    return pieces;
  }

  async *#chunks(from: number, to: number): AsyncGenerator<{ index: number; bytes: Bytes; hash: Bytes }> {
    for (let first = from; first < to; first += BATCH_CHUNKS) {
      const length = Math.min(BATCH_CHUNKS, to - first);
      const batch = new Uint8Array(await this.plain.slice(first * CHUNK_BYTES, (first + length) * CHUNK_BYTES).arrayBuffer());
      yield* await Promise.all(
        Array.from({ length }, async (_, at) => {
          const bytes = await this.part.encrypt(first + at, batch.subarray(at * CHUNK_BYTES, (at + 1) * CHUNK_BYTES));
          return { index: first + at, bytes, hash: await sha256(bytes) };
        }),
      );
    }
  }
}
