import { expect, test } from "vitest";
import { localeFor } from "../src/lib/settings/locale.js";

test.each([
  ["en", ["fr-FR"], "Monday 14:52"],
  ["en", ["fr-FR", "fr", "en-US", "en"], "Monday 14:52"],
  ["en", ["de-DE", "en-US"], "Monday 14:52"],
  ["en", ["en-GB"], "Monday 14:52"],
  ["en", ["en-US", "fr"], "Monday 2:52 PM"],
  ["en", ["en-US@posix"], "Monday 2:52 PM"],
  ["de", ["en-US"], "Montag 14:52"],
])("texts in %s in a browser with %j say %s", (code, preferred, expected) => {
  const format = (options: Intl.DateTimeFormatOptions): string =>
    new Date(2027, 0, 4, 14, 52).toLocaleString(localeFor(code, preferred), options);
  expect(`${format({ weekday: "long" })} ${format({ hour: "numeric", minute: "2-digit" })}`.replace(/\s/g, " ")).toBe(expected);
});
