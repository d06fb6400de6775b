/** Runs the outbox: stores and sends its messages, sets its timers, and provides its writers. */
import { within } from "../runtime/deadline.js";
import { Emitter } from "../runtime/emitter.js";
import type { Upload } from "../files/fileinfo.js";
import { locate } from "./locate.js";
import { Outbox, type Commit, type OutboxOutput, type OutboxRooms } from "./outbox.js";
import { fromStored, isUploaded, toStored, type Draft, type Pending } from "./pending.js";
import { timeOfDay, type Platform } from "../runtime/platform.js";
import type { Requests } from "../connection/requests.js";
import { OutboxWriter, STORE_MS } from "../storage/outboxwriter.js";
import { FallbackStore, type StoredSend } from "../storage/store.js";
import type { UploadLink } from "../files/transfer.js";
import { Uploads } from "../files/uploads.js";
import type { Ack, Body, Entry, Id, Millis, Refused, SendFrame, Seq, Welcome } from "../protocol/wire.js";
import { WriterPool } from "./writers.js";

/** Wait before changes are written again after storage has failed. */
const WRITE_AGAIN_MS = 5_000;
/** Interval at which a tab looks for unsent messages of closed tabs. */
const ADOPT_EVERY_MS = 30_000;

/** Events of the sender. */
export interface SenderEvents {
  /** The pending messages of a room have changed. */
  changed: { room: Id };
  /** A message is stored. */
  acked: { pending: Pending; seq: Seq };
}

/** The connection to the server. */
export interface SenderLink extends OutboxRooms, UploadLink {
  send(frame: SendFrame): void;
  requests: Requests;
  /** What to send, an error code, or null if the room turns out not to be encrypted. */
  seal(pending: Pending): Promise<Body | string | null>;
  /** The current body of the message that an edit is about, a message's body with its names resolved, or an error code. */
  readTarget(pending: Pending): Promise<Body | string>;
}

/** See the top of this file. */
export class Sender extends Emitter<SenderEvents> {
  readonly outbox: Outbox;
  #pool: WriterPool;
  #platform: Platform;
  #main: Id | null = null;
  #timer: { at: number; handle: unknown } | null = null;
  #adoption: unknown = null;
  #asked = false;
  /** Created for the first file, because it opens a database. */
  #uploads: Uploads | null = null;
  /** Chosen files, until they are in storage. */
  #files = new Map<string, Blob>();
  /** Messages that are being sealed, or whose target is being read. */
  #preparing = new Set<Pending>();
  #stopped = false;
  #storage: OutboxWriter;
  #writeAgain: unknown = null;
  /** Messages whose files could not be stored. */
  #withUnsavedFiles = new WeakSet<Pending>();

  constructor(
    platform: Platform,
    private readonly user: Id,
    private readonly link: SenderLink,
  ) {
    super();
    this.outbox = new Outbox(link);
    // A copy, because `start` may replace its storage.
    this.#platform = { ...platform };
    this.#storage = new OutboxWriter(this.#platform);
    this.#pool = new WriterPool(this.#platform, user);
  }

  /** Takes a writer, and loads unsent messages. */
  async start(): Promise<void> {
    try {
      await within(this.#platform.clock, STORE_MS, () => this.#platform.store.writers(this.user));
    } catch {
      // Without storage, or when it does not answer, pending messages are lost with the page, and the writer is a new one.
      this.#platform.store = new FallbackStore();
      delete this.#platform.files;
    }
    this.#main = await this.#pool.take();
    const stored = await this.#platform.store.sends(this.user);
    this.#storage.loaded(stored);
    this.#do(this.outbox.addSettled(stored.filter((send) => send.state !== "queued").map(fromStored)));
    await this.#add(this.#main, stored);
    // Files that were chosen during the steps above are stored without an owner, so no later tab would send them.
    this.#commit({ sends: this.outbox.all().filter(({ state }) => state === "waiting") });
    await this.#adopt();
  }

  /** Stops and releases the writers. Pending messages stay in storage for the next tab. */
  stop(): void {
    this.#stopped = true;
    this.#platform.clock.clearTimeout(this.#timer?.handle);
    this.#platform.clock.clearTimeout(this.#adoption);
    this.#platform.clock.clearTimeout(this.#writeAgain);
    this.#uploads?.stop();
    this.#pool.releaseAll();
  }

  /** `files`: the bytes of the draft's uploads, in their order. */
  enqueue(draft: Draft, files: readonly Blob[] = []): void {
    draft.uploads?.forEach(({ id }, at) => this.#files.set(id, files[at]!));
    this.#do(this.outbox.enqueue(draft, this.#createdAt()));
  }

  retry(local: string): void {
    this.#do(this.outbox.retry(local, this.#createdAt()));
  }

  discard(local: string): void {
    this.#do(this.outbox.discard(local));
  }

  removeFile(local: string, id: string): void {
    this.#do(this.outbox.removeFile(local, id));
  }

  /** A file of a message that is being sent; null if it is not here. */
  file(id: string): Promise<Blob | null> {
    return this.#uploader().file(id);
  }

  connected(welcome: Welcome): void {
    this.#uploads?.wake();
    this.#do(this.outbox.connected(welcome, this.#now()));
  }

  disconnected(): void {
    this.#do(this.outbox.disconnected(this.#now()));
  }

  ack(frame: Ack): void {
    this.#do(this.outbox.ack(frame, this.#now()));
  }

  refused(frame: Refused): void {
    this.#do(this.outbox.refused(frame, this.#now()));
  }

  seen(room: Id, entries: readonly Entry[]): void {
    if (entries.some((entry) => entry.writer !== undefined)) this.#do(this.outbox.seen(room, entries, this.#now()));
  }

  /** The time of day, or later: not that of an earlier message, which would change their order. */
  #createdAt(): Millis {
    return Math.max(timeOfDay(this.#platform.clock), (this.outbox.all().at(-1)?.createdAt ?? 0) + 1);
  }

  #now(): number {
    return this.#platform.clock.now();
  }

  #do(outputs: OutboxOutput[]): void {
    for (const output of outputs) this.#perform(output);
  }

  #perform(output: OutboxOutput): void {
    switch (output.type) {
      case "commit":
        return this.#commit(output);
      case "send":
        return this.link.send(output.frame);
      case "seal":
        return void this.#seal(output.pending);
      case "read_target":
        return void this.#readTarget(output.pending);
      case "upload":
        return void this.#upload(output.pending);
      case "drop_files":
        return this.#uploader().drop(output.uploads, output.isSent);
      case "acked":
        return this.#acked(output);
      case "locate":
        return void this.#locate(output.pending, output.seq);
      case "changed":
        return this.emit("changed", { room: output.room });
      case "writer_needed":
        return void this.#freshWriter();
      case "wake":
        return this.#wake(output.at);
    }
  }

  #commit({ queues = [], sends = [], forget = [], saved = [] }: Commit): void {
    const whole = {
      lanes: queues.map((queue) => queue.toStored(this.user)),
      sends: sends.map((item) => toStored(item, this.user, this.#main)),
      forget,
    };
    void this.#storage.write(whole).then(() => {
      if (this.#stopped) return;
      const { clock } = this.#platform;
      clock.clearTimeout(this.#writeAgain);
      if (this.#storage.hasBacklog) this.#writeAgain = clock.setTimeout(() => this.#commit({}), WRITE_AGAIN_MS);
      this.#markUnsaved();
      // Messages are sent even if storage has failed. The next page verifies the counters that it finds.
      this.#do(this.outbox.saved(saved, this.#now()));
    });
  }

  #markUnsaved(): void {
    this.#do(
      this.outbox.markUnsaved((item) => this.#storage.isUnsaved(item.local) || (this.#withUnsavedFiles.has(item) && !isUploaded(item))),
    );
  }

  #acked(event: SenderEvents["acked"]): void {
    this.emit("acked", event);
    const writer = event.pending.writer;
    if (writer && writer !== this.#main && this.outbox.isIdle(writer)) this.#letGo(writer);
  }

  /** Releases the writer of a closed tab once its messages are answered and that is stored. */
  #letGo(writer: Id): void {
    void this.#storage.idle.then(() => {
      if (!this.outbox.isIdle(writer) || this.#storage.hasBacklog) return;
      this.outbox.dropWriter(writer);
      this.#pool.release(writer);
    });
  }

  /** The outbox asks again and again until it has the result. */
  async #seal(pending: Pending): Promise<void> {
    if (this.#preparing.has(pending)) return;
    this.#preparing.add(pending);
    const result = await this.link.seal(pending);
    this.#preparing.delete(pending);
    if (!this.#stopped) this.#do(this.outbox.sealed(pending, result, this.#now()));
  }

  async #readTarget(pending: Pending): Promise<void> {
    if (this.#preparing.has(pending)) return;
    this.#preparing.add(pending);
    const result = await this.link.readTarget(pending);
    this.#preparing.delete(pending);
    if (!this.#stopped) this.#do(this.outbox.targetRead(pending, result, this.#now()));
  }

  async #locate(pending: Pending, seq?: Seq): Promise<void> {
    try {
      const found = await locate(this.link.requests, pending, seq);
      this.#do(this.outbox.located(pending.local, found, this.#now()));
    } catch {
      // After a broken connection, the message is queued again, and this changes nothing.
      this.#do(this.outbox.located(pending.local, null, this.#now()));
    }
  }

  async #upload(pending: Pending): Promise<void> {
    const areFilesStored = await this.#uploader().begin(pending);
    if (areFilesStored) this.#withUnsavedFiles.delete(pending);
    else this.#withUnsavedFiles.add(pending);
    this.#markUnsaved();
  }

  #uploader(): Uploads {
    const changed = (local: string, id: string, change: Partial<Upload>) => this.#do(this.outbox.uploading(local, id, change));
    return (this.#uploads ??= new Uploads(this.#platform, this.user, this.#files, this.link, changed));
  }

  async #freshWriter(): Promise<void> {
    if (this.#asked || this.#main === null) return;
    this.#asked = true;
    const writer = await this.#pool.fresh().catch(() => this.#platform.randomId());
    this.#asked = false;
    this.#do(this.outbox.addWriter(writer, false, [], [], this.#now()));
  }

  async #add(writer: Id, sends: StoredSend[]): Promise<void> {
    const queues = await this.#platform.store.lanes(writer);
    const queued = sends.filter((send) => send.state === "queued");
    this.#do(
      this.outbox.addWriter(
        writer,
        !this.#pool.created.has(writer),
        queues,
        queued.filter((send) => send.writer === writer).map(fromStored),
        this.#now(),
      ),
    );
    // From now on, they belong to this tab.
    this.#do(this.outbox.addWaiting(queued.filter((send) => !send.writer && send.owner === writer).map(fromStored)));
  }

  /** Takes over unsent messages of closed tabs. */
  async #adopt(): Promise<void> {
    if (this.#stopped) return;
    const queued = (await this.#platform.store.sends(this.user)).filter((send) => send.state === "queued");
    const adopted = await this.#pool.adopt(queued.flatMap((send) => send.writer ?? send.owner ?? []));
    // Load them again: the closed tab may have sent some before it released its lock.
    const sends = adopted.length ? await this.#platform.store.sends(this.user) : [];
    this.#storage.loaded(sends.filter((send) => adopted.includes(send.writer ?? send.owner ?? "")));
    for (const writer of adopted) {
      await this.#add(writer, sends);
      if (this.outbox.isIdle(writer)) this.#letGo(writer);
    }
    if (!this.#stopped) this.#adoption = this.#platform.clock.setTimeout(() => void this.#adopt().catch(() => {}), ADOPT_EVERY_MS);
  }

  #wake(at: number): void {
    if (this.#stopped || (this.#timer && this.#timer.at <= at && this.#timer.at > this.#now())) return;
    this.#platform.clock.clearTimeout(this.#timer?.handle);
    const run = () => {
      this.#timer = null;
      this.#do(this.outbox.pump(this.#now()));
    };
    this.#timer = { at, handle: this.#platform.clock.setTimeout(run, Math.max(0, at - this.#now())) };
  }
}
