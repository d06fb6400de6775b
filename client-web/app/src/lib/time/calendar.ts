/** Days as on a wall calendar: they begin at midnight, and those on which clocks change have 23 or 25 hours. */

/** The midnight that begins the day of a time, or one some days later or earlier. */
export function midnight(at: number, days = 0): number {
  const day = new Date(at);
  return new Date(day.getFullYear(), day.getMonth(), day.getDate() + days).getTime();
}

/** How many midnights lie between two times; negative if `at` is later. */
export function daysBefore(at: number, now: number): number {
  // Rounded, because the days between two midnights may have an hour more or less.
  return Math.round((midnight(now) - midnight(at)) / 86_400_000);
}
