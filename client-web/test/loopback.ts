/** A SOCKS 5 proxy that leads a browser to this machine alone, and can be cut like a cable. */
import { once } from "node:events";
import { connect, createServer, type AddressInfo, type Socket } from "node:net";

/** Of RFC 1928: version, result, and an address that nobody needs. */
const reply = (isConnected: boolean) => Buffer.of(5, isConnected ? 0 : 5, 0, 1, 0, 0, 0, 0, 0, 0);

/** The port that a request asks for, if it is one of this machine. Browsers send an IPv4 address (1) or a name (3). */
function localPort(request: Buffer): number | undefined {
  const host = request[3] === 1 ? request.subarray(4, -2).join(".") : request.subarray(5, -2).toString();
  return ["127.0.0.1", "localhost"].includes(host) ? request.readUInt16BE(request.length - 2) : undefined;
}

/** See the top of this file. */
export class LoopbackProxy {
  port = 0;
  #isCut = false;
  readonly #sockets = new Set<Socket>();
  readonly #server = createServer({ noDelay: true }, (socket) => {
    this.#sockets.add(socket);
    socket.on("error", () => {}).on("close", () => this.#sockets.delete(socket));
    // The greeting is answered with "no authentication".
    socket.once("data", () => socket.once("data", (request: Buffer) => this.#pass(socket, request)).write(Buffer.of(5, 0)));
  });

  async listen(): Promise<this> {
    await once(this.#server.listen(0, "127.0.0.1").unref(), "listening");
    this.port = (this.#server.address() as AddressInfo).port;
    return this;
  }

  /** Ends all connections and refuses new ones, or takes them again. */
  cut(isCut: boolean): void {
    this.#isCut = isCut;
    if (isCut) for (const socket of this.#sockets) socket.destroy();
  }

  close(): void {
    this.#server.close();
    this.cut(true);
  }

  #pass(socket: Socket, request: Buffer): void {
    const port = localPort(request);
    const refuse = () => void socket.end(reply(false));
    if (this.#isCut || !port) return refuse();
    const onward = connect({ host: "127.0.0.1", port, noDelay: true }, () => {
      onward.on("error", () => socket.destroy()).off("error", refuse);
      socket.write(reply(true));
      socket.pipe(onward).pipe(socket);
    }).on("error", refuse);
    socket.on("close", () => onward.destroy());
  }
}
