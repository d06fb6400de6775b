/** The WebSocket client for old versions of Node, against a server on the loopback interface that writes given bytes. */
import { createHash } from "node:crypto";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { expect, test } from "vitest";
import { MESSAGE_BYTES, NodeSocket } from "../src/runtime/nodesocket.js";

/** Connects to a server that answers the handshake, writes these parts one by one, and ends. */
async function talk(parts: Uint8Array[], { status = 101, suffix = "258EAFA5-E914-47DA-95CA-C5AB0DC85B11", send = [] as string[] } = {}) {
  const received: Buffer[] = [];
  const server = createServer().on("upgrade", async (request, stream) => {
    const accept = createHash("sha1").update(request.headers["sec-websocket-key"] + suffix).digest("base64");
    stream.on("error", () => {}).on("data", (chunk: Buffer) => received.push(chunk));
    stream.write(`HTTP/1.1 ${status} X\r\n${status === 101 ? "connection: upgrade\r\nupgrade: websocket\r\n" : ""}sec-websocket-accept: ${accept}\r\n\r\n`);
    for (const part of parts) await new Promise((resolve) => stream.write(part, () => setImmediate(resolve)));
    stream.end();
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const socket = new NodeSocket(`ws://127.0.0.1:${(server.address() as AddressInfo).port}/`, "test");
  const messages: unknown[] = [];
  socket.onopen = () => send.forEach((text) => socket.send(text));
  socket.onmessage = ({ data }) => messages.push(data);
  const closed = await new Promise((resolve) => (socket.onclose = resolve));
  await once(server.close(), "close");
  return { messages, closed, received: Buffer.concat(received) };
}

const BROKEN = { code: 1006, reason: "" };
const bytes = (...all: (number | string)[]) => Buffer.concat(all.map((one) => (typeof one === "number" ? Buffer.of(one) : Buffer.from(one))));

test("messages of all lengths and fragments are read however they are cut, and a ping is answered", async () => {
  const split = bytes(0x01, 1, 0xc3, 0x89, 1, "p", 0x80, 1, 0xa4, 0x81, 126, 0, 200, "m".repeat(200));
  const long = bytes(0x81, 127, 0, 0, 0, 0, 0, 1, 0, 0, "l".repeat(65_536), 0x88, 5, 0x10, 0x6a, "why");
  const { messages, closed, received } = await talk([...[...split].map((byte) => Buffer.of(byte)), long]);
  expect([messages, closed]).toEqual([["ä", "m".repeat(200), "l".repeat(65_536)], { code: 4202, reason: "why" }]);
  expect([received[0], received[1], received[6]! ^ received[2]!]).toEqual([0x8a, 0x81, "p".charCodeAt(0)]);
});

test.each([[125, [0xfd]], [126, [0xfe, 0, 126]], [65_536, [0xff, 0, 0, 0, 0, 0, 1, 0, 0]]])("a message of %i bytes is sent masked", async (length, size) => {
  const { received } = await talk([bytes(0x88, 0)], { send: ["x".repeat(length)] });
  const start = size.length + 5;
  expect([...received.subarray(0, start - 4)]).toEqual([0x81, ...size]);
  expect(received.subarray(start, start + length).every((byte, at) => (byte ^ received[start - 4 + (at % 4)]!) === 0x78)).toBe(true);
});

test("a refused or wrong handshake, an invalid frame and one that is too large end the connection", async () => {
  const hello = bytes(0x81, 2, "hi");
  const huge = bytes(0x81, 127, 0, 0, 0, 0, 0, 0, 0, 0);
  huge.writeUInt32BE(MESSAGE_BYTES + 1, 6);
  const talks = [
    talk([hello], { status: 403 }), talk([hello], { suffix: "wrong" }), talk([bytes(0x83, 0), hello]), talk([bytes(0xc1, 0), hello]),
    talk([huge, Buffer.alloc(MESSAGE_BYTES + 1)]),
  ];
  for (const one of talks) expect(await one).toMatchObject({ messages: [], closed: BROKEN });
});
