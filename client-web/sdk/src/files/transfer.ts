/**
 * The way of one file to the server, by the tus protocol: in parts, and after a broken connection from where it was, on
 * whichever server. Then it waits until the server has looked at the file.
 */
import type { RequestOptions } from "../auth/authtypes.js";
import { backoff } from "../connection/backoff.js";
import type { FileInfo, Upload } from "./fileinfo.js";
import { plainPayload, type Payload } from "./payload.js";
import type { Platform } from "../runtime/platform.js";
import { Refusal } from "../protocol/refusal.js";
import { TRANSIENT_CODES, type Id } from "../protocol/wire.js";

const TUS = { "tus-resumable": "1.0.0" };
const FIRST_PART = 256 * 1024;
const LEAST_PART = 32 * 1024;
const MOST_PART = 8 * 1024 * 1024;
/** Parts grow while they take less time than the first of these, and shrink when they take more than the second: so progress is seen. */
const PACE_MS = [700, 3_000] as const;
/** Longest wait for one part. */
const PART_MS = 60_000;
/** Failures in a row after which the user decides. Without a connection there is no limit. */
const ATTEMPTS = 8;
/** How often an upload that the server has forgotten begins anew. */
const RESTARTS = 3;
/** Shortest time between two questions whether the file is ready: the server answers late by itself. */
const LOOK_EVERY_MS = 500;
/** Longest time in which the server looks at a file. */
const READY_MS = 15 * 60_000;

/** Sends a request as the user. */
export type AskServer = <T>(method: string, path: string, body?: unknown, options?: RequestOptions<T>) => Promise<T>;

/** What uploads need of the client. */
export interface UploadLink {
  ask: AskServer;
  /** Whether a room is encrypted. Asks the server unless that is certain. */
  mustEncrypt(room: Id): Promise<boolean>;
  encrypt(file: Blob, upload: Upload, signal: AbortSignal): Promise<Payload>;
}

/** Removes an upload that will not be sent. If this fails, the server does so after a day. */
export const deleteUpload = ({ ask }: UploadLink, serverId: string): void =>
  void ask("DELETE", `/v1/uploads/${serverId}`, undefined, { headers: TUS }).catch(() => {});

/** What the server knows of an upload. */
interface UploadState {
  state: "receiving" | "processing" | "ready" | "refused";
  offset: number;
  file?: FileInfo;
  reason?: { code: string; message: string };
}

/** See the top of this file. */
export class Transfer {
  readonly #interrupt = new AbortController();
  #failures = 0;
  /** Ends the present pause. */
  #resume = () => {};
  #part = FIRST_PART;
  #most = MOST_PART;
  /** Once true, it stays so. */
  #isEncrypted: boolean;

  /** `tell` hears of the server's id and of progress. */
  constructor(
    private readonly platform: Platform,
    private readonly link: UploadLink,
    private readonly room: Id,
    private readonly upload: Upload,
    private readonly tell: (change: Partial<Upload>) => void,
  ) {
    this.#isEncrypted = !!upload.encrypted;
  }

  get isStopped(): boolean {
    return this.#interrupt.signal.aborted;
  }

  /** Interrupts it. `run` can go on from there later, in another transfer. */
  stop(): void {
    this.#interrupt.abort();
    this.#resume();
  }

  /** The network may be back: does not wait any longer. */
  wake(): void {
    this.#resume();
  }

  /** Returns what the server has made of the file. Throws the {@link Refusal} if it does not take it. */
  async run(file: Blob): Promise<FileInfo> {
    let payload = plainPayload(file, this.upload);
    let { serverId } = payload;
    let arrived: number | null = null;
    for (let restarts = 0; ;) {
      try {
        if (await this.#isForbidden(payload)) {
          payload = await this.#encrypt(file, this.upload.encrypted?.serverId ?? serverId);
          serverId = payload.serverId;
        }
        if (serverId === undefined) {
          serverId = await this.#create(payload);
          await this.#send(serverId, payload, 0);
        }
        const { state, offset, file: made, reason } = await this.#look(serverId);
        if (state === "ready" && made) return payload.describe(made);
        if (state === "refused") throw new Refusal(reason?.code ?? "invalid", reason?.message ?? "", 422);
        if (state === "receiving") {
          await this.#send(serverId, payload, offset);
          continue;
        }
        arrived ??= this.platform.clock.now();
        if (this.platform.clock.now() - arrived > READY_MS) throw new Refusal("unavailable", "the file is not ready in time", 422);
        await this.#pause(LOOK_EVERY_MS);
      } catch (error) {
        if (this.isStopped || !(error instanceof Refusal)) throw error;
        if (error.code === "encrypted" && !this.#isEncrypted) this.#isEncrypted = true;
        else if (error.status === 404 && serverId && restarts++ < RESTARTS) serverId = undefined;
        else if (this.#isFinal(error)) throw error;
        else await this.#pause(Math.max(error.retryAfterMs ?? 0, backoff(this.#failures++, this.platform.random)));
      }
    }
  }

  /** Asked before each request with a name or bytes: the room may become encrypted at any time, also while the client is offline. */
  async #isForbidden(payload: Payload): Promise<boolean> {
    return !payload.isEncrypted && (this.#isEncrypted ||= await this.link.mustEncrypt(this.room));
  }

  /** `earlier`: the upload so far. A complete one is left to the server, because its message may have been stored. */
  async #encrypt(file: Blob, earlier: string | undefined): Promise<Payload> {
    const payload = await this.link.encrypt(file, this.upload, this.#interrupt.signal).catch((error: unknown) => {
      // Only the network and the session come back by themselves.
      const isFinal = error instanceof Refusal && error.code !== "unavailable" && error.status !== 401;
      throw isFinal ? new Refusal(error.code, error.message, 422) : error;
    });
    if (earlier && earlier !== payload.serverId && this.upload.sent < this.upload.size) deleteUpload(this.link, earlier);
    return payload;
  }

  #isFinal({ status, code }: Refusal): boolean {
    // Without a session, the next sign-in goes on.
    if (status === 0 || status === 401 || (TRANSIENT_CODES.has(code) && status !== 422)) return false;
    return code === "too_many" || this.#failures >= ATTEMPTS || !(status >= 500 || [408, 409, 423, 425, 429].includes(status));
  }

  #request<T>(method: string, path: string, options: RequestOptions<T>, body?: Blob): Promise<T> {
    if (this.isStopped) throw new Error("stopped");
    return this.link.ask(method, path, body, { ...options, interrupt: this.#interrupt.signal });
  }

  async #create({ size, metadata, created }: Payload): Promise<string> {
    const serverId = await this.#request<string>("POST", `/v1/rooms/${this.room}/uploads`, {
      headers: { ...TUS, "upload-length": String(size), "upload-metadata": metadata },
      // Only its last part counts: the way to it is that of all requests.
      read: async (answer, standard) => (answer.ok ? (answer.headers.get("location") ?? "").split("/").at(-1)! : standard(answer)),
    });
    if (!/^[\w-]+$/.test(serverId)) throw new Refusal("invalid", "the server does not say where the upload is", 422);
    this.tell({ ...created(serverId), sent: 0 });
    return serverId;
  }

  #look(serverId: string): Promise<UploadState> {
    return this.#request("GET", `/v1/uploads/${serverId}`, {});
  }

  async #send(serverId: string, payload: Payload, from: number): Promise<void> {
    const { clock } = this.platform;
    for (let offset = from; offset < payload.size;) {
      // Read here, so that a file that was changed or removed meanwhile is no network failure.
      const part = new (this.platform.Blob ?? Blob)(await payload.read(offset, offset + this.#part), {
        type: "application/offset+octet-stream",
      });
      if (await this.#isForbidden(payload)) return;
      const began = clock.now();
      try {
        const headers = { ...TUS, "upload-offset": String(offset) };
        await this.#request<unknown>(
          "PATCH",
          `/v1/uploads/${serverId}`,
          { headers, ms: PART_MS, read: async (answer, standard) => answer.ok || standard(answer) },
          part,
        );
      } catch (error) {
        this.#part = Math.max(LEAST_PART, this.#part / 2);
        // A proxy may take less at once than the server.
        if (!(error instanceof Refusal) || error.status !== 413 || part.size <= LEAST_PART) throw error;
        this.#most = this.#part;
        continue;
      }
      offset += part.size;
      this.#failures = 0;
      this.tell({ sent: Math.round((offset / payload.size) * this.upload.size) });
      const took = clock.now() - began;
      if (took < PACE_MS[0]) this.#part = Math.min(this.#most, this.#part * 2);
      else if (took > PACE_MS[1]) this.#part = Math.max(LEAST_PART, this.#part / 2);
    }
  }

  #pause(ms: number): Promise<void> {
    if (this.isStopped) return Promise.resolve();
    return new Promise((resolve) => {
      const timer = this.platform.clock.setTimeout(resolve, ms);
      this.#resume = () => {
        this.platform.clock.clearTimeout(timer);
        resolve();
      };
    });
  }
}
