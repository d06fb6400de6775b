import type { Entry } from "@rookery/sdk";
import { expect, test } from "vitest";
import { withKnown } from "../src/lib/timeline/offline.js";
import { NOTHING_SHOWN, type Shown } from "../src/lib/timeline/past.js";

const said = (seq: number): Entry => ({ seq, at: seq, from: "bob", kind: "message", body: { text: "x" } });
const COPIED: Shown = { ...NOTHING_SHOWN, blank: false, hasOlder: true, base: 8, end: 10, entries: [said(9), said(10)] };
const outline = ({ entries, hole, ahead, end }: Shown) => ({ seqs: [...entries, ...ahead].map(({ seq }) => seq), hole, end });

test("a message that follows the copy directly is shown, and can be read", () => {
  expect(outline(withKnown(COPIED, [said(11), said(10), said(11)], undefined, 10))).toEqual({ seqs: [9, 10, 11], hole: null, end: 11 });
});

test("a message after missing entries is shown, and can be read only if those are read", () => {
  const shown = { seqs: [9, 10, 14], hole: { after: 10, upto: 13 } };
  expect(outline(withKnown(COPIED, [said(14)], undefined, 12))).toEqual({ ...shown, end: 10 });
  expect(outline(withKnown(COPIED, [said(14)], undefined, 13))).toEqual({ ...shown, end: 14 });
});

test("a room without a copy shows what is known, below the note that more is missing", () => {
  const shown = withKnown(NOTHING_SHOWN, [said(7), said(4)], undefined, 2);
  expect([outline(shown), shown.blank, shown.hasOlder]).toEqual([{ seqs: [4, 7], hole: null, end: 0 }, true, true]);
});

test("an earlier message is shown only if the user has asked for it, and an encrypted one never", () => {
  expect(withKnown(COPIED, [said(3), null, { ...said(11), sealed: {} }], undefined, 10)).toBe(COPIED);
  expect(outline(withKnown(COPIED, [said(3), said(4)], 3, 10)).seqs).toEqual([3, 9, 10]);
});
