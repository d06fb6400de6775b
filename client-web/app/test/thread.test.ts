import { emptyTimeline, type Entry } from "@rookery/sdk";
import { expect, test } from "vitest";
import { Lines } from "../src/lib/timeline/lines.js";
import { fromExcerpt, NOTHING_SHOWN } from "../src/lib/timeline/past.js";
import { measureThread, showThread } from "../src/lib/threads/thread.js";

const entry = (seq: number, more: Partial<Entry>): Entry => ({ seq, at: seq, from: "bob", kind: "message", ...more }) as Entry;
const root = entry(1, { body: { text: "root" } });
const reply = (seq: number, text = `r${seq}`) => entry(seq, { kind: "reply", target: 1, body: { text, thread: true } });
const shown = (entries: Entry[]) => ({ ...NOTHING_SHOWN, entries, end: entries.at(-1)!.seq });
const timeline = (entries: Entry[]) => ({ ...emptyTimeline("room"), incarnation: 1, base: entries[0]!.seq - 1, entries });
const past = (entries: Entry[], end: number) => ({
  ...fromExcerpt({ incarnation: 1, base: 0, entries, first: 1 }),
  root: { ...root, thread: { replies: 2, last_seq: 5 } },
  end,
  since: 7,
  head: 7,
});

test("the room's replies continue a thread only when all earlier ones are loaded, and they and its reactions count at once", () => {
  const live = timeline([entry(8, { kind: "reaction", target: 2, body: { emoji: "👍" } }), reply(9), entry(10, {})]);
  for (const [pages, seqs] of [
    [past([reply(2)], 2), [1, 2]],
    [past([reply(2), reply(5)], 7), [1, 2, 5, 9]],
  ] as const) {
    const lines = new Lines({ me: "ada", unread: null, direct: false, thread: 1 });
    lines.update(showThread(pages, live));
    expect(lines.messages().map(({ seq }) => seq)).toEqual(seqs);
    expect(lines.message(2)!.reactions).toHaveLength(1);
    expect(measureThread(1, pages, showThread(pages, live), new Set())).toEqual({ size: 3, last: 9 });
  }
  expect(showThread(past([], 7), timeline([reply(9)]))).toMatchObject({ entries: [root], hasNewer: true });
});

test("the replies of blocked users don't count, and neither does a reply that has just been deleted", () => {
  const fromCy = (seq: number): Entry => ({ ...reply(seq), from: "cy" });
  const size = (pages: ReturnType<typeof past>, ...live: Entry[]) =>
    measureThread(1, pages, showThread(pages, timeline(live)), new Set(["cy"])).size;
  expect(size(past([fromCy(2), reply(5)], 7), fromCy(8)), "all replies are loaded").toBe(1);
  expect(size(past([reply(2)], 2), fromCy(8), reply(9)), "the server has counted two").toBe(3);
  expect(size(past([reply(2), reply(5)], 7), entry(8, { kind: "deletion", target: 2 }))).toBe(1);
});

test("an old copy in the room does not bring back a deleted reply", () => {
  const deleted = entry(2, { kind: "reply", target: 1, masked: "deleted" });
  expect(showThread(past([deleted], 7), timeline([reply(2)])).entries.slice(1)).toEqual([deleted]);
});

test("the lines of a thread mark its first unread reply, grow at their end, and follow a reply that is replaced", () => {
  const lines = new Lines({ me: "ada", unread: { after: 0, upto: 9 }, direct: false, thread: 1 });
  const entries = [root, reply(4)];
  lines.update(shown(entries));
  expect(lines.list.map(({ key }) => key)).toEqual(["top", "d1", "e1", "replies", "new", "e4"]);
  expect([lines.dayOf(0), lines.dayOf(5)?.key]).toEqual([undefined, "d1"]);
  expect(lines.update(shown([...entries, reply(9)]))).toBe(6);
  expect(lines.end).toBe(9);
  lines.update(shown([root, reply(4, "corrected"), reply(9)]));
  expect(lines.message(4)!.text).toBe("corrected");
});
