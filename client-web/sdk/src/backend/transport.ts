/** Sends the backend's requests, and repeats them after temporary failures. The server makes all of them idempotent. */
import { within } from "../runtime/deadline.js";
import type { Platform } from "../runtime/platform.js";
import { readAnswer, Refusal } from "../protocol/refusal.js";
import { retry } from "../runtime/retries.js";

/** What the backend needs from its environment. */
export interface BackendPlatform extends Pick<Platform, "clock" | "random" | "fetch"> {
  crypto: Crypto;
}

export interface Abortable {
  signal?: AbortSignal | undefined;
}

interface CallOptions extends Abortable {
  /** A `Blob` is sent as it is, and anything else as JSON. */
  body?: object;
  /** Reads a successful response that is not JSON. */
  read?: (response: Response) => Promise<unknown>;
  query?: Record<string, string | number | boolean | null | undefined>;
  /** For how long the server may hold the request, or a file may travel. */
  waitMs?: number;
}

/** See the top of this file. */
export class Transport {
  #key: string;

  constructor(
    private readonly platform: BackendPlatform,
    private readonly server: string,
    key: string,
    readonly timeoutMs: number,
  ) {
    this.#key = key;
  }

  /** Throws the last {@link Refusal} if the next attempt would begin after the timeout. */
  call<T>(method: string, path: string, options: CallOptions = {}): Promise<T> {
    return retry(this.platform, this.timeoutMs, () => this.attempt(method, path, options), options.signal);
  }

  async attempt<T>(method: string, path: string, { body, read, query = {}, waitMs = 0, signal }: CallOptions): Promise<T> {
    signal?.throwIfAborted();
    const { clock, fetch } = this.platform;
    const search = String(
      new URLSearchParams(Object.entries(query).flatMap(([name, value]) => (value == null ? [] : [[name, String(value)]]))),
    );
    const url = `${this.server}/v1/backend/${path}${search && "?"}${search}`;
    const [type, content] = body instanceof Blob ? ["application/octet-stream", body] : ["application/json", JSON.stringify(body)];
    const headers = { authorization: `Bearer ${this.#key}`, ...(body && { "content-type": type }) };
    // After a redirect, the request would lack the key, and fail as if that were wrong.
    const init: RequestInit = { method, headers, redirect: "manual", ...(body && { body: content }) };
    const decode = (response: Response) => (read && response.ok ? (read(response) as Promise<T>) : readAnswer<T>(response));
    try {
      return await within(clock, this.timeoutMs + waitMs, async (signal) => decode(await fetch(url, { ...init, signal })), signal);
    } catch (cause) {
      signal?.throwIfAborted();
      if (cause instanceof Refusal) {
        // A developer reads this message in a log, which does not show the fields.
        cause.message += cause.fields.map(({ field, message }) => `; \`${field}\` ${message}`).join("");
        throw cause;
      }
      throw Object.assign(new Refusal("unreachable", `the server cannot be reached at ${this.server}`, 0), { cause });
    }
  }
}
