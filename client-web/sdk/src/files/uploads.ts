/** Uploads the files of messages that wait for them, and keeps these files until then. */
import type { Upload } from "./fileinfo.js";
import { cleanPhoto } from "./location.js";
import type { Pending } from "../sending/pending.js";
import { timeOfDay, type Platform } from "../runtime/platform.js";
import { Refusal } from "../protocol/refusal.js";
import type { FileStore } from "../storage/filestore.js";
import { deleteUpload, Transfer, type UploadLink } from "./transfer.js";
import type { Id } from "../protocol/wire.js";

/** Files that are uploaded at once; the others wait. */
const AT_ONCE = 3;
/** After this time, files of no message are leftovers: a page was closed while it stored or deleted them. */
const LEFTOVER_MS = 3_600_000;
/** The code of a file that is gone: the browser has not kept it, or the user has removed or changed it. */
const GONE = "file_gone";

interface Task {
  local: string;
  room: Id;
  upload: Upload;
}

/** See the top of this file. */
export class Uploads {
  #queue: Task[] = [];
  #running = new Map<string, { local: string; transfer: Transfer }>();
  #store: Promise<FileStore | null>;
  #stopped = false;

  /** `fresh`: files that were just chosen. `tell` hears what becomes of each file. */
  constructor(
    private readonly platform: Platform,
    private readonly user: Id,
    private readonly fresh: Map<string, Blob>,
    private readonly link: UploadLink,
    private readonly tell: (local: string, id: string, change: Partial<Upload>) => void,
  ) {
    this.#store = Promise.resolve(platform.files?.() ?? null).catch(() => null);
    void this.#tidy().catch(() => {});
  }

  /** Starts to upload the message's missing files. Resolves with whether these files are in local storage. */
  begin({ local, room, uploads = [] }: Pending): Promise<boolean> {
    const kept = this.#keep(uploads.map(({ id }) => id)).catch(() => false);
    const isKnown = ({ id }: Upload) =>
      this.#running.get(id)?.transfer.isStopped === false || this.#queue.some((task) => task.upload.id === id);
    this.#queue.push(...uploads.filter((upload) => !upload.file && !isKnown(upload)).map((upload) => ({ local, room, upload })));
    this.#next();
    return kept;
  }

  /** These files are not needed here any more. `isSent`: others can read them. */
  drop(uploads: readonly Upload[], isSent: boolean): void {
    const ids = uploads.map(({ id }) => id);
    this.#queue = this.#queue.filter(({ upload }) => !ids.includes(upload.id));
    for (const { id, encrypted, serverId } of uploads) {
      this.#running.get(id)?.transfer.stop();
      this.fresh.delete(id);
      const begun = encrypted?.serverId ?? serverId;
      if (!isSent && begun) deleteUpload(this.link, begun);
    }
    void this.#store.then((store) => store?.remove(ids)).catch(() => {});
  }

  /** A file that is being sent; null if it is not here. */
  async file(id: string): Promise<Blob | null> {
    return this.fresh.get(id) ?? (await this.#store.then((store) => store?.get(id)).catch(() => null)) ?? null;
  }

  /** The network may be back. */
  wake(): void {
    for (const { transfer } of this.#running.values()) transfer.wake();
  }

  stop(): void {
    this.#stopped = true;
    for (const { transfer } of this.#running.values()) transfer.stop();
  }

  #next(): void {
    while (!this.#stopped && this.#running.size < AT_ONCE && this.#queue.length) void this.#run(this.#queue.shift()!);
  }

  async #run({ local, room, upload }: Task): Promise<void> {
    const { id } = upload;
    const transfer = new Transfer(this.platform, this.link, room, upload, (change) => this.tell(local, id, change));
    this.#running.set(id, { local, transfer });
    try {
      const file = await this.file(id);
      if (!file) throw new Refusal(GONE, "the file is gone", 0);
      const { content, mayHaveLocation } = await cleanPhoto(file);
      if (mayHaveLocation && !transfer.isStopped) this.tell(local, id, { mayHaveLocation });
      const stored = await transfer.run(content);
      // From here on, `begin` starts it anew: its room may have become encrypted.
      transfer.stop();
      this.tell(local, id, { file: stored, sent: upload.size });
    } catch (error) {
      if (!transfer.isStopped) this.#refused(local, id, error instanceof Refusal ? error.code : GONE);
    } finally {
      // The same file may be on its way again.
      if (this.#running.get(id)?.transfer === transfer) this.#running.delete(id);
      this.#next();
    }
  }

  /** The message waits for the user. Its other files go on when it is sent again. */
  #refused(local: string, id: string, code: string): void {
    this.#queue = this.#queue.filter((task) => task.local !== local);
    for (const [other, task] of this.#running) if (task.local === local && other !== id) task.transfer.stop();
    this.tell(local, id, { code });
  }

  /** Stores files that were just chosen, so that a reload does not lose them. Without room for them, they stay in memory. */
  async #keep(ids: readonly string[]): Promise<boolean> {
    const store = await this.#store;
    const at = timeOfDay(this.platform.clock);
    const files = ids.flatMap((id) => (this.fresh.has(id) ? [{ id, user: this.user, at, blob: this.fresh.get(id)! }] : []));
    if (!store || !files.length) return !files.length;
    await store.put(files);
    for (const { id } of files) {
      // Dropped while it was being stored.
      if (this.fresh.delete(id)) continue;
      await store.remove([id]);
    }
    return true;
  }

  async #tidy(): Promise<void> {
    const store = await this.#store;
    const sends = await this.platform.store.sends(this.user);
    const needed = new Set(sends.flatMap(({ uploads = [] }) => uploads.map(({ id }) => id)));
    await store?.clear(this.user, timeOfDay(this.platform.clock) - LEFTOVER_MS, needed);
  }
}
