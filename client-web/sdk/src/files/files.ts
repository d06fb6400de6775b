/** Pictures and other files of messages: sends and reads them, and knows where they can be loaded. */
import type { Connection } from "../connection/connection.js";
import type { FileInfo, FileLink, FilePlace, ReadOptions } from "./fileinfo.js";
import { FileLinks } from "./links.js";
import type { Draft } from "../sending/pending.js";
import { timeOfDay, type Platform } from "../runtime/platform.js";
import { Refusal } from "../protocol/refusal.js";
import type { Rest } from "../rest/rest.js";
import type { Sender } from "../sending/sender.js";
import type { Body, Id, Kind, Seq } from "../protocol/wire.js";

/** What the files need of the client. */
export interface FilesSources {
  /** Address of the server; empty for the origin of the page. */
  server: string;
  connection: Connection;
  rest: Rest;
  sender(): Sender | null;
  isEncrypted(room: Id): Promise<boolean>;
  enqueue(room: Id, body: Body | string, options: Partial<Draft>, files: readonly Blob[]): string;
}

export interface Files {
  /** Queues a message with one file, or with what `input.files` and `dataTransfer.files` give. Returns its `local` id. */
  send(
    room: Id,
    files: Blob | ArrayLike<Blob> | Iterable<Blob> | null | undefined,
    body?: Body | string,
    options?: { kind?: Kind; target?: Seq; seen?: Seq },
  ): string;
}

/** See the top of this file. */
export class Files {
  #links: FileLinks;
  /** The server's time minus that of the clock for durations. */
  #ahead: number;

  constructor(
    private readonly platform: Platform,
    private readonly sources: FilesSources,
  ) {
    const { clock } = platform;
    this.#ahead = timeOfDay(clock) - clock.now();
    this.#links = new FileLinks(clock, sources, () => clock.now() + this.#ahead);
    sources.connection.on("ready", ({ server_time }) => (this.#ahead = server_time - clock.now()));
  }

  /**
   * Queues a message with files, such as those that a user has chosen, and perhaps a text. It waits until they are uploaded, also
   * after a reload, and messages behind it wait with it. `uploads` in `pending` says what becomes of each file. Returns its `local` id.
   */
  send(
    room: Id,
    chosen: readonly (Blob & { readonly name?: string })[],
    body: Body | string = "",
    options: { kind?: Kind; target?: Seq; seen?: Seq } = {},
  ): string {
    // A copy: the list of an input changes with it.
    const files: typeof chosen = chosen instanceof Blob ? [chosen] : Array.from(chosen ?? []);
    const uploads = files.map(({ name = "file", type, size }) => ({
      id: this.platform.randomId(),
      name,
      type: type || "application/octet-stream",
      size,
      sent: 0,
    }));
    return this.sources.enqueue(room, body, { ...options, uploads }, files);
  }

  /** Takes a file out of a message that is not sent yet. Without any file, the message is discarded. */
  remove(local: string, file: string): void {
    this.sources.sender()?.removeFile(local, file);
  }

  /** A file of a message that is not sent yet, by its id in `uploads`. Null if it is not here any more. */
  async unsent(file: string): Promise<Blob | null> {
    return (
      (await this.sources
        .sender()
        ?.file(file)
        .catch(() => null)) ?? null
    );
  }

  /**
   * Where a file can be loaded now. Its addresses end after some minutes: ask again for each use. Null if the user can't read the
   * file; rejects without a connection. For an encrypted file, use `read`.
   */
  link(place: FilePlace): Promise<FileLink | null> {
    return this.#links.get(place);
  }

  /**
   * The content of a message's file, plain or encrypted. Its type is safe for `URL.createObjectURL`: `application/octet-stream` for all
   * but pictures, sound and video. Rejects with `not_found` if the user can't read the file, and with `damaged` if it was altered or cut.
   */
  async read({ room, seq }: Omit<FilePlace, "file">, file: FileInfo, options: ReadOptions = {}): Promise<Blob> {
    // Otherwise, keys in a descriptor would get a file past the server's virus scanner and its list of types.
    if (file.encrypted && !(await this.sources.isEncrypted(room)))
      throw new Refusal("damaged", "only encrypted rooms have encrypted files", 0);
    const link = await this.link({ room, seq, file: file.id });
    if (!link) throw new Refusal("not_found", "the file does not exist, or the user can't read it", 404);
    const { decryptFile } = await import("./download.js");
    const url = (options.thumbnail && !file.encrypted && link.thumbnail_url) || link.url;
    return decryptFile(url, file, { ...options, fetch: this.platform.fetch });
  }
}
