/** Time limits for requests: without them, one that hangs would hold up all that waits for it. */
import type { Clock } from "./platform.js";

/** Longest wait for an answer over HTTP: the server itself gives up after 30 seconds. */
export const REQUEST_MS = 35_000;
/** The same for a refresh of the token, which everything waits for, and which may be repeated. */
export const REFRESH_MS = 10_000;
/** Waking up interrupts what has taken longer than this. Several events report the same awakening. */
export const STALLED_MS = 2_000;

/**
 * Runs `work`, and aborts its signal after `ms`, or when `interrupt` is aborted. Then it rejects at once, even if `work` does
 * not listen to the signal.
 */
export function within<T>(clock: Clock, ms: number, work: (signal: AbortSignal) => Promise<T>, interrupt?: AbortSignal): Promise<T> {
  const control = new AbortController();
  const abort = () => control.abort();
  const timer = clock.setTimeout(abort, ms);
  interrupt?.addEventListener("abort", abort);
  const aborted = new Promise<never>((_, reject) => {
    control.signal.addEventListener("abort", () => reject(new Error("no answer in time")));
  });
  return Promise.race([work(control.signal), aborted]).finally(() => {
    clock.clearTimeout(timer);
    interrupt?.removeEventListener("abort", abort);
  });
}
