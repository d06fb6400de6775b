/** The entries of a thread: those that were loaded, and what the room has received since. Functions without side effects. */
import { isChange, threadOf, type Entry, type Seq } from "@rookery/sdk";

/**
 * The first message, its replies, and what is about them, in order. `live`: entries of the room, in order. Its replies are left out
 * unless `isComplete`: others may be missing before them.
 */
export function mergeThread(root: Seq, loaded: readonly Entry[], live: readonly Entry[], isComplete: boolean): Entry[] {
  const all = new Map(loaded.map((entry) => [entry.seq, entry]));
  for (const entry of live) {
    const known = all.get(entry.seq);
    const isAbout = isChange(entry) && entry.target !== undefined && all.has(entry.target);
    // The room has a message as it was sent, and perhaps not its edit or deletion.
    const isOlder = !entry.masked && (known?.edited_at !== undefined || !!known?.masked);
    if (!isOlder && (isAbout || known || entry.seq === root || (isComplete && threadOf(entry) === root))) all.set(entry.seq, entry);
  }
  return [...all.values()].sort((a, b) => a.seq - b.seq);
}
