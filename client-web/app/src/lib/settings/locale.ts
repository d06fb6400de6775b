/**
 * The locale of dates and numbers beside texts in the language `code`. Months and weekdays are named in that language, but a browser with a
 * 24-hour clock keeps it. `preferred`: the browser's locales.
 */
export function localeFor(code: string, preferred: readonly string[]): string {
  const locale = preferred.find((one) => one.toLowerCase().startsWith(code)) ?? code;
  try {
    return new Intl.DateTimeFormat(preferred[0], { hour: "numeric" }).resolvedOptions().hour12
      ? locale
      : `${new Intl.Locale(locale, { hourCycle: "h23" })}`;
  } catch {
    // Some systems report a malformed tag, such as `en-US@posix`.
    return code;
  }
}
