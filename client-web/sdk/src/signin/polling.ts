/** Repeats a request until the server has a result. */
import { hasStatus, type Refusal } from "../protocol/refusal.js";

/** The status of a response that has no result yet. */
export const PENDING = 202;
/** A server that has failed for this long is given up. No device code is valid for longer. */
const OUTAGE_MS = 15 * 60_000;

function pause(ms: number, signal: AbortSignal | undefined): Promise<void> {
  return new Promise((resolve) => {
    const end = () => {
      clearTimeout(timer);
      signal?.removeEventListener("abort", end);
      resolve();
    };
    const timer = setTimeout(end, ms);
    signal?.addEventListener("abort", end);
  });
}

/** Calls `request` again while it is refused with the status `PENDING` or fails temporarily. Rejects with the reason of `signal`. */
export async function poll<T>(request: () => Promise<T>, intervalMs: number, signal?: AbortSignal): Promise<T> {
  for (let failingMs = 0; ;) {
    signal?.throwIfAborted();
    try {
      return await request();
    } catch (error) {
      signal?.throwIfAborted();
      const { status, retryAfterMs = 0 } = error as Refusal;
      const waitMs = Math.max(intervalMs, retryAfterMs);
      failingMs = status === PENDING ? 0 : failingMs + waitMs;
      const isTemporary = hasStatus(error, PENDING, 0, 408, 429) || status >= 500;
      if (!isTemporary || failingMs > OUTAGE_MS) throw error;
      await pause(waitMs, signal);
    }
  }
}
