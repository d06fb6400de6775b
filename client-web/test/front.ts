/**
 * Serves `dist/` in front of a server that holds another build of the web client, with that server's own headers. So the
 * tests of the web client need no new binary after each change.
 */
import { readFile } from "node:fs/promises";
import { createServer, type IncomingHttpHeaders, type IncomingMessage, type Server as HttpServer } from "node:http";
import type { AddressInfo, Socket } from "node:net";
import { extname, join, normalize } from "node:path";
import { fileURLToPath } from "node:url";
import { gzipSync } from "node:zlib";
import { forward, forwardSocket, type Answer } from "./forward.js";

const DIST = fileURLToPath(new URL("../dist", import.meta.url));
const TYPES: Record<string, string> = {
  ".html": "text/html; charset=utf-8",
  ".js": "text/javascript; charset=utf-8",
  ".css": "text/css; charset=utf-8",
  ".svg": "image/svg+xml",
  ".png": "image/png",
  ".wasm": "application/wasm",
  ".json": "application/json",
  ".webmanifest": "application/manifest+json",
};
const KEPT = ["content-security-policy", "x-content-type-options", "referrer-policy", "cross-origin-opener-policy", "permissions-policy"];

/** See the top of this file. */
export class Front {
  #http: HttpServer;
  #sockets = new Set<Socket>();
  #headers: Record<string, string> = {};
  /** Files as the server sends them, too: compressed. */
  #compressed = new Map<string, Buffer>();
  url = "";

  /** `path`: under which the server is reached, such as `/chat`. */
  constructor(
    private readonly target: () => URL,
    private readonly path = "",
  ) {
    this.#http = createServer(
      (asked, answer) =>
        void this.#answer(asked).then(
          ({ status, headers, body }) => answer.writeHead(status, headers).end(body),
          () => answer.destroy(),
        ),
    );
    this.#http.on("connection", (socket) => {
      this.#sockets.add(socket);
      socket.on("close", () => this.#sockets.delete(socket)).on("error", () => {});
    });
    this.#http.on("upgrade", (asked, socket: Socket, head: Buffer) =>
      forwardSocket(asked, socket, head, this.target(), asked.url, this.#own(asked)),
    );
  }

  async listen(): Promise<this> {
    await new Promise<void>((resolve) => this.#http.listen(0, "127.0.0.1", resolve));
    this.url = `http://127.0.0.1:${(this.#http.address() as AddressInfo).port}`;
    return this;
  }

  /** Learns the headers of the server's page. */
  async learn(): Promise<void> {
    const { headers } = await fetch(this.target());
    this.#headers = Object.fromEntries(KEPT.flatMap((name) => (headers.get(name) ? [[name, headers.get(name)!]] : [])));
  }

  /** Ends all connections, as a server does that goes away. */
  drop(): void {
    for (const socket of this.#sockets) socket.destroy();
  }

  close(): void {
    this.#http.close();
    this.drop();
  }

  async #answer(asked: IncomingMessage): Promise<Answer> {
    const { pathname } = new URL(asked.url!, "http://localhost");
    const path = pathname.startsWith(`${this.path}/`) ? pathname.slice(this.path.length) : pathname;
    const isMoved = pathname === this.path;
    if (isMoved || path.startsWith("/v1/") || path.startsWith("/.well-known/"))
      return forward(asked, this.target(), asked.url, this.#own(asked));
    const file = join(DIST, normalize(path === "/" ? "/index.html" : path));
    const body = await readFile(file).catch(() => null);
    const cache = path.startsWith("/assets/") ? "public, max-age=31536000, immutable" : "no-cache";
    if (!body) return { status: 404, headers: {}, body: Buffer.alloc(0) };
    const headers = {
      ...this.#headers,
      "content-type": TYPES[extname(file)] ?? "application/octet-stream",
      "cache-control": cache,
      vary: "accept-encoding",
      ...(path.startsWith("/embed/") && { "access-control-allow-origin": "*" }),
    };
    if (!String(asked.headers["accept-encoding"]).includes("gzip")) return { status: 200, headers, body };
    const compressed = this.#compressed.get(file) ?? gzipSync(body, { level: 9 });
    this.#compressed.set(file, compressed);
    return { status: 200, headers: { ...headers, "content-encoding": "gzip" }, body: compressed };
  }

  /** The headers as if the browser had asked the server itself. The origin of another site stays. */
  #own({ headers }: IncomingMessage): IncomingHttpHeaders {
    const { host } = this.target();
    return { ...headers, host, ...(headers.origin === `http://${headers.host}` && { origin: `http://${host}` }) };
  }
}
