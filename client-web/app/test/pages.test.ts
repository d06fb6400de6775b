/** The pages of a room after a restore that has kept the incarnation. */
import { expect, test } from "vitest";
import { emptyTimeline, textOf, type Entry, type Rookery, type Timeline } from "@rookery/sdk";
import { Pages } from "../src/lib/timeline/pages.svelte.js";
import { fromExcerpt, show } from "../src/lib/timeline/past.js";

const ROOM = "a".repeat(32);
const AT: Record<string, number> = { kept: 1, lost: 2, new: 3 };
const log = (texts: string[]): Entry[] =>
  texts.map((text, at) => ({ seq: at + 1, at: AT[text]!, from: ROOM, kind: "message", body: { text } }));

class Copied extends Pages {
  shown = (timeline: Timeline) => show(this.past, timeline);
  protected loaded(): void {}
}

/** The copy of the last visit, beside a timeline with the newest of these entries. */
function visit(texts: string[]) {
  const [head, entries] = [texts.length, log(texts).slice(-1)];
  const timeline: Timeline = { ...emptyTimeline(ROOM), incarnation: 1, live: true, head, base: head - 1, entries };
  const rookery = { timeline: () => timeline, timelines: { isOpen: () => false } } as unknown as Rookery;
  const pages = new Copied(rookery, ROOM, {}, fromExcerpt({ incarnation: 1, base: 0, first: 1, entries: log(["kept", "lost", "lost"]) }));
  return { pages, entries, shown: () => pages.shown(timeline).entries.map(textOf) };
}

test.each([
  [
    ["kept", "lost", "lost"],
    ["kept", "lost", "lost"],
  ],
  [["kept", "new", "new"], ["new"]],
  [["kept"], ["kept"]],
])("the copy of the last visit stays only if the log still has its end: %j", async (texts, expected) => {
  const { pages, entries, shown } = visit(texts);
  await pages.heard(entries);
  expect(shown()).toEqual(expected);
});

test("a reset removes the pages", async () => {
  const { pages, shown } = visit(["kept", "new", "new", "new"]);
  expect(shown()).toContain("lost");
  await pages.reset();
  expect(shown()).toEqual(["new"]);
});
