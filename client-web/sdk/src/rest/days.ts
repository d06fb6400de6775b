/** Days in searches. Loaded with the first search, so that other pages are smaller. */

/** The offset to UTC, in minutes, at which each day that a search names begins, and the day after it: summer time changes it. */
export function dayOffsets(search: string): string | undefined {
  const offsets = [...search.matchAll(/(\d{4})-(\d\d?)-(\d\d?)/g)].flatMap(([, year, month, day]) =>
    [0, 1].flatMap((later) => {
      const date = [Number(year), Number(month) - 1, Number(day) + later] as const;
      const utc = new Date(Date.UTC(...date));
      return utc.getUTCFullYear() > 9999
        ? []
        : `${utc.toISOString().slice(0, 10)}:${Math.round((utc.getTime() - new Date(...date).getTime()) / 60_000)}`;
    }),
  );
  return [...new Set(offsets)].slice(0, 100).join() || undefined;
}
