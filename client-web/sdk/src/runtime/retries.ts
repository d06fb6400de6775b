/** What backends and bots need to repeat a request. */
import { backoff } from "../connection/backoff.js";
import { Refusal } from "../protocol/refusal.js";
import { within } from "./deadline.js";
import type { Clock, Platform } from "./platform.js";

/** Keeps waits below 3.2 seconds, because a user of the product may be waiting for the call. */
const MAX_DOUBLINGS = 3;

export const systemClock: Clock = {
  now: () => performance.now(),
  setTimeout: (run, ms) => setTimeout(run, ms),
  clearTimeout: (timer) => clearTimeout(timer as number),
};

/** Whether the same request may succeed later. */
export const isTemporary = (error: unknown): error is Refusal =>
  error instanceof Refusal &&
  (error.code === "unreachable" || [408, 429].includes(error.status) || (error.status >= 500 && error.status !== 501));

/** Waits for `ms`, or throws as soon as `signal` is aborted. */
export async function pause(clock: Clock, ms: number, signal?: AbortSignal): Promise<void> {
  signal?.throwIfAborted();
  await within(clock, ms, () => new Promise<never>(() => {}), signal).catch(() => {});
  signal?.throwIfAborted();
}

/** Repeats a request after temporary failures. Throws the last {@link Refusal} if the next attempt would begin after `timeoutMs`. */
export async function retry<T>(
  { clock, random }: Pick<Platform, "clock" | "random">,
  timeoutMs: number,
  request: () => Promise<T>,
  signal?: AbortSignal,
): Promise<T> {
  const deadline = clock.now() + timeoutMs;
  for (let attempt = 0; ; attempt++) {
    try {
      return await request();
    } catch (error) {
      if (!isTemporary(error)) throw error;
      const wait = (error.retryAfterMs ?? 0) + backoff(Math.min(attempt, MAX_DOUBLINGS), random);
      if (clock.now() + wait >= deadline) throw error;
      await pause(clock, wait, signal);
    }
  }
}
