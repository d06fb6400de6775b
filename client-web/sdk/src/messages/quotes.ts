/** Reads the messages that replies are about, where they are older than the timeline. */
import { Refusal } from "../protocol/refusal.js";
import type { Requests } from "../connection/requests.js";
import type { Rest } from "../rest/rest.js";
import type { Entry, Id, Seq } from "../protocol/wire.js";

/** Most messages of one request. */
const AT_ONCE = 100;

/** The two ways to read old messages. */
export interface QuoteSources {
  rest: Rest;
  requests: Requests;
}

/** Adds the first of the `missing` messages to `quoted`: null for those that can't be read. */
export async function loadQuotes(sources: QuoteSources, room: Id, missing: Seq[], quoted: Map<Seq, Entry | null>): Promise<void> {
  const seqs = missing.slice(0, AT_ONCE);
  const entries = await read(sources, room, seqs);
  for (const seq of seqs) quoted.set(seq, entries.find((entry) => entry.seq === seq) ?? null);
}

/** Messages as they are now. Older servers have them only as they were sent, one after the other. */
async function read({ rest, requests }: QuoteSources, room: Id, seqs: Seq[]): Promise<Entry[]> {
  try {
    return (await rest.messages(room, seqs)).items;
  } catch (error) {
    if (!(error instanceof Refusal) || error.status !== 404) throw error;
  }
  const entries: Entry[] = [];
  for (const seq of seqs) entries.push(...(await requests.history(room, { around: seq }, 1)).entries);
  return entries;
}
