/** Finds mentions of everybody. The server's inbox lacks them, because each would cost a write for every member of its room. */
import { isImported, isOnlyInThread, mentionsOf, type Entry, type Id, type ListedRoom, type Rookery, type Seq } from "@rookery/sdk";
import type { FeedItem } from "../lib/inbox/feeditem.js";
import { readPage } from "../lib/timeline/readpage.js";

/** As long as the server's inbox keeps its items. */
const KEPT_MS = 30 * 86_400_000;
/** Hits of one search. Each room among them may need a request. */
const HITS = 25;
/** Pages of unread messages that are read in one room. The inbox shows later mentions as a count. */
const MOST_PAGES = 3;

export const isRoomMention = (entry: Entry, me: Id): boolean =>
  mentionsOf(entry).room && entry.from !== me && !isOnlyInThread(entry) && !isImported(entry);

/** A page of the search, without the messages in `known`. The query contains nothing that the user has written. */
export async function searchRoomMentions(
  rookery: Rookery,
  known: readonly FeedItem[],
  cursor: string | null = null,
): Promise<{ items: FeedItem[]; next: string | null; complete: boolean }> {
  const {
    items,
    next = null,
    complete,
  } = await rookery.rest.searchMessages("mentions:me -from:me", { sort: "newest", limit: HITS, cursor });
  const recent = items.filter(({ at }) => at > Date.now() - KEPT_MS);
  const byRoom = new Map<Id, Seq[]>();
  for (const { room, seq } of recent)
    if (!known.some((item) => item.room === room && item.entry.seq === seq)) byRoom.set(room, [...(byRoom.get(room) ?? []), seq]);
  const found = await Promise.all([...byRoom].map(([room, seqs]) => itemsAt(rookery, room, seqs)));
  return { items: found.flat(), next: recent.length < items.length ? null : next, complete };
}

/** Those among a room's unread messages. The search lacks the last seconds and all encrypted rooms, and a server may have none. */
export async function readRoomMentions(rookery: Rookery, { id, read_seq }: ListedRoom): Promise<FeedItem[]> {
  const found: FeedItem[] = [];
  let after: Seq | null = read_seq;
  for (let pages = 0; pages < MOST_PAGES && after !== null; pages++) {
    const { items, newer } = await readPage(rookery.rest, id, {}, { after });
    // In a page, an encrypted message comes without its edit applied.
    found.push(
      ...(await itemsAt(
        rookery,
        id,
        items.filter((entry) => isRoomMention(entry, rookery.me)).map(({ seq }) => seq),
      )),
    );
    after = newer;
  }
  return found;
}

async function itemsAt({ rest, me }: Rookery, room: Id, seqs: Seq[]): Promise<FeedItem[]> {
  const messages = seqs.length ? (await rest.messages(room, seqs)).items : [];
  return messages.filter((entry) => isRoomMention(entry, me)).map((entry) => ({ kind: "mention", room, entry }));
}
