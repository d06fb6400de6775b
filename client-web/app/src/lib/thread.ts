/** The entries of a thread: those that were loaded, and what the room has received since. Functions without side effects. */
import { isChange, threadOf, type Entry, type Seq } from "@rookery/sdk";

/** The first message, its replies, and what is about them, in order. `live`: consecutive entries of the room. */
export function mergeThread(root: Seq, loaded: readonly Entry[], live: readonly Entry[]): Entry[] {
  const all = new Map(loaded.map((entry) => [entry.seq, entry]));
  for (const entry of live) {
    const isAbout = isChange(entry) && entry.target !== undefined && all.has(entry.target);
    // The room has a message as it was sent, and perhaps not its edit.
    const isOlder = !entry.masked && all.get(entry.seq)?.edited_at !== undefined;
    if (!isOlder && (isAbout || all.has(entry.seq) || threadOf(entry) === root)) all.set(entry.seq, entry);
  }
  return [...all.values()].sort((a, b) => a.seq - b.seq);
}
