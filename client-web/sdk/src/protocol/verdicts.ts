/** What the message hook of a backend has done with a message. */
import { isObject } from "./decode.js";
import type { Body } from "./wire.js";

export interface Verdict {
  action: "rejected" | "replaced";
  /** For the author. Empty if the hook has replaced the message without a reason. */
  reason: string;
}

/** Undefined unless the hook has replaced this body. Outside a backend's rooms, the author can write this field. */
export function replacementOf(body: Body | undefined): Verdict | undefined {
  const replaced = body?.["replaced"];
  return isObject(replaced) ? { action: "replaced", reason: typeof replaced["reason"] === "string" ? replaced["reason"] : "" } : undefined;
}
