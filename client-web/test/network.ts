/** A slow network in front of a server on this machine: a TCP proxy that delays and paces what it passes on. */
import { connect, createServer, type AddressInfo, type Server, type Socket } from "node:net";

/** Bytes that are passed on together. */
const PART = 4 * 1024;

/** See the top of this file. `latencyMs` is for a request and its answer together. */
export class SlowNetwork {
  #server: Server;
  #sockets = new Set<Socket>();
  /** When the line is free again, for all connections. */
  #free = 0;
  url = "";

  constructor(
    target: URL,
    private readonly latencyMs: number,
    private readonly bitsPerSecond: number,
  ) {
    this.#server = createServer((socket) => {
      const onward = connect(Number(target.port), target.hostname);
      for (const one of [socket, onward]) {
        this.#sockets.add(one);
        one.setNoDelay(true);
        one.on("error", () => one.destroy()).on("close", () => this.#sockets.delete(one));
      }
      this.#pass(socket, onward, latencyMs / 2);
      this.#pass(onward, socket, latencyMs / 2);
    });
  }

  async listen(): Promise<this> {
    await new Promise<void>((resolve) => this.#server.listen(0, "127.0.0.1", resolve));
    this.url = `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
    return this;
  }

  close(): void {
    this.#server.close();
    for (const socket of this.#sockets) socket.destroy();
  }

  #pass(from: Socket, to: Socket, delayMs: number): void {
    const queue: { at: number; part: Buffer | null }[] = [];
    // A new connection takes one exchange more, before the first byte.
    let last = performance.now() + this.latencyMs;
    const push = (part: Buffer | null) => {
      this.#free = Math.max(this.#free, performance.now()) + ((part?.length ?? 0) * 8000) / this.bitsPerSecond;
      last = Math.max(last, this.#free + delayMs);
      if (queue.push({ at: last, part }) === 1) wait();
    };
    const wait = () =>
      setTimeout(() => {
        const { part } = queue.shift()!;
        if (part) to.write(part);
        else to.end();
        if (queue.length) wait();
      }, queue[0]!.at - performance.now());
    from.on("data", (data: Buffer) => {
      for (let at = 0; at < data.length; at += PART) push(data.subarray(at, at + PART));
    });
    from.on("end", () => push(null));
  }
}
