/** What an open inbox learns without a reload. The test takes the server's part. */
import { inThread, withMentions, type Entry, type ListedRoom, type PageOfLog } from "@rookery/sdk";
import { expect, onTestFinished, test, vi } from "vitest";
import { InboxFeed } from "../src/inbox/feed.svelte.js";
import { chat } from "../src/lib/chat.svelte.js";

vi.hoisted(() => {
  vi.useFakeTimers();
  const addEventListener = () => {};
  const page = {
    localStorage: null,
    addEventListener,
    document: { addEventListener },
    location: new URL("http://127.0.0.1/"),
    navigator: { userAgent: "" },
  };
  for (const [name, value] of Object.entries(page)) vi.stubGlobal(name, value);
});

const { rookery } = chat;
Object.defineProperty(rookery, "me", { value: "ada" });

const plain = (seq: number, text = "x"): Entry => ({ seq, at: seq, from: "bob", kind: "message", body: { text } });
const body = withMentions("x", { users: ["ada"] });
const serverHas = (...log: Entry[]) =>
  vi.spyOn(rookery.rest, "messages").mockImplementation(async (_, seqs) => ({ items: log.filter(({ seq }) => seqs.includes(seq)) }));

test("the mentions in a room that was joined on another device are items, also those in threads", async () => {
  const log: Entry[] = [
    plain(2),
    { ...plain(3), body },
    { ...plain(4), body },
    { ...plain(5), kind: "reply", target: 2, body: inThread(body) },
  ];
  serverHas(...log);
  const entries = vi.spyOn(rookery.rest, "entries").mockResolvedValue({ entries: log } as PageOfLog);
  const needThread = vi.fn();
  const feed = new InboxFeed(rookery, needThread);
  onTestFinished(feed.follow());

  rookery.connection["emit"]("frame", { type: "heads", rooms: [{ room: "new", head: 5, unread: 3 }] });
  const room = { id: "new", role: "member", durability: "durable", head: 5, read_seq: 1 } as ListedRoom;
  vi.spyOn(rookery, "room").mockReturnValue(room);
  for (let times = 0; times < 2; times++) rookery["emit"]("rooms", [room]);
  await vi.advanceTimersByTimeAsync(0);
  expect(feed.items.map(({ entry }) => entry.seq)).toEqual([5, 4, 3]);
  expect(needThread.mock.calls).toEqual([["new", 2]]);
  expect(entries).toHaveBeenCalledOnce();
});
