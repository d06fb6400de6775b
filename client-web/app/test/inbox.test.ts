import { NOTICES_BOT, type Entry, type FollowedThread, type InboxState, type ListedRoom, type ScheduledItem } from "@rookery/sdk";
import { expect, test } from "vitest";
import { itemsOf, type Filter, type Item, type Sources } from "../src/inbox/items.js";
import { InboxOrder } from "../src/inbox/order.js";
import { remindersOf } from "../src/inbox/reminders.js";
import type { FeedItem } from "../src/lib/inbox/feeditem.js";
import { Overrides, stateOf } from "../src/lib/inbox/overrides.js";

const room = (id: string, more: Partial<ListedRoom> = {}) =>
  ({ id, role: "member", head: 20, read_seq: 10, unread: 0, mentions: 0, last: null, ...more }) as ListedRoom;
const entry = (seq: number, more: Partial<Entry> = {}): Entry => ({
  seq,
  at: seq,
  from: "bob",
  kind: "message",
  body: { text: "x" },
  ...more,
});
const inThread = (seq: number): Entry => entry(seq, { kind: "reply", target: 1, body: { text: "x", thread: true } });
const mention = (one: Entry, id = "yard"): FeedItem => ({ kind: "mention", room: id, entry: one });
const thread = (last: number, read_seq: number): FollowedThread => ({
  room: "yard",
  root: entry(1),
  last: inThread(last),
  replies: 2,
  unread: Number(last > read_seq),
  read_seq,
});

/** The keys of the items; those of new ones end with a star. */
const shown = (filter: Filter, sources: Partial<Sources>): string[] =>
  itemsOf(filter, {
    me: "ada",
    listed: [],
    rooms: [room("yard")],
    threads: [],
    drafts: [],
    opened: new Set(),
    overrides: new Overrides(),
    reminders: [],
    countFor: ({ mentions }) => mentions,
    ...sources,
  }).map(({ key, isNew }) => `${key}${isNew ? "*" : ""}`);
const states = (...all: [Entry, boolean][]) => new Overrides(all.map(([one, unread]) => stateOf("yard", one, "ada", unread)));

test("a mention is new until the read mark of its room or its thread has passed it", () => {
  const listed = [entry(12), entry(9), inThread(5), inThread(3)].map((one) => mention(one));
  expect(shown("mention", { listed, threads: [thread(5, 4)] })).toEqual([
    "mention yard 12*",
    "mention yard 5*",
    "mention yard 9",
    "mention yard 3",
  ]);
  expect(shown("mention", { listed: [mention(inThread(15))] }), "in a thread that the user does not follow").toEqual(["mention yard 15"]);
});

test("a thread whose last reply is listed as a mention appears once", () => {
  const sources = { listed: [mention(inThread(5))], threads: [thread(5, 4)] };
  expect(shown("all", sources)).toEqual(["mention yard 5*"]);
  expect(shown("thread", sources)).toEqual(["thread yard 1*"]);
});

test("a room stands for the mentions that the server does not list", () => {
  const rooms = [room("yard", { mentions: 1 }), room("shed", { mentions: 2 }), room("cellar", { role: null })];
  const listed = [mention(entry(12)), mention(entry(11), "shed")];
  expect(shown("all", { rooms, listed }).sort()).toEqual(["invitation cellar*", "mention shed 11*", "mention yard 12*", "room shed*"]);
});

test("reactions are new until the read mark has passed them, and rooms that the user has left have no items", () => {
  const listed = [14, 12].map((seq): FeedItem => ({ kind: "reaction", room: "yard", entry: entry(seq, { kind: "reaction", target: 2 }) }));
  expect(shown("all", { listed: [...listed, mention(entry(13), "left")], rooms: [room("yard", { read_seq: 12 })] })).toEqual([
    "reaction yard 14*",
    "reaction yard 12",
  ]);
});

test("an item's own state counts instead of the read mark, and the newest of the new items comes first", () => {
  const listed = [15, 13, 9, 8].map((seq) => mention(entry(seq)));
  expect(shown("mention", { listed, overrides: states([entry(15), false], [entry(8), true]) })).toEqual([
    "mention yard 13*",
    "mention yard 8*",
    "mention yard 15",
    "mention yard 9",
  ]);
});

test("a reaction that is ticked off leaves the others new", () => {
  const listed = [14, 12].map((seq): FeedItem => ({ kind: "reaction", room: "yard", entry: entry(seq, { kind: "reaction", target: 2 }) }));
  expect(shown("all", { listed, overrides: states([listed[0]!.entry, false]) })).toEqual(["reaction yard 12*", "reaction yard 14"]);
});

test("when the mention that ends a thread is ticked off, the thread appears only if other replies are unread", () => {
  const tick = { room: "yard", states: [stateOf("yard", inThread(5), "ada", false)] };
  const sources = { listed: [mention(inThread(5))], overrides: new Overrides([], [tick]) };
  expect(shown("all", { ...sources, threads: [thread(5, 4)] })).toEqual(["mention yard 5"]);
  expect(shown("all", { ...sources, threads: [{ ...thread(5, 3), unread: 2 }] })).toEqual(["thread yard 1*", "mention yard 5"]);
});

test("a thread that is read is new among the threads while one of its mentions is", () => {
  const sources = { listed: [mention(inThread(3))], threads: [thread(5, 5)], overrides: states([inThread(3), true]) };
  expect(shown("thread", sources)).toEqual(["thread yard 1*"]);
  expect(shown("all", sources)).toEqual(["mention yard 3*", "thread yard 1"]);
});

test("a due reminder takes the place of its notice, and is listed once", () => {
  const due: ScheduledItem = {
    id: "a",
    type: "reminder",
    state: "due",
    room: "yard",
    target: 3,
    at: 1,
    notice: { room: "notices", seq: 11 },
  };
  const notice: InboxState = {
    kind: "message",
    room: "notices",
    unread: true,
    entry: entry(11, { from: NOTICES_BOT, body: { notice: { type: "reminder", room: "yard", seq: 3 } } }),
  };
  const reminders = remindersOf([due, { ...due, id: "b", state: "waiting" }], [notice], []);
  expect(reminders).toMatchObject([{ id: "a", room: "yard", target: 3 }]);
  expect(shown("all", { reminders, rooms: [room("notices")], countFor: () => 1 })).toEqual(["reminder notices 11*"]);
  expect(shown("all", { reminders, rooms: [room("notices")], countFor: () => 2 }), "with another notice").toContain("room notices*");
  expect(remindersOf([], [notice], []), "finished, and made new again").toMatchObject([{ room: "yard", target: 3 }]);
  expect(remindersOf([], [{ ...notice, unread: false }], []), "finished elsewhere").toEqual([]);
  expect(remindersOf([], [], reminders), "finished in this list").toMatchObject([{ id: undefined, target: 3 }]);
});

test("an item that was opened stays when it is read or answered", () => {
  const threads = [{ ...thread(5, 5), last: { ...inThread(5), from: "ada" } }];
  expect(shown("all", { threads })).toEqual([]);
  expect(shown("all", { threads, opened: new Set(["room yard", "thread yard 1"]) })).toEqual(["room yard", "thread yard 1"]);
});

test("a thread with a draft is listed once, whether the user follows it or not", () => {
  const drafts = [
    { room: "yard", root: 1 },
    { room: "yard", root: 7 },
    { room: "left", root: 2 },
  ];
  expect(shown("thread", { threads: [thread(5, 5)], drafts })).toEqual(["thread yard 7", "thread yard 1"]);
});

test("reading moves no item, arrivals come first, and older pages come last", () => {
  const order = new InboxOrder();
  const item = (name: string): Item => ({
    key: name[0]!,
    kind: "thread",
    room: room("yard"),
    entry: entry(Number(name[0])),
    isNew: name.endsWith("*"),
  });
  const ordered = (names: string, current?: string): string =>
    order
      .of(names.split(" ").map(item), current)
      .map(({ key }) => key)
      .join(" ");
  expect(ordered("3* 5 4")).toBe("3 5 4");
  expect(ordered("5 4 3")).toBe("3 5 4");
  expect(ordered("6* 7 5 4 3 1")).toBe("6 7 3 5 4 1");
  expect(ordered("6* 5* 4* 7 3 1", "5"), "unread again, and 5 is open").toBe("4 6 7 3 5 1");
  order.hold("3");
  expect(ordered("6* 5* 4* 3* 7 1"), "the user has made 3 new again").toBe("4 6 7 3 5 1");
});
