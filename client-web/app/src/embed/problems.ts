/** Sorts the SDK's errors into the element's codes. Functions without side effects. */
import { Refusal } from "@rookery/sdk";
import type { Problem } from "./contract.js";

const CODES: Record<string, Problem["code"]> = {
  token_failed: "no_token",
  signed_out: "signed_out",
  disabled: "disabled",
  origin_refused: "origin_refused",
};

/** What has kept the user from signing in. */
export function problemOf(error: unknown): Problem {
  if (!(error instanceof Refusal)) return { code: "unreachable", message: String(error) };
  return {
    code: CODES[error.code] ?? ([400, 401, 403, 422].includes(error.status) ? "token_refused" : "unreachable"),
    message: error.message,
  };
}
