/** Gets a user's token from the product that embeds the chat. */
import { REQUEST_MS, within } from "../runtime/deadline.js";
import type { Clock } from "../runtime/platform.js";
import { Refusal } from "../protocol/refusal.js";

/**
 * Fetches a new token from the product's backend, for whoever is signed in to the product now. Returns null if nobody is. If it throws,
 * the client keeps its user, and calls it again later.
 */
export type TokenSource = () => Promise<string | null> | string | null;

/** Three parts in base64url. The server checks everything else. */
const JWT = /^[\w-]+\.[\w-]+\.[\w-]*$/;

/** The error after which the client asks for another token later. */
export const tokenFailed = (why: string): Refusal => new Refusal("token_failed", why, 0);

/** Throws `token_failed`, or `signed_out` if nobody is signed in. */
export async function fetchToken(source: TokenSource, clock: Clock, interrupt: AbortSignal): Promise<string> {
  const result: unknown = await within(clock, REQUEST_MS, async () => source(), interrupt).catch((cause: unknown) => {
    throw Object.assign(tokenFailed(`the function \`token\` has failed: ${String(cause)}`), { cause });
  });
  if (result === null) throw new Refusal("signed_out", "the function `token` says that nobody is signed in", 401);
  if (typeof result === "string" && JWT.test(result.trim())) return result.trim();
  // Without the value, which may contain a token.
  const found = typeof result === "string" ? "other text, such as JSON or an error page" : `a value of the type ${typeof result}`;
  throw tokenFailed(`the function \`token\` must return a JWT or null, but has returned ${found}`);
}
