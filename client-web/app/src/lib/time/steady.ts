import { steadyClock } from "@rookery/sdk";

/** Milliseconds for measuring durations. Unlike `Date.now()`, it never goes back. */
export const steadyNow = steadyClock(
  () => Date.now(),
  () => performance.now(),
);
