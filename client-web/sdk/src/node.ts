/** The entry of the package in Node. It adds what old versions lack: `WebSocket` before Node 22, and `crypto` before Node 19. */
import { randomBytes } from "node:crypto";
import { NodeSocket } from "./runtime/nodesocket.js";
import type { Platform } from "./runtime/platform.js";
import { Rookery as Client, type RookeryOptions } from "./rookery.js";

export * from "./index.js";

/** The client, with a platform that works in every supported version of Node. */
export class Rookery extends Client {
  constructor(options: RookeryOptions = {}) {
    const missing: Partial<Platform> = {
      ...(typeof WebSocket === "undefined" && { socket: (url, protocol) => new NodeSocket(url, protocol) }),
      ...(typeof crypto === "undefined" && { randomId: () => randomBytes(16).toString("hex") }),
    };
    super({ ...options, platform: { ...missing, ...options.platform } });
  }
}
