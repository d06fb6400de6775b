/** The product's ids in requests and tokens. */
import { byteLength } from "../sending/sendable.js";
import type { ExternalId } from "./types.js";

const MAX_BYTES = 255;

/** Throws for values such as `undefined`, whose text would give all callers the same user, and for dots, which URLs resolve. */
export function idText(id: ExternalId): string {
  const isId = typeof id === "string" || typeof id === "bigint" || Number.isSafeInteger(id);
  const text = String(id);
  if (isId && !["", ".", ".."].includes(text) && byteLength(text) <= MAX_BYTES) return text;
  throw new TypeError(
    `an id is a safe integer, or a text of 1 to ${MAX_BYTES} bytes other than "." and "..", but this is ${typeof id} "${text}"`,
  );
}

/** A tag for paths, which checks and encodes each id. */
export const path = (parts: TemplateStringsArray, ...ids: ExternalId[]): string =>
  String.raw(parts, ...ids.map((id) => encodeURIComponent(idText(id))));
