/**
 * Which messages a server can accept. A message that it can't even decode would get no answer that names it, so such a
 * message never gets a number.
 */
import { isCount, isId, isObject } from "../protocol/decode.js";
import type { Body, ErrorCode, Limits, SendFrame } from "../protocol/wire.js";

/** Half of a character: a text that was cut inside an emoji ends with one. JSON can carry it, UTF-8 can't. */
const LONE_SURROGATE = /\p{Surrogate}/gu;
/** Longest name of an entry kind, in bytes. */
const KIND_BYTES = 32;
/** Deepest nesting of a body. */
const BODY_DEPTH = 16;
/** Keys that begin like this mean something else to the server's JSON parser. */
const RESERVED_KEYS = "$serde_json::private::";

const encoder = new TextEncoder();

/** Length of a text in bytes. */
export const byteLength = (text: string): number => encoder.encode(text).length;

/** A copy of the body as the server will read it, with U+FFFD in place of halves of characters. */
export function wellFormed(body: Body): Body {
  return repaired(JSON.parse(JSON.stringify(body) ?? "null")) as Body;
}

function repaired(value: unknown): unknown {
  if (typeof value === "string") return value.replace(LONE_SURROGATE, "\ufffd");
  if (Array.isArray(value)) return value.map(repaired);
  if (!isObject(value)) return value;
  return Object.fromEntries(Object.entries(value).map(([name, field]) => [repaired(name), repaired(field)]));
}

/** The code with which every server refuses the message; undefined if it may be accepted. */
export function refusalOf(
  message: Pick<SendFrame, "room" | "kind" | "target" | "body"> & { bytes: number },
  limits: Limits,
): ErrorCode | undefined {
  const { room, kind, target, body, bytes } = message;
  if (bytes > limits.body_bytes) return "too_large";
  const isValid =
    isId(room) &&
    kind !== "" &&
    byteLength(kind) <= KIND_BYTES &&
    (target === undefined || isCount(target)) &&
    isObject(body) &&
    isAllowed(body, BODY_DEPTH);
  return isValid ? undefined : "invalid";
}

function isAllowed(value: unknown, depth: number): boolean {
  if (typeof value !== "object" || value === null) return true;
  return depth > 0 && Object.entries(value).every(([name, field]) => !name.startsWith(RESERVED_KEYS) && isAllowed(field, depth - 1));
}
