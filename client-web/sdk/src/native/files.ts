/** Files in React Native: opens those that a picker returns, and keeps unsent ones in key-value storage. */
import { base64Of } from "../files/blobs.js";
import type { Id, Millis } from "../protocol/wire.js";
import type { FileStore, StoredFile } from "../storage/filestore.js";
import type { Records } from "./records.js";

/** The record that lists the stored files. */
const INDEX = "files";
/** Bytes of a file in one record. Android can't read a row of more than 2 MB. */
const CHUNK_BYTES = 256 * 1024;
/** Longest wait for a picked file, which a cloud drive may have to download first. */
const OPEN_MS = 120_000;

/** A file on the device, as `expo-document-picker` describes it. */
export interface PickedFile {
  uri: string;
  /** Default: `file`. */
  name?: string | null | undefined;
  mimeType?: string | null | undefined;
}

/** Loads a file of the device into memory, for `files.send` and `setAvatar`. Rejects if it can't be read. */
export function fileAt({ uri, name, mimeType }: PickedFile): Promise<File> {
  return new Promise((resolve, reject) => {
    // Unlike `fetch`, which Expo replaces, this is the same in every app, and does not copy the bytes through JavaScript.
    const request = new XMLHttpRequest();
    const fail = (): void => reject(new Error(`the file at ${uri} can't be read`));
    request.open("GET", uri);
    request.responseType = "blob";
    request.timeout = OPEN_MS;
    request.onerror = request.ontimeout = fail;
    request.onload = () => {
      const content = request.response as Blob | null;
      if (content && request.status < 400) resolve(new File([content], name ?? "file", { type: mimeType ?? content.type }));
      else fail();
    };
    request.send();
  });
}

interface Listed extends Omit<StoredFile, "blob"> {
  size: number;
  type: string;
}

const chunkName = (id: string, index: number): string => `file ${id} ${index}`;

/** A range of a stored file, with the members of `Blob` that an upload uses. Only `arrayBuffer` reads from storage. */
class StoredBlob {
  constructor(
    private readonly records: Records,
    private readonly id: string,
    private readonly start: number,
    readonly size: number,
    readonly type: string,
  ) {}

  slice(from = 0, to = this.size): StoredBlob {
    return new StoredBlob(this.records, this.id, this.start + from, Math.max(0, Math.min(to, this.size) - from), "");
  }

  async arrayBuffer(): Promise<ArrayBuffer> {
    const bytes = new Uint8Array(this.size);
    for (let filled = 0; filled < this.size;) {
      const position = this.start + filled;
      const chunk = atob((await this.records.get(chunkName(this.id, Math.floor(position / CHUNK_BYTES)))) ?? "");
      const piece = chunk.slice(position % CHUNK_BYTES).slice(0, this.size - filled);
      if (!piece) throw new Error("the stored file is incomplete");
      for (let at = 0; at < piece.length; at++) bytes[filled++] = piece.charCodeAt(at);
    }
    return bytes.buffer;
  }
}

/** Stores files in chunks of base64. A file is in the index before its first chunk and until its last is deleted, so a crash leaves no unlisted chunk. */
export class RecordFiles implements FileStore {
  constructor(private readonly records: Records) {}

  put(files: readonly StoredFile[]): Promise<void> {
    const isNew = ({ id }: Listed): boolean => files.some((file) => file.id === id);
    return this.#use(async (before) => {
      const index = [
        ...before.filter((file) => !isNew(file)),
        ...files.map(({ blob: { size, type }, ...file }) => ({ ...file, size, type })),
      ];
      await this.records.set(INDEX, JSON.stringify(index));
      try {
        for (const file of files) await this.#writeChunks(file);
      } catch (error) {
        // Storage may be full, and the outbox needs the space.
        await this.#delete(index, isNew);
        throw error;
      }
    });
  }

  get(id: string): Promise<Blob | null> {
    return this.#use(async (index) => {
      const file = index.find((listed) => listed.id === id);
      return file ? (new StoredBlob(this.records, id, 0, file.size, file.type) as unknown as Blob) : null;
    });
  }

  remove(ids: readonly string[]): Promise<void> {
    return this.#use((index) => this.#delete(index, ({ id }) => ids.includes(id)));
  }

  clear(user: Id, before: Millis = Infinity, needed: ReadonlySet<string> = new Set()): Promise<void> {
    return this.#use((index) => this.#delete(index, (file) => file.user === user && file.at < before && !needed.has(file.id)));
  }

  #use<T>(work: (index: Listed[]) => Promise<T>): Promise<T> {
    return this.records.inTurn(INDEX, async () => work((await this.records.read<Listed[]>(INDEX)) ?? []));
  }

  async #writeChunks({ id, blob }: StoredFile): Promise<void> {
    for (let from = 0; from < blob.size; from += CHUNK_BYTES) {
      await this.records.set(chunkName(id, from / CHUNK_BYTES), await base64Of(blob.slice(from, Math.min(blob.size, from + CHUNK_BYTES))));
    }
  }

  async #delete(index: Listed[], isDeleted: (file: Listed) => boolean): Promise<void> {
    if (!index.some(isDeleted)) return;
    for (const { id, size } of index.filter(isDeleted)) {
      for (let chunk = 0; chunk * CHUNK_BYTES < size; chunk++) await this.records.remove(chunkName(id, chunk));
    }
    await this.records.set(INDEX, JSON.stringify(index.filter((file) => !isDeleted(file))));
  }
}
