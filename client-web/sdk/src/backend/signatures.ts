/** Signs users' tokens, and checks the signatures of webhook requests. Both are HMAC-SHA256. */
import { Refusal } from "../protocol/refusal.js";
import { idText } from "./ids.js";
import type { ExternalId, TokenOptions } from "./types.js";

const DEFAULT_LIFETIME_S = 600;
const MAX_LIFETIME_S = 3_600;
/** By how much a request's time may differ from this machine's. The server signs each attempt anew. */
const TOLERANCE_S = 300;
const HMAC = { name: "HMAC", hash: "SHA-256" };

/** A `Headers` object, or the headers of a request in Node. */
export type WebhookHeaders = { get(name: string): string | null } | Record<string, string | string[] | undefined>;
/** The bytes or text as they have arrived: parsed and serialised JSON has another signature. */
export type WebhookBody = string | Uint8Array | ArrayBuffer;

const utf8 = (text: string) => new TextEncoder().encode(text);
const base64Url = (bytes: Uint8Array) =>
  btoa(Array.from(bytes, (byte) => String.fromCharCode(byte)).join(""))
    .replaceAll("+", "-")
    .replaceAll("/", "_")
    .replaceAll("=", "");
const fromBase64 = (text: string) => Uint8Array.from(atob(text), (character) => character.charCodeAt(0));

/** The name of the backend that an API key belongs to. */
export function backendOf(key: string): string {
  const name = /^rkk_(\S+)_\S{48}$/.exec(key)?.[1];
  if (!name) throw new TypeError("expected an API key that begins with rkk_, as `rookery admin create-key` prints it");
  return name;
}

export async function signToken({ subtle }: Crypto, key: string, user: ExternalId, options: TokenOptions): Promise<string> {
  const { name, picture, lifetime = DEFAULT_LIFETIME_S } = options;
  if (!(lifetime >= 1 && lifetime <= MAX_LIFETIME_S)) throw new RangeError(`the lifetime of a token is 1 to ${MAX_LIFETIME_S} seconds`);
  const claims = { iss: backendOf(key), aud: "rookery", sub: idText(user), exp: Math.floor(Date.now() / 1000 + lifetime), name, picture };
  const signed = [{ alg: "HS256", typ: "JWT" }, claims].map((part) => base64Url(utf8(JSON.stringify(part)))).join(".");
  const signature = await subtle.sign(HMAC, await subtle.importKey("raw", utf8(key), HMAC, false, ["sign"]), utf8(signed));
  return `${signed}.${base64Url(new Uint8Array(signature))}`;
}

/** Returns the JSON of a request that is signed as described at https://www.standardwebhooks.com. */
export async function verifyRequest<T>(secret: string, headers: WebhookHeaders, body: WebhookBody): Promise<T> {
  const { subtle } = globalThis.crypto;
  const encodedKey = /^whsec_([A-Za-z0-9+/]{32,}=*)$/.exec(secret)?.[1];
  if (!encodedKey) throw new TypeError("expected a webhook's secret, which begins with whsec_");
  const bytes = bytesOf(body);
  const [id, timestamp, signatures] = ["id", "timestamp", "signature"].map((name) => headerOf(headers, `webhook-${name}`));
  const prefix = utf8(`${id}.${timestamp}.`);
  const signed = new Uint8Array(prefix.length + bytes.length);
  signed.set(prefix);
  signed.set(bytes, prefix.length);
  const key = await subtle.importKey("raw", fromBase64(encodedKey), HMAC, false, ["verify"]);
  // `verify` compares in constant time.
  const checks = [...signatures!.matchAll(/\bv1,([A-Za-z0-9+/]{43}=)/g)].map(([, one]) =>
    subtle.verify(HMAC, key, fromBase64(one!), signed),
  );
  if (!(await Promise.all(checks)).includes(true)) throw new Refusal("unauthenticated", "the signature is missing or wrong", 401);
  if (!(Math.abs(Date.now() / 1000 - Number(timestamp)) <= TOLERANCE_S))
    throw new Refusal("expired", "the request is too old, or a clock is wrong", 401);
  return JSON.parse(new TextDecoder().decode(bytes)) as T;
}

function bytesOf(body: WebhookBody): Uint8Array {
  if (typeof body === "string") return utf8(body);
  if (typeof body?.byteLength !== "number") throw new TypeError("expected the body as it has arrived, not parsed JSON");
  return new Uint8Array(body);
}

function headerOf(headers: WebhookHeaders, name: string): string {
  const value =
    typeof headers.get === "function" ? headers.get(name) : Object.entries(headers).find(([key]) => key.toLowerCase() === name)?.[1];
  return String(value ?? "");
}
