/** What an open inbox learns without a reload. The test takes the server's part. */
import "./stubpage.js";
import { inThread, withMentions, type Entry, type InboxItem, type ListedRoom, type PageOfLog } from "@rookery/sdk";
import { expect, onTestFinished, test, vi } from "vitest";
import { InboxFeed } from "../src/inbox/feed.svelte.js";
import { chat } from "../src/lib/chat.svelte.js";
import { LISTED } from "../src/lib/state/client.js";
import { replaceItems } from "./view.js";

const { rookery } = chat;
Object.defineProperty(rookery, "me", { value: "ada" });
chat.started = true;

const plain = (seq: number, text = "x"): Entry => ({ seq, at: seq, from: "bob", kind: "message", body: { text } });
const body = withMentions("x", { users: ["ada"] });
const serverHas = (...log: Entry[]) =>
  vi.spyOn(rookery.rest, "messages").mockImplementation(async (_, seqs) => ({ items: log.filter(({ seq }) => seqs.includes(seq)) }));

test("the mentions of everybody in a room that was joined on another device are items, beside those of the view", async () => {
  const log: Entry[] = [
    plain(2),
    { ...plain(3), body: withMentions("x", { room: true }) },
    { ...plain(4), body },
    { ...plain(5), kind: "reply", target: 2, body: inThread(body) },
  ];
  serverHas(...log);
  const entries = vi.spyOn(rookery.rest, "entries").mockResolvedValue({ entries: log } as PageOfLog);
  const feed = new InboxFeed(rookery);
  feed.include(log.slice(2).map((entry) => ({ kind: "mention", room: "new", entry, unread: true })));
  onTestFinished(feed.follow());

  rookery["emit"]("heads", [{ room: "new", head: 5, unread: 3 }]);
  const room = { id: "new", role: "member", durability: "durable", head: 5, read_seq: 1 } as ListedRoom;
  vi.spyOn(rookery, "room").mockReturnValue(room);
  for (let times = 0; times < 2; times++) rookery["emit"]("rooms", [room]);
  await vi.advanceTimersByTimeAsync(0);
  expect(feed.items.map(({ entry }) => entry.seq)).toEqual([5, 4, 3]);
  expect(entries).toHaveBeenCalledOnce();
});

test("a reaction that is taken back leaves the inbox, and a mention that the view no longer has stays", () => {
  const feed = new InboxFeed(rookery);
  feed.include((["mention", "reaction"] as const).map((kind, at) => ({ kind, room: "yard", entry: plain(at + 1), unread: true })));
  feed.include([]);
  expect(feed.items.map(({ kind }) => kind)).toEqual(["mention"]);
});

/** An open inbox whose view has the newest of these mentions. */
async function openWithMentions(count: number) {
  const all = Array.from({ length: count }, (_, at): InboxItem => ({
    kind: "mention",
    room: "yard",
    entry: { ...plain(count - at), body },
    unread: true,
  }));
  const [first, older] = [all.slice(0, LISTED.inbox), all.slice(LISTED.inbox)];
  replaceItems(rookery, "inbox/", Object.fromEntries(first.map((item) => [`inbox/yard/${item.entry.seq}`, item])));
  vi.spyOn(rookery.rest, "inbox").mockImplementation(async (cursor) => (cursor ? { items: older } : { items: first, next: "older" }));
  const feed = new InboxFeed(rookery);
  feed.include(first);
  await feed.load();
  return feed;
}

test("the items after those of a full view are loaded on request", async () => {
  vi.spyOn(rookery.rest, "searchMessages").mockResolvedValue({ items: [], complete: true });
  const feed = await openWithMentions(LISTED.inbox + 10);
  expect([feed.items.length, feed.hasMore]).toEqual([LISTED.inbox, true]);
  await feed.loadMore();
  expect([feed.items.length, feed.hasMore]).toEqual([LISTED.inbox + 10, false]);
});

test("a request for more skips the pages of the search that add nothing", async () => {
  const search = vi.spyOn(rookery.rest, "searchMessages").mockResolvedValue({ items: [], complete: true });
  for (const next of ["2", "3", "4"]) search.mockResolvedValueOnce({ items: [], complete: true, next });
  const feed = await openWithMentions(1);
  expect(feed.hasMore).toBe(true);
  await feed.loadMore();
  expect(feed.hasMore).toBe(false);
});
