import { inThread, withMentions, type Entry, type FollowedThread } from "@rookery/sdk";
import { expect, test } from "vitest";
import { isItem, itemsIn, Overrides, requestOf, stateOf, type ItemState } from "../src/lib/inbox/overrides.js";

const said = (seq: number, more: Partial<Entry> = {}): Entry => ({
  seq,
  at: seq,
  from: "bob",
  kind: "message",
  body: { text: "x" },
  ...more,
});
const mention = (seq: number): Entry => said(seq, { body: withMentions("x", { users: ["ada"] }) });
const reply = (seq: number, root = 1, alsoInRoom = false): Entry =>
  said(seq, { kind: "reply", target: root, body: inThread(mention(seq).body!, alsoInRoom) });
const isNew = (entry: Entry) => stateOf("yard", entry, "ada", true);
const isDone = (entry: Entry) => stateOf("yard", entry, "ada", false);
const YARD = { id: "yard", read_seq: 10 };

test("counts have the new items before the read mark once", () => {
  const overrides = new Overrides([
    isNew(mention(4)),
    isNew(said(5)),
    isDone(mention(6)),
    isNew(mention(12)),
    isDone(mention(13)),
    isDone(said(14)),
    isNew(reply(7)),
    isDone(reply(15)),
  ]);
  const counts = (unread: number, mentions: number, more = {}) => overrides.counts({ ...YARD, head: 20, unread, mentions, ...more });
  expect(counts(5, 2), "the view has counted them").toEqual({ unread: 5, mentions: 2 });
  expect(counts(0, 0, { read_seq: 20 }), "after the mark has moved").toEqual({ unread: 3, mentions: 2 });
  expect(counts(0, 0), "a count that is too low hides no new item").toEqual({ unread: 2, mentions: 1 });
  expect(counts(3, 0, { id: "shed" })).toEqual({ unread: 3, mentions: 0 });
  expect(overrides.kept("yard", 4), "the count of `Mark unread` has message 5 already").toHaveLength(1);
  const renewed = new Overrides([], [{ room: "yard", states: [isNew(mention(4))] }]);
  expect(renewed.counts({ ...YARD, head: 20, unread: 3, mentions: 1 }), "a change that waits").toEqual({ unread: 4, mentions: 2 });
});

const COUNTED = { ...YARD, head: 20, unread: 5, mentions: 2 };

test("counts follow only the ticks that the server has not confirmed, and their undoing", () => {
  const confirmed = [isDone(mention(13)), isDone(said(14))];
  const countsWith = (...states: ItemState[]) => new Overrides(confirmed, [{ room: "yard", states }]).counts(COUNTED);
  expect(countsWith()).toEqual({ unread: 5, mentions: 2 });
  expect(countsWith(isDone(mention(6)), isDone(mention(12)), isDone(mention(13)), isDone(reply(15)))).toEqual({ unread: 4, mentions: 1 });
  expect(countsWith(isNew(mention(13)))).toEqual({ unread: 6, mentions: 3 });
});

test("a span that is ticked off leaves only later messages unread, until that is undone", () => {
  const [tick, undo] = [false, true].map((unread) => ({ room: "yard", span: { after: 10, upto: 19, unread } }));
  const overrides = new Overrides([], [tick!]);
  expect([overrides.counts(COUNTED), overrides.isNew("yard", mention(12))]).toEqual([{ unread: 1, mentions: 1 }, false]);
  expect(new Overrides([], [tick!, undo!]).counts(COUNTED)).toEqual({ unread: 5, mentions: 2 });
});

test("a thread counts once, for unread replies that are not done or for new items", () => {
  const thread = { room: "yard", root: said(1), unread: 2, read_seq: 5 } as FollowedThread;
  const overrides = new Overrides([
    isDone(reply(4)),
    isDone(reply(6)),
    isNew(reply(3)),
    isNew(reply(8, 2)),
    isNew(reply(9, 2)),
    isNew(reply(11, 7, true)),
  ]);
  expect(overrides.withTicks(thread).unread, "the server has left out what is confirmed").toBe(2);
  expect(new Overrides([], [{ room: "yard", states: [isDone(reply(4)), isDone(reply(6))] }]).withTicks(thread).unread).toBe(1);
  expect(overrides.withKeptThreads([thread])).toEqual([
    { room: "yard", seq: 1 },
    { room: "yard", seq: 2 },
  ]);
});

test("an unconfirmed `keep` covers its range in its room or thread, except what is done", () => {
  const overrides = new Overrides(
    [isDone(mention(12))],
    [{ room: "yard", keep: { after: 10, upto: 20 }, kept: [isNew(mention(12)), isNew(mention(13))] }],
  );
  expect([10, 11, 12, 13, 20, 21].map((seq) => overrides.isNew("yard", mention(seq)))).toEqual([
    undefined,
    true,
    false,
    true,
    true,
    undefined,
  ]);
  expect(overrides.isNew("yard", reply(15))).toBeUndefined();
  expect(overrides.isNew("shed", mention(15))).toBeUndefined();
  expect(overrides.lastKept("yard")).toBe(20);
});

test("changes apply in their order, and marking a room as read leaves later items new", () => {
  const overrides = new Overrides(
    [isNew(mention(3)), isNew(reply(4)), isNew(mention(30))],
    [
      { room: "yard", keep: { after: 10, upto: 20 } },
      { room: "yard", doneUpto: 25 },
      { room: "yard", states: [isNew(mention(5))] },
    ],
  );
  expect(overrides.all.map(({ seq }) => seq)).toEqual([30, 5]);
  expect(overrides.isNew("yard", mention(15))).toBeUndefined();
  expect(new Overrides([isDone(mention(30))]).lastKept("yard")).toBe(0);
});

test("items are other users' mentions and replies to the user", () => {
  const own = said(1, { from: "ada" });
  const everybody = withMentions("x", { room: true });
  expect(
    [mention(2), said(2, { body: everybody }), reply(2), said(2, { kind: "reply", target: 1 })].map((one) => isItem(one, "ada", [own])),
  ).toEqual([true, true, true, true]);
  const others = [
    said(2),
    { ...mention(2), from: "ada" },
    said(2, { kind: "reply", target: 1, body: inThread(everybody) }),
    said(2, { kind: "reaction", target: 1 }),
  ];
  expect(others.map((one) => isItem(one, "ada", [own]))).toEqual([false, false, false, false]);
  expect(isItem(said(2, { kind: "reply", target: 1 }), "ada", [said(1)])).toBe(false);
  expect(isItem(said(2, { kind: "reply", target: 1 }), "ada"), "its target is not loaded").toBeUndefined();
});

test("a range is known to have no items only if all of it is loaded", () => {
  const shown = { base: 10, end: 20, hasOlder: true, blank: false, entries: [mention(11), said(12), reply(13), mention(20)] };
  expect(itemsIn({ after: 11, upto: 19 }, shown, "ada")).toEqual({ entries: [], isComplete: true });
  expect(itemsIn({ after: 10, upto: 20, thread: 1 }, shown, "ada").entries).toEqual([reply(13)]);
  expect(itemsIn({ after: 9, upto: 12 }, shown, "ada")).toEqual({ entries: [mention(11)], isComplete: false });
  expect(itemsIn({ after: 12, upto: 21 }, shown, "ada").isComplete).toBe(false);
});

test("a request has only the parts of its change", () => {
  expect(requestOf({ room: "yard", doneUpto: 3 })).toEqual({ done_upto: 3 });
  expect(
    requestOf({ room: "yard", keep: { after: 1, upto: 5 }, kept: [isNew(mention(2))], states: [isDone(mention(3)), isNew(mention(9))] }),
  ).toEqual({ keep: { after: 1, upto: 5 }, done: [3], unread: [9] });
});
