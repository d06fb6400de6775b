/** The IANA name of the device's time zone, such as `Europe/Berlin`. */
export const deviceZone = (): string => new Intl.DateTimeFormat().resolvedOptions().timeZone;

/** A time in another time zone. Undefined if the browser does not know that zone. */
export function formatIn(
  timeZone: string,
  at: number,
  locale: string | undefined,
  options: Intl.DateTimeFormatOptions,
): string | undefined {
  try {
    return new Intl.DateTimeFormat(locale, { ...options, timeZone }).format(at);
  } catch {
    return undefined;
  }
}
