/**
 * The format of an encrypted file: a header, the thumbnail if there is one, and the content. Each of these two parts is a row of chunks
 * in AES-256-GCM, under the file's own key. A chunk's nonce has its part, its index, and whether it is the last one, so chunks can't be
 * moved or left out. The hash of each part is signed with the message, so that somebody who knows the key can't replace the part.
 */

export type Bytes = Uint8Array<ArrayBuffer>;

export const HEADER: Bytes = Uint8Array.from("rookery file 1\r\n", (letter) => letter.charCodeAt(0));
export const KEY_BYTES = 32;
/** Plain bytes of each chunk but the last. */
export const CHUNK_BYTES = 65_536;
export const TAG_BYTES = 16;
/** Chunks that are in memory together: 1 MiB. */
export const BATCH_CHUNKS = 16;

const PART_NUMBERS = { content: 0, thumbnail: 1 };

export const toBase64 = (bytes: Uint8Array): string => btoa(String.fromCharCode(...bytes));
export const fromBase64 = (text: string): Bytes => Uint8Array.from(atob(text), (letter) => letter.charCodeAt(0));
export const sha256 = async (bytes: BufferSource): Promise<Bytes> => new Uint8Array(await crypto.subtle.digest("SHA-256", bytes));

export async function importKey(base64: string): Promise<CryptoKey> {
  const bytes = fromBase64(base64);
  if (bytes.length !== KEY_BYTES) throw new Error("the key has the wrong length");
  return crypto.subtle.importKey("raw", bytes, "AES-GCM", false, ["encrypt", "decrypt"]);
}

/** The hash of a part, from the hashes of its encrypted chunks. */
export const hashOfPart = async (chunkHashes: Bytes[]): Promise<string> =>
  toBase64(await sha256(await new Blob(chunkHashes).arrayBuffer()));

/** The thumbnail or the content of a file. */
export class Part {
  readonly chunks: number;
  readonly encryptedSize: number;

  /** `size`: in plain bytes. */
  constructor(
    private readonly key: CryptoKey,
    private readonly name: keyof typeof PART_NUMBERS,
    size: number,
  ) {
    this.chunks = Math.max(1, Math.ceil(size / CHUNK_BYTES));
    this.encryptedSize = size + this.chunks * TAG_BYTES;
  }

  /** Where a chunk begins in the encrypted part. After the last chunk: where the part ends. */
  offsetOf(index: number): number {
    return Math.min(this.encryptedSize, index * (CHUNK_BYTES + TAG_BYTES));
  }

  async encrypt(index: number, plain: Bytes): Promise<Bytes> {
    return new Uint8Array(await crypto.subtle.encrypt(this.#algorithm(index), this.key, plain));
  }

  /** Rejects unless this is the chunk that was encrypted for this place. */
  async decrypt(index: number, encrypted: Bytes): Promise<Bytes> {
    return new Uint8Array(await crypto.subtle.decrypt(this.#algorithm(index), this.key, encrypted));
  }

  #algorithm(index: number): AesGcmParams {
    const nonce = new DataView(new ArrayBuffer(12));
    nonce.setUint8(0, PART_NUMBERS[this.name]);
    nonce.setBigUint64(3, BigInt(index));
    nonce.setUint8(11, Number(index === this.chunks - 1));
    return { name: "AES-GCM", iv: nonce.buffer };
  }
}
