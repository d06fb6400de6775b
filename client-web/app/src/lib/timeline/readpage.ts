/** Requests a page of messages. A server of 0.2.0 lacks that route, so the page is then made from older routes, without later reactions. */
import { isMessage, Refusal, type HistoryFrom, type Id, type Rest, type Seq, type TimelinePage, type TimelineQuery } from "@rookery/sdk";

/** Messages of a page: some five screens. */
const PAGE = 100;

export type Scope = Pick<TimelineQuery, "thread" | "replies" | "events">;

export async function readPage(rest: Rest, room: Id, scope: Scope, from?: HistoryFrom): Promise<TimelinePage> {
  try {
    return await rest.timeline(room, { ...from, limit: PAGE, ...scope });
  } catch (error) {
    if (!(error instanceof Refusal) || error.status !== 404) throw error;
    return scope.thread === undefined ? fromLog(rest, room, from) : wholeThread(rest, room, scope.thread);
  }
}

/** Its items include edits, reactions and deletions, as the timeline does. */
async function fromLog(rest: Rest, room: Id, from?: HistoryFrom): Promise<TimelinePage> {
  const { entries, ...log } = await rest.entries(room, from, PAGE);
  const [oldest, newest] = [entries[0]?.seq ?? 0, entries.at(-1)?.seq ?? log.head];
  const page = { ...log, older: oldest > log.first ? oldest : null, newer: newest < log.head ? newest : null, items: entries, quoted: [], users: [] };
  const seqs = entries.filter(isMessage).map(({ seq }) => seq);
  if (page.newer === null || !seqs.length) return page;
  // Ephemeral rooms have no threads.
  const [current, threads] = await Promise.all([rest.messages(room, seqs), rest.threads(room, oldest, newest).catch(() => null)]);
  const items = entries.map((entry) => {
    const thread = threads?.items.find(({ root }) => root === entry.seq);
    return { ...(current.items.find(({ seq }) => seq === entry.seq) ?? entry), ...(thread && { thread }) };
  });
  return { ...page, items };
}

/** That route pages only forwards. */
async function wholeThread(rest: Rest, room: Id, seq: Seq): Promise<TimelinePage> {
  const { incarnation, head, first } = await rest.entries(room, undefined, 1);
  let page = await rest.thread(room, seq, undefined, PAGE);
  const replies = [...page.entries];
  while (page.next && page.entries.length) {
    page = await rest.thread(room, seq, page.next, PAGE);
    replies.push(...page.entries);
  }
  const { root, following, read_seq } = page;
  return { room, incarnation, head, first, older: null, newer: null, items: replies.filter((reply) => reply.seq <= head), quoted: [], users: [], root, following, read_seq };
}
