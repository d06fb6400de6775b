/** Finds the entry of a message whose number the server calls `stored`. Loaded when that first happens. */
import type { Pending } from "./pending.js";
import type { Requests } from "./requests.js";
import type { Entry, Seq } from "./wire.js";

/** Pages that are searched from the end of the log, if the server does not say where the entry is. */
const PAGES = 10;
const PAGE_ENTRIES = 200;

/** The entry with the message's writer and number; `absent` if the log has none after `after`; null if that can't be told. */
export async function locate(requests: Requests, { room, writer, n, after }: Pending, seq: Seq | undefined): Promise<Entry | "absent" | null> {
  const isOwn = (entry: Entry) => entry.writer === writer && entry.n === n;
  if (seq !== undefined) return seq <= (after ?? 0) ? "absent" : ((await requests.history(room, { around: seq }, 1)).entries.find(isOwn) ?? null);
  let before: Seq | undefined;
  for (let pages = 0; pages < PAGES; pages++) {
    const { entries } = await requests.history(room, before === undefined ? undefined : { before }, PAGE_ENTRIES);
    const own = entries.find(isOwn);
    before = entries[0]?.seq;
    if (own || before === undefined) return own ?? null;
    if (after !== undefined && before <= after + 1) return "absent";
  }
  return null;
}
