/** Checks that the app has what the SDK needs, and adapts what React Native does in another way than browsers. */
import { Refusal } from "../protocol/refusal.js";
import type { RookeryOptions } from "../rookery.js";
import type { Platform } from "../runtime/platform.js";

/** Fills an array with random bytes, as `crypto.getRandomValues` does. */
export type RandomSource = (bytes: Uint8Array<ArrayBuffer>) => unknown;

const GLOBALS = ["AbortController", "atob", "Blob", "btoa", "FileReader", "performance", "queueMicrotask", "Response", "TextEncoder"];

const has = (name: string): boolean => !!(globalThis as Record<string, unknown>)[name];

function holds(check: () => unknown): boolean {
  try {
    return !!check();
  } catch {
    return false;
  }
}

/** Throws a {@link Refusal} that names each missing feature. Otherwise the client would take the failures for an outage, and retry. */
export function checkFeatures(
  { server, encryption, platform = {} }: RookeryOptions & { server: string },
  random: RandomSource | undefined,
): void {
  const hasPath = /\/\/.*\//.test(server);
  const features: Record<string, unknown> = {
    ...Object.fromEntries(GLOBALS.map((name) => [name, has(name)])),
    fetch: platform.fetch ?? has("fetch"),
    WebSocket: platform.socket ?? has("WebSocket"),
    "crypto.getRandomValues (pass the option `getRandomValues`)": random ?? platform.randomId ?? globalThis.crypto?.getRandomValues,
    // React Native's own class appends an absolute path to the path of the base.
    "a standard URL (install a polyfill)": holds(
      () => new URL("/b", `https://example.org${hasPath ? "/a" : ""}`).href === "https://example.org/b",
    ),
    "a standard URLSearchParams (install a polyfill)": holds(() => String(new URLSearchParams([["a", "&"]])) === "a=%26"),
    "WebAssembly (for the option `encryption`)": !encryption || has("WebAssembly"),
    "crypto.subtle (for the option `encryption`)": !encryption || globalThis.crypto?.subtle,
  };
  const missing = Object.keys(features).filter((name) => !features[name]);
  if (missing.length) throw new Refusal("unsupported", `this platform lacks ${missing.join(", ")}`, 0);
}

/** Lets the client upload bytes from storage. React Native's `Blob` can't contain them, but its `fetch` can send them. */
function uploadsOfBytes(send: Platform["fetch"]): Partial<Platform> {
  class Part extends Blob {
    readonly content: ArrayBuffer | undefined;

    constructor(parts: BlobPart[], options: { type: string }) {
      const content = parts.length === 1 && parts[0] instanceof ArrayBuffer ? parts[0] : undefined;
      super(content ? [] : parts, options);
      this.content = content;
      if (content) Object.defineProperty(this, "size", { value: content.byteLength });
    }
  }
  return {
    Blob: Part,
    fetch: (url, init) => send(url, init.body instanceof Part && init.body.content ? { ...init, body: init.body.content } : init),
  };
}

/** The parts of the platform that differ from those that the client detects. `overrides`: those of the app. */
export function adaptPlatform(overrides: Partial<Platform>, random: RandomSource | undefined): Partial<Platform> {
  const randomId = (): string => {
    const bytes = new Uint8Array(16);
    random!(bytes);
    return Array.from(bytes, (byte) => byte.toString(16).padStart(2, "0")).join("");
  };
  return { ...(random && { randomId }), ...overrides, ...uploadsOfBytes(overrides.fetch ?? ((url, init) => fetch(url, init))) };
}
