/** A WebSocket client (RFC 6455) for versions of Node without one. It has what the SDK needs: text frames, without extensions. */
import { Buffer } from "node:buffer";
import { createHash, randomBytes } from "node:crypto";
import { request as http } from "node:http";
import { request as https } from "node:https";
import type { Socket } from "./platform.js";

const ACCEPT_SUFFIX = "258EAFA5-E914-47DA-95CA-C5AB0DC85B11";
/** Largest message that is read; far more than a server sends. A larger one ends the connection. */
export const MESSAGE_BYTES = 16 * 1024 * 1024;
/** Longest wait for the server to end the connection after `close`. */
const CLOSE_MS = 1_000;

const Opcode = { continuation: 0, text: 1, close: 8, ping: 9, pong: 10 } as const;
const State = { connecting: 0, open: 1, closing: 2, closed: 3 } as const;
/** Close codes that are never sent: a close frame without a code, and the end of a connection without that frame. */
const [NO_CODE, ABNORMAL] = [1005, 1006];

/** What is used of Node's `net.Socket`. The package is compiled without Node's types. */
interface Stream {
  on(event: string, listener: (chunk: Uint8Array) => void): unknown;
  write(bytes: Uint8Array): unknown;
  end(): unknown;
  destroy(): unknown;
  setNoDelay(on: boolean): unknown;
}

/** See the top of this file. */
export class NodeSocket implements Socket {
  readyState: number = State.connecting;
  onopen: Socket["onopen"] = null;
  onmessage: Socket["onmessage"] = null;
  onclose: Socket["onclose"] = null;
  onerror: Socket["onerror"] = null;
  #request: { destroy(): unknown };
  #stream: Stream | null = null;
  /** Bytes that are not a whole frame yet. */
  #input: Uint8Array = new Uint8Array();
  /** The fragments of the present message, and their length. */
  #fragments: Uint8Array[] = [];
  #length = 0;
  #ending = { code: ABNORMAL, reason: "" };
  #timer: ReturnType<typeof setTimeout> | undefined;

  constructor(url: string, protocol: string) {
    const key = randomBytes(16).toString("base64");
    const accept = createHash("sha1").update(key + ACCEPT_SUFFIX).digest("base64");
    const headers = { connection: "Upgrade", upgrade: "websocket", "sec-websocket-version": "13", "sec-websocket-key": key, "sec-websocket-protocol": protocol };
    const request = (url.startsWith("wss:") ? https : http)(new URL(url.replace(/^ws/, "http")), { headers, agent: false });
    this.#request = request;
    request.on("upgrade", (response: { headers: Record<string, unknown> }, stream: Stream, early: Uint8Array) => {
      this.#stream = stream;
      for (const event of ["error", "end", "close"]) stream.on(event, () => this.#end());
      if (response.headers["sec-websocket-accept"] !== accept) return this.#end();
      stream.setNoDelay(true);
      stream.on("data", (chunk) => this.#read(chunk));
      this.readyState = State.open;
      this.onopen?.({});
      this.#read(early);
    });
    for (const event of ["error", "response"]) request.on(event, () => this.#end());
    request.end();
  }

  send(text: string): void {
    this.#write(Opcode.text, Buffer.from(text));
  }

  close(code = 1000, reason = ""): void {
    if (this.readyState === State.connecting) return this.#end();
    if (this.readyState !== State.open) return;
    this.#write(Opcode.close, Buffer.concat([Uint8Array.of(code >> 8, code), Buffer.from(reason)]));
    this.readyState = State.closing;
    this.#stream?.end();
    this.#timer = setTimeout(() => this.#end(), CLOSE_MS);
  }

  #write(opcode: number, payload: Uint8Array): void {
    if (this.readyState !== State.open) return;
    const { length } = payload;
    const size = length < 126 ? [length] : length < 65_536 ? [126, length >> 8, length] : [127, 0, 0, 0, 0, length >> 24, length >> 16, length >> 8, length];
    const mask: Uint8Array = randomBytes(4);
    const header = Uint8Array.of(0x80 | opcode, 0x80 | size[0]!, ...size.slice(1), ...mask);
    this.#stream?.write(Buffer.concat([header, payload.map((byte, at) => byte ^ mask[at % 4]!)]));
  }

  #read(chunk: Uint8Array): void {
    let input = Buffer.concat([this.#input, chunk]);
    while (input.length >= 2 && this.readyState === State.open) {
      const [first, second] = [input[0]!, input[1]!];
      // Servers don't mask, and no extension was agreed on.
      if (second & 0x80 || first & 0x70) return this.#end();
      const start = second === 127 ? 10 : second === 126 ? 4 : 2;
      if (input.length < start) break;
      const length = second === 127 ? Number(input.readBigUInt64BE(2)) : second === 126 ? input.readUInt16BE(2) : second;
      if (this.#length + length > MESSAGE_BYTES) return this.#end();
      if (input.length < start + length) break;
      this.#frame(first & 0x0f, first >= 0x80, input.subarray(start, start + length));
      input = input.subarray(start + length);
    }
    if (this.readyState === State.open) this.#input = input;
  }

  #frame(opcode: number, isLast: boolean, payload: Uint8Array): void {
    switch (opcode) {
      case Opcode.pong: return;
      case Opcode.ping: return this.#write(Opcode.pong, payload);
      case Opcode.close:
        this.#ending = { code: payload.length < 2 ? NO_CODE : payload[0]! * 256 + payload[1]!, reason: Buffer.from(payload.subarray(2)).toString() };
        return this.close();
      case Opcode.text: case Opcode.continuation: {
        if (payload.length) this.#fragments.push(payload);
        this.#length += payload.length;
        if (!isLast) return;
        this.#length = 0;
        return this.onmessage?.({ data: Buffer.concat(this.#fragments.splice(0)).toString() });
      }
      default: return this.#end();
    }
  }

  #end(): void {
    if (this.readyState === State.closed) return;
    this.readyState = State.closed;
    clearTimeout(this.#timer);
    this.#request.destroy();
    this.#stream?.destroy();
    queueMicrotask(() => this.onclose?.(this.#ending));
  }
}
