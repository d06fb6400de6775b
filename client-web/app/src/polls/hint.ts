/** The line of a poll's text that explains voting. It misleads wherever the poll is only quoted. */
import type { Body } from "@rookery/sdk";

export function withoutHint(text: string, body: Body | undefined): string {
  const { hint } = Object(body?.["poll"]) as Body;
  return hint
    ? text
        .split("\n")
        .filter((line) => line !== hint)
        .join("\n")
        .trimEnd()
    : text;
}
