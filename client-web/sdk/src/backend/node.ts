/** The entry `@rookery/sdk/backend` in Node, which has no global `crypto` before version 19. */
import { webcrypto } from "node:crypto";
import { Backend as Portable, type BackendOptions } from "./backend.js";
import { withTexts } from "./events.js";
import type * as portable from "./index.js";
import { verifyRequest } from "./signatures.js";

export * from "./index.js";

const crypto = webcrypto as Crypto;

export class Backend extends Portable {
  constructor(server: string, key: string, options: BackendOptions = {}) {
    super(server, key, { ...options, platform: { crypto, ...options.platform } });
  }
}

export const verifyWebhook: typeof portable.verifyWebhook = async (secret, headers, body) => withTexts(await verifyRequest(crypto, secret, headers, body));

export const verifyMessageHook: typeof portable.verifyMessageHook = (secret, headers, body) => verifyRequest(crypto, secret, headers, body);
