/** A reverse proxy that serves several servers under paths of one host. */
import { createServer, type IncomingMessage, type Server as HttpServer } from "node:http";
import type { AddressInfo, Socket } from "node:net";
import { forward, forwardSocket } from "./forward.js";

interface Place {
  /** Such as `/chat`. The last place that fits is asked, so the first one may be empty: it gets all other requests. */
  path: string;
  /** Whether the server is asked with the path, too. */
  isPassedOn: boolean;
  target(): URL;
}

/** See the top of this file. */
export class PathProxy {
  #http: HttpServer;
  #sockets = new Set<Socket>();
  url = "";

  constructor(private readonly places: Place[]) {
    this.#http = createServer((asked, answer) => {
      const { target, path } = this.#place(asked);
      forward(asked, target, path).then(
        ({ status, headers, body }) => answer.writeHead(status, headers).end(body),
        () => answer.destroy(),
      );
    });
    this.#http.on("connection", (socket) => {
      this.#sockets.add(socket);
      socket.on("close", () => this.#sockets.delete(socket)).on("error", () => {});
    });
    this.#http.on("upgrade", (asked, socket: Socket, head: Buffer) => {
      const { target, path } = this.#place(asked);
      forwardSocket(asked, socket, head, target, path);
    });
  }

  async listen(): Promise<this> {
    const { port } = new URL(this.url || "http://127.0.0.1:0");
    await new Promise<void>((resolve) => this.#http.listen(Number(port), "127.0.0.1", resolve));
    this.url = `http://127.0.0.1:${(this.#http.address() as AddressInfo).port}`;
    return this;
  }

  close(): void {
    this.#http.close();
    for (const socket of this.#sockets) socket.destroy();
  }

  #place({ url }: IncomingMessage): { target: URL; path: string } {
    const place = this.places.filter(({ path }) => url === path || url!.startsWith(`${path}/`)).at(-1)!;
    return { target: place.target(), path: place.isPassedOn ? url! : url!.slice(place.path.length) };
  }
}
