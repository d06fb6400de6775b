/** Passes requests and WebSockets on to a server, for the proxies of these tests. */
import { request, type IncomingHttpHeaders, type IncomingMessage } from "node:http";
import { connect, type Socket } from "node:net";

export interface Answer {
  status: number;
  headers: Record<string, string | string[]>;
  body: Buffer;
}

/** The same request at another server: there it has this path and these headers. */
export function forward(asked: IncomingMessage, { hostname, port }: URL, path = asked.url!, headers = asked.headers): Promise<Answer> {
  return new Promise((resolve, reject) => {
    const onward = request({ hostname, port, path, method: asked.method, headers }, (answer) => {
      const parts: Buffer[] = [];
      answer
        .on("data", (part: Buffer) => parts.push(part))
        .on("error", reject)
        .on("end", () => {
          const { "transfer-encoding": _, connection: __, ...kept } = answer.headers as Record<string, string | string[]>;
          resolve({ status: answer.statusCode!, headers: kept, body: Buffer.concat(parts) });
        });
    });
    onward.on("error", reject);
    asked.pipe(onward);
  });
}

/** The same for a WebSocket, with what has been read of it already. */
export function forwardSocket(
  asked: IncomingMessage,
  socket: Socket,
  head: Buffer,
  { hostname, port }: URL,
  path = asked.url!,
  headers: IncomingHttpHeaders = asked.headers,
): void {
  const onward = connect(Number(port), hostname, () => {
    const lines = Object.entries(headers)
      .map(([name, value]) => `${name}: ${String(value)}\r\n`)
      .join("");
    onward.write(`GET ${path} HTTP/1.1\r\n${lines}\r\n`);
    onward.write(head);
    socket.pipe(onward).pipe(socket);
  });
  onward.on("error", () => socket.destroy()).on("close", () => socket.destroy());
  socket.on("error", () => onward.destroy()).on("close", () => onward.destroy());
}
