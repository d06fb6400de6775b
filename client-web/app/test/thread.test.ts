import type { Entry } from "@rookery/sdk";
import { expect, test } from "vitest";
import { Lines } from "../src/lib/timeline/lines.js";
import { mergeThread } from "../src/lib/threads/thread.js";

const entry = (seq: number, more: Partial<Entry>): Entry => ({ seq, at: seq, from: "bob", kind: "message", ...more }) as Entry;
const root = entry(1, { body: { text: "root" } });
const reply = (seq: number, text = `r${seq}`) => entry(seq, { kind: "reply", target: 1, body: { text, thread: true } });
const seqs = (entries: Entry[]) => entries.map(({ seq }) => seq);
const shown = (entries: Entry[]) => ({ base: 0, entries, hole: null, ahead: [], hasOlder: false, hasNewer: false, blank: false });

test("the room's replies continue a thread only when all earlier ones are loaded, and its reactions count at once", () => {
  const live = [entry(8, { kind: "reaction", target: 2, body: { emoji: "👍" } }), reply(9), entry(10, {})];
  expect(seqs(mergeThread(1, [root, reply(2)], live, false))).toEqual([1, 2, 8]);
  expect(seqs(mergeThread(1, [root, reply(2)], live, true))).toEqual([1, 2, 8, 9]);
});

test("an old copy in the room does not bring back a deleted reply", () => {
  const deleted = entry(2, { kind: "reply", target: 1, masked: "deleted" });
  expect(mergeThread(1, [root, deleted], [reply(2)], true)).toEqual([root, deleted]);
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
