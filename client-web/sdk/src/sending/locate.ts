/** Looks up a message in its room's log, to learn whether and where it is stored. */
import { isNumberUsed, type Pending } from "./pending.js";
import type { Requests } from "../connection/requests.js";
import type { Entry, Seq } from "../protocol/wire.js";

/** Pages that are searched from the end of the log, if the server does not say where the entry is. */
const PAGES = 10;
const PAGE_ENTRIES = 200;

/** The entry with the message's writer and number; `absent` if the log has none (after `after`, if that is set); null if that can't be told. */
export async function locate(requests: Requests, pending: Pending, seq: Seq | undefined): Promise<Entry | "absent" | null> {
  const { room, writer, n, after } = pending;
  const isOwn = (entry: Entry) => entry.writer === writer && entry.n === n;
  if (seq !== undefined)
    return seq <= (after ?? 0) ? "absent" : ((await requests.history(room, { around: seq }, 1)).entries.find(isOwn) ?? null);
  let before: Seq | undefined;
  for (let pages = 0; pages < PAGES; pages++) {
    const { entries } = await requests.history(room, before === undefined ? undefined : { before }, PAGE_ENTRIES);
    const own = entries.find(isOwn);
    before = entries[0]?.seq;
    if (own) return own;
    // If the server says that the number is used, the entry may be in a part of the log that can't be read.
    if (before === undefined) return isNumberUsed(pending) ? null : "absent";
    if (after !== undefined && before <= after + 1) return "absent";
  }
  return null;
}
