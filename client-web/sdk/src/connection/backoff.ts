/** Longest first wait in milliseconds: about the time in which a server restarts. */
export const BACKOFF_FIRST_MS = 400;
/** Longest wait. Half a minute keeps a thousand waiting clients at about 40 connects a second. */
export const BACKOFF_MAX_MS = 30_000;

/**
 * The wait before attempt number `attempt` (0 is the first): random, up to a bound that doubles, so that clients which were
 * disconnected together reconnect spread out.
 */
export function backoff(attempt: number, random: () => number): number {
  const ceiling = Math.min(BACKOFF_MAX_MS, BACKOFF_FIRST_MS * 2 ** Math.min(attempt, 16));
  return ceiling * random();
}
