/** Reads the messages that replies are about, where they are older than the timeline. */
import type { ConversationsSources } from "./conversations.js";
import { Refusal } from "./refusal.js";
import type { Entry, Id, Seq } from "./wire.js";

/** Most messages of one request. */
const AT_ONCE = 100;

/** Adds the first of the `missing` messages to `quoted`: null for those that can't be read. */
export async function loadQuotes(sources: ConversationsSources, room: Id, missing: Seq[], quoted: Map<Seq, Entry | null>): Promise<void> {
  const seqs = missing.slice(0, AT_ONCE);
  const entries = await read(sources, room, seqs);
  for (const seq of seqs) quoted.set(seq, entries.find((entry) => entry.seq === seq) ?? null);
}

/** Messages as they are now. Older servers have them only as they were sent, one after the other. */
async function read({ rest, requests }: ConversationsSources, room: Id, seqs: Seq[]): Promise<Entry[]> {
  try {
    return (await rest.messages(room, seqs)).items;
  } catch (error) {
    if (!(error instanceof Refusal) || error.status !== 404) throw error;
  }
  const entries: Entry[] = [];
  for (const seq of seqs) entries.push(...(await requests.history(room, { around: seq }, 1)).entries);
  return entries;
}
