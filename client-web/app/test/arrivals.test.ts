import type { Entry } from "@rookery/sdk";
import { expect, test } from "vitest";
import { Arrivals } from "../src/lib/timeline/arrivals.js";
import { Lines, type LineOptions } from "../src/lib/timeline/lines.js";
import { NOTHING_SHOWN } from "../src/lib/timeline/past.js";

const MESSAGE = { kind: "message", body: { text: "build failed" } } as const;
const REACTION = { kind: "reaction", target: 1, body: { emoji: "👍" } } as const;
const OPTIONS: LineOptions = { me: "ada", unread: null, direct: false };

/** Returns a function that adds entries to a list, and returns the positions of the arrivals. */
function list() {
  const [lines, arrivals] = [new Lines(OPTIONS), new Arrivals()];
  let entries: Entry[] = [];
  return (added: Pick<Entry, "kind" | "body">[], { hasNewer = false, unread = OPTIONS.unread } = {}): number[] => {
    entries = [...entries, ...added.map((more, at) => ({ seq: entries.length + at + 1, at: 0, from: "bob", ...more }))];
    const shown = { ...NOTHING_SHOWN, entries, end: entries.length, hasNewer, blank: false };
    return arrivals.take(lines.list, lines.update(shown, { ...OPTIONS, unread }), shown, true).map(({ seq }) => seq);
  };
}

test("each new message arrives once, also when earlier lines change with it", () => {
  const add = list();
  expect(add([MESSAGE]), "the first page").toEqual([]);
  expect(add([MESSAGE, MESSAGE])).toEqual([2, 3]);
  expect(add([REACTION, MESSAGE])).toEqual([5]);
  expect(add([MESSAGE], { unread: { after: 5, upto: Infinity } })).toEqual([6]);
  expect(add([REACTION])).toEqual([]);
});

test("the pages between an old message and the end are no arrivals", () => {
  const add = list();
  expect([add([MESSAGE], { hasNewer: true }), add([MESSAGE]), add([MESSAGE])]).toEqual([[], [], [3]]);
});
