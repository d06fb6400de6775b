/** Several people may have reported the same message. */
import type { Report } from "../resources.js";

export const messageKey = ({ room, seq }: Report): string => `${room} ${seq}`;

/** The reports of each message, in the order of its first report. */
export function byMessage(reports: readonly Report[]): Report[][] {
  const groups = new Map<string, Report[]>();
  for (const report of reports) groups.set(messageKey(report), [...(groups.get(messageKey(report)) ?? []), report]);
  return [...groups.values()];
}
