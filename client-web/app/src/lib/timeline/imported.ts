/** An import moves no read mark, so years of history can lie between the mark and the first unread message. */
import { isImported, isMessage, isOnlyInThread, type Entry, type ListedRoom, type Seq } from "@rookery/sdk";

const MOST_PAGES = 10;

/** The position before the room's first unread message, found by counting back from its head. The read mark if that is too far. */
export async function beforeUnread(
  { head, unread, read_seq }: Pick<ListedRoom, "head" | "unread" | "read_seq">,
  read: (before: Seq) => Promise<{ entries: readonly Entry[] }>,
): Promise<Seq> {
  let [position, left] = [head, unread];
  for (let pages = 0; left > 0 && position > read_seq && pages < MOST_PAGES; pages++) {
    for (const entry of [...(await read(position + 1)).entries].reverse()) {
      position = entry.seq - 1;
      if (isMessage(entry) && !entry.masked && !isImported(entry) && !isOnlyInThread(entry) && --left === 0) break;
    }
  }
  return left > 0 ? read_seq : Math.max(position, read_seq);
}
