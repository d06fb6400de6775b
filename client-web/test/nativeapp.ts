/** Runs the SDK with only the globals of React Native, which are imitated here. The engine is that of Node, not Hermes. */
import { fileURLToPath } from "node:url";
import { Script } from "node:vm";
import { buildSync } from "esbuild";
import type * as Main from "@rookery/sdk";
import type * as Native from "@rookery/sdk/native";

const bundle = new Script(
  `${
    buildSync({
      stdin: {
        contents: 'export * from "./native/index.ts"; export { Rookery } from "./index.ts";',
        resolveDir: fileURLToPath(new URL("../sdk/src", import.meta.url)),
      },
      bundle: true,
      write: false,
      globalName: "sdk",
      target: "es2022",
    }).outputFiles[0]!.text
  }; sdk`,
);

/** It has no `arrayBuffer`, and can't be made from bytes. */
class NativeBlob {
  bytes: Buffer;
  readonly type: string;

  constructor(parts: unknown[] = [], { type = "" } = {}) {
    this.type = type;
    this.bytes = Buffer.concat(
      parts.map((part) => {
        if (part instanceof NativeBlob) return part.bytes;
        if (typeof part === "string") return Buffer.from(part);
        throw new Error("a blob can't be made from bytes");
      }),
    );
  }

  static of(bytes: Buffer, type = ""): NativeBlob {
    return Object.assign(new NativeBlob([], { type }), { bytes });
  }

  get size(): number {
    return this.bytes.length;
  }

  slice(from: number, to: number): NativeBlob {
    return NativeBlob.of(this.bytes.subarray(from, to));
  }
}

class NativeReader {
  result: unknown;
  onload = (): void => {};

  readAsArrayBuffer({ bytes }: NativeBlob): void {
    this.#load(new Uint8Array(bytes).buffer);
  }

  readAsDataURL({ bytes }: NativeBlob): void {
    this.#load(`data:application/octet-stream;base64,${bytes.toString("base64")}`);
  }

  #load(result: unknown): void {
    this.result = result;
    setImmediate(() => this.onload());
  }
}

/** It has no `body`. */
class NativeResponse {
  constructor(private readonly inner: Response) {
    Object.assign(this, { ok: inner.ok, status: inner.status, headers: inner.headers, json: () => inner.json() });
  }

  async blob(): Promise<NativeBlob> {
    return NativeBlob.of(Buffer.from(await this.inner.arrayBuffer()));
  }
}

export const fileOf = (bytes: Buffer, name: string): Blob => Object.assign(NativeBlob.of(bytes), { name }) as unknown as Blob;
export const contentOf = (blob: Blob): Buffer => (blob as unknown as NativeBlob).bytes;

/** One run of an app. The next run gets the same `stored`. */
export class NativeApp {
  readonly sdk: typeof Native & Pick<typeof Main, "Rookery">;
  /** Added to the app's clocks. */
  aheadMs = 0;
  /** Storage refuses a write that would exceed this many characters. */
  quota = Infinity;
  #isKilled = false;
  #sockets = new Set<WebSocket>();
  #states = new Set<(state: string) => void>();
  #networks = new Set<(state: { isConnected: boolean }) => void>();

  /** `globals` replaces some of them. */
  constructor(
    readonly stored: Map<string, string> = new Map(),
    private isOnline = true,
    globals: object = {},
  ) {
    const app = this;
    this.sdk = bundle.runInNewContext({
      console,
      queueMicrotask,
      performance,
      URL,
      URLSearchParams,
      TextEncoder,
      AbortController,
      atob,
      btoa,
      clearTimeout,
      Blob: NativeBlob,
      FileReader: NativeReader,
      Response: NativeResponse,
      Date: class extends Date {
        static override now = (): number => Date.now() + app.aheadMs;
      },
      setTimeout: (run: () => void, ms: number) => setTimeout(() => this.#isKilled || run(), ms).unref(),
      fetch: (url: string, init: RequestInit) => this.#fetch(url, init),
      WebSocket: function (url: string, protocols: string[]) {
        return app.#socket(url, protocols);
      },
      ...globals,
    }) as this["sdk"];
  }

  /** The native modules, as options of the client. */
  get modules(): Omit<Native.NativeOptions, "server"> {
    const listen = <T>(listeners: Set<T>, listener: T) => (listeners.add(listener), { remove: () => void listeners.delete(listener) });
    return {
      storage: {
        getItem: async (key) => this.stored.get(key) ?? null,
        setItem: async (key, value) => {
          if ([...new Map(this.stored).set(key, value).values()].join("").length > this.quota) throw new Error("the disk is full");
          if (!this.#isKilled) this.stored.set(key, value);
        },
        removeItem: async (key) => void (this.#isKilled || this.stored.delete(key)),
      },
      appState: { addEventListener: (_, listener) => listen(this.#states, listener) },
      onNetwork: (listener) => listen(this.#networks, listener),
      getRandomValues: (bytes) => crypto.getRandomValues(bytes),
    };
  }

  get listeners(): number {
    return this.#states.size + this.#networks.size;
  }

  become(state: "active" | "background"): void {
    for (const listener of [...this.#states]) listener(state);
  }

  setOnline(isConnected: boolean): void {
    this.isOnline = isConnected;
    if (!isConnected) for (const socket of this.#sockets) socket.close();
    for (const listener of [...this.#networks]) listener({ isConnected });
  }

  /** The present sockets deliver nothing any more, not even that they are closed. */
  silenceSockets(): void {
    for (const socket of this.#sockets) {
      socket.onmessage = socket.onclose = socket.onerror = null;
      socket.send = () => {};
      socket.close();
    }
  }

  /** Ends the app without notice. */
  kill(): void {
    this.#isKilled = true;
    this.isOnline = false;
    this.silenceSockets();
  }

  async #fetch(url: string, { body, ...init }: RequestInit): Promise<NativeResponse> {
    if (!this.isOnline) throw new TypeError("Network request failed");
    const content = body instanceof NativeBlob ? new Uint8Array(body.bytes) : body;
    return new NativeResponse(await fetch(url, { ...init, body: content ?? null }));
  }

  #socket(url: string, protocols: string[]): WebSocket {
    const socket = new WebSocket(url, protocols);
    this.#sockets.add(socket);
    if (!this.isOnline) queueMicrotask(() => socket.close());
    return socket;
  }
}
