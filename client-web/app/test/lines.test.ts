import { describe, expect, test } from "vitest";
import { emptyTimeline, OPERATOR, type Entry, type PendingMessage, type Timeline } from "@rookery/sdk";
import { streamedKey, type Unfinished } from "@rookery/sdk/streamed";
import {
  intentOf,
  Lines,
  splitSentence,
  type EventsLine,
  type Happening,
  type Line,
  type LineOptions,
  type MessageLine,
} from "../src/lib/timeline/lines.js";
import { countJoins } from "../src/lib/timeline/joins.js";
import { threadInRoom } from "../src/lib/threads/thread.js";
import { fromExcerpt, fromPage, show, type Past } from "../src/lib/timeline/past.js";
import { en } from "../src/texts/en.js";
import { inkOn, initials } from "../src/lib/people/colour.js";

const DAY = 86_400_000;
/** Noon, so that no time zone moves it to another day. */
const NOON = new Date(2026, 5, 1, 12).getTime();
const [ada, bob] = ["a".repeat(32), "b".repeat(32)];
const entry = (seq: number, from: string, text: string, more: Partial<Entry> = {}): Entry => ({
  seq,
  at: NOON + seq * 1000,
  from,
  kind: "message",
  body: { text },
  ...more,
});
const timeline = (entries: Entry[], more: Partial<Timeline> = {}): Timeline => ({
  ...emptyTimeline("r".repeat(32)),
  incarnation: 1,
  base: (entries[0]?.seq ?? 1) - 1,
  entries,
  ...more,
});
const past = (entries: Entry[], more: Partial<Past> = {}): Past => ({
  ...fromExcerpt({ incarnation: 1, base: (entries[0]?.seq ?? 1) - 1, entries, first: 1 }),
  ...more,
});

function build(entries: Entry[], options: Partial<LineOptions> = {}, more: Partial<Timeline> = {}): Lines {
  const lines = new Lines({ me: ada, unread: null, direct: false, ...options });
  lines.update(show(null, timeline(entries, more)));
  return lines;
}
/** Without the top of the list. */
const types = (lines: Lines) => lines.list.slice(1).map((line) => line.type);
const messages = (lines: Lines) => lines.list.filter((line): line is MessageLine => line.type === "message");
const pending = (local: string, kind: string, more: Partial<PendingMessage> = {}): PendingMessage => ({
  local,
  room: "r".repeat(32),
  kind,
  body: { text: local },
  createdAt: NOON,
  bytes: 20,
  state: "queued",
  wires: 0,
  attempts: 0,
  notBefore: 0,
  sentAt: 0,
  ...more,
});

describe("the lines of a room", () => {
  test("the messages and reactions of a user go when the user is erased", () => {
    const reaction = entry(4, bob, "", { kind: "reaction", target: 1, body: { emoji: "👍" } });
    const shown = show(
      null,
      timeline([entry(1, ada, "Mine"), entry(2, bob, "Secret"), entry(3, bob, "Secret, too", { kind: "edit", target: 2 }), reaction]),
    );
    const lines = build([]);
    lines.update(shown);
    lines.update(shown, { me: ada, unread: null, direct: false, erased: new Set([bob]) });
    expect(messages(lines)).toMatchObject([{ text: "Mine", reactions: [] }, { masked: "erased" }]);
    expect(JSON.stringify(lines.list)).not.toContain("Secret");
  });

  test("a change by the operator names no user", () => {
    const body = { user: bob, change: "role", role: "owner", by_administrator: true };
    const line = build([entry(1, OPERATOR, "", { kind: "membership", body })]).list.at(-1) as EventsLine;
    expect(en.happened(line.events[0]!.what, OPERATOR, () => "Bob")).toBe("The server's operator made Bob an owner of this room");
  });

  test("a backend's room shows that an agent has joined, but not the agent's role", () => {
    const member = (seq: number, change: string) => entry(seq, ada, "", { kind: "membership", body: { user: bob, change, role: "admin" } });
    const line = build([entry(1, ada, "Help"), member(2, "joined"), member(3, "role")], { isManaged: true }).list.at(-1) as EventsLine;
    expect(line.events.map(({ seq }) => seq)).toEqual([2]);
  });

  test("what an administrator of the server has done has a line of its own, and names them", () => {
    const joined = (seq: number, user: string, more = {}) =>
      entry(seq, ada, "", { kind: "membership", body: { user, change: "joined", ...more } });
    const lines = build([
      joined(1, bob),
      joined(2, ada, { by_administrator: true }),
      joined(3, bob, { by_administrator: true }),
      joined(4, bob),
      joined(5, ada),
    ]);
    const told = lines.list.flatMap((line) =>
      line.type === "events" ? [line.events.map(({ what, from }) => en.happened(what, from, (user) => user[0]!))] : [],
    );
    expect(told).toEqual([
      ["b joined"],
      ["a joined, using their rights as an administrator of this server"],
      ["a, an administrator of this server, added b"],
      ["b joined", "a joined"],
    ]);
  });

  test("an administrator whose name the reader can't load is described without one", () => {
    const events: Happening[] = [{ type: "membership", change: "joined", user: bob, authority: "administrator" }, { type: "settings" }];
    expect(events.map((what) => en.happened(what, ada, (user) => (user === bob ? "Bob" : "…"), false))).toEqual([
      "An administrator of this server added Bob",
      "Somebody changed the room's settings",
    ]);
  });

  test("have the files of a message, as its last edit keeps them, and none after its deletion", () => {
    const files = ["a", "b"].map((id) => ({ id, name: `${id}.png`, type: "image/png", size: 1 }));
    const edits = [
      entry(1, ada, "x", { body: { text: "x", files } }),
      entry(2, ada, "", { kind: "edit", target: 1, body: { text: "y", files: files.slice(1) } }),
    ];
    expect(messages(build(edits))[0]).toMatchObject({
      text: "y",
      files: [{ id: "b" }],
      versions: [{ text: "x", files: [{ id: "a" }, { id: "b" }] }],
    });
    expect(messages(build([...edits, entry(3, ada, "", { kind: "deletion", target: 1, body: {} })]))).toEqual([]);
    expect(build([]).pending([pending("p", "message", { body: { text: "", files } })])[0]!.files).toHaveLength(2);
  });

  test("begin with the day, and messages of one author share a heading", () => {
    const lines = build([entry(1, ada, "a"), entry(2, ada, "b"), entry(3, bob, "c"), entry(4, bob, "d", { at: NOON + DAY })]);
    expect(types(lines)).toEqual(["day", "message", "message", "message", "day", "message"]);
    expect(messages(lines).map((line) => line.heading)).toEqual([true, false, true, true]);
  });

  test("show the author again after five minutes, and in a long run of messages", () => {
    const slow = build([0, 2, 4, 6, 8].map((minutes, index) => entry(index + 1, bob, "x", { at: NOON + minutes * 60_000 })));
    expect(messages(slow).map((line) => line.heading)).toEqual([true, false, false, true, false]);
    const fast = build(Array.from({ length: 40 }, (_, index) => entry(index + 1, bob, "x")));
    expect(messages(fast).filter((line) => line.heading).length).toBeGreaterThan(2);
  });

  test("a reaction that comes back stands last, has its colours, and is none if it is too long for an emoji", () => {
    const react = (seq: number, from: string, emoji: string, remove = false) =>
      entry(seq, from, "", { kind: "reaction", target: 1, body: { emoji, remove } });
    const all = [
      react(2, ada, "👍"),
      react(3, ada, "❤"),
      react(4, bob, "❤️"),
      react(5, ada, "👍", true),
      react(6, bob, "👍"),
      react(7, bob, "x".repeat(33)),
      react(8, bob, ""),
    ];
    expect(messages(build([entry(1, ada, "x"), ...all]))[0]!.reactions).toEqual([
      { emoji: "❤️", users: [ada, bob] },
      { emoji: "👍", users: [bob] },
    ]);
    expect(messages(build([entry(1, ada, "x", { masked: "erased" }), ...all]))[0]!.reactions).toEqual([]);
  });

  test("a new entry changes only the lines that it is about", () => {
    const entries = [entry(1, ada, "a"), entry(2, bob, "b"), entry(3, bob, "c")];
    const lines = build(entries);
    const before = [...lines.list];
    const react = entry(4, ada, "", { kind: "reaction", target: 2, body: { emoji: "👍" } });
    expect(lines.update(show(null, timeline([...entries, react])))).toBe(3);
    expect(lines.list.map((line, at) => line === before[at])).toEqual([true, true, true, false, true]);
    expect(lines.update(show(null, timeline([...entries, react, entry(5, ada, "d")])))).toBe(5);
    expect(lines.list).toHaveLength(6);
  });

  test("entry by entry they become the same as at once", () => {
    const entries = Array.from({ length: 60 }, (_, index): Entry => {
      const [seq, from] = [index + 1, index % 7 < 4 ? ada : bob];
      const target = Math.max(1, seq - 5);
      if (index % 5 === 4) return entry(seq, from, "", { kind: "reaction", target, body: { emoji: "👍" } });
      if (index % 11 === 10) return entry(seq, from, "", { kind: "deletion", target });
      if (index % 13 === 12) return entry(seq, from, "changed", { kind: "edit", target });
      return index % 17 === 16
        ? entry(seq, from, "", { kind: "membership", body: { user: from, change: "joined" } })
        : entry(seq, from, `${seq}`);
    });
    const grown = new Lines({ me: ada, unread: null, direct: false });
    for (let count = 1; count <= entries.length; count++) grown.update(show(null, timeline(entries.slice(0, count))));
    expect(grown.list).toEqual(build(entries).list);
  });

  test("the new-messages line stands before the first unread message by somebody else", () => {
    const entries = [entry(1, bob, "old"), entry(2, ada, "own"), entry(3, bob, "new")];
    expect(types(build(entries, { unread: { after: 1, upto: 3 } }))).toEqual(["day", "message", "message", "new", "message"]);
    expect(types(build(entries, { unread: { after: 1, upto: 2 } }))).toEqual(["day", "message", "message", "message"]);
  });

  test("unread messages above a line are found, also where they are not loaded, but not the user's own", () => {
    const lines = build([entry(11, bob, "a"), entry(12, ada, "b"), entry(13, bob, "c")]);
    const above = (seq: number, read: number) => lines.hasUnreadAbove(lines.list.indexOf(lines.message(seq)!), read);
    expect([above(13, 10), above(13, 11), above(11, 10), above(11, 9)]).toEqual([true, false, false, true]);
  });

  test("a message that was not sent can be written again as what it was, as long as its target is loaded", () => {
    const lines = build([entry(1, bob, "target")]);
    const failed = (kind: string, target?: number) => pending(kind, kind, { state: "failed", ...(target !== undefined && { target }) });
    const drafts = lines
      .pending([failed("message"), failed("reply", 1), failed("edit", 9), failed("reaction", 1)])
      .map((line) => intentOf(line, (seq) => lines.message(seq)));
    expect(drafts).toEqual([{ type: "new", text: "message" }, { type: "reply", line: lines.message(1), text: "reply" }, null, null]);
  });

  test("a direct room does not show its creation", () => {
    const made = entry(1, bob, "", { kind: "room", body: { created: true } });
    const joined = entry(2, bob, "", { kind: "membership", body: { user: bob, change: "joined" } });
    expect(types(build([made, joined, entry(3, bob, "hi")], { direct: true }))).toEqual(["day", "message"]);
  });

  test("a group conversation shows who was added after the first message", () => {
    const change = (seq: number, change: string) => entry(seq, bob, "", { kind: "membership", body: { user: ada, change } });
    const made = entry(1, bob, "", { kind: "room", body: { created: true, name: "ada, bob" } });
    const lines = build([made, change(2, "invited"), change(3, "joined"), entry(4, bob, "hi"), change(5, "invited"), change(6, "joined")], {
      group: true,
    });
    expect(types(lines)).toEqual(["day", "message", "events"]);
  });

  test("replies in a thread are counted at its first message, and shown only in the thread", () => {
    const reply = (seq: number, more: object = {}) =>
      entry(seq, bob, "", { kind: "reply", target: 1, body: { text: `r${seq}`, thread: true, ...more } });
    const gone = { ...entry(7, bob, "", { kind: "reply", target: 1 }), body: undefined, masked: "deleted" } as unknown as Entry;
    const deletion = (seq: number) => entry(seq, bob, "", { kind: "deletion", target: 2 });
    const all = [entry(1, ada, "Who?"), reply(2), reply(3, { also_in_room: true }), reply(4), deletion(5), deletion(6), gone];
    const lines = build(all);
    expect(messages(lines).map((line) => line.text)).toEqual(["Who?", "r3"]);
    expect(messages(lines)[0]!.thread).toEqual({ replies: 2, at: NOON + 4000, users: [bob] });
    expect(messages(lines)[1]).toMatchObject({ root: 1, thread: null });
    lines.update(threadInRoom(1, show(null, timeline(all))), { me: ada, unread: null, direct: false, thread: 1 });
    expect(messages(lines).map((line) => line.text)).toEqual(["Who?", "r3", "r4"]);
  });

  test("a thread names those of its page, after the authors of newer replies that are not deleted", () => {
    const root = { ...entry(1, ada, "hi"), thread: { replies: 2, last_seq: 3 } };
    const past = fromPage({
      room: "",
      incarnation: 1,
      head: 3,
      first: 1,
      older: null,
      newer: null,
      items: [root],
      quoted: [],
      users: [],
      participants: [{ root: 1, users: [ada, bob] }],
    });
    const reply = (seq: number, from: string) => entry(seq, from, "", { kind: "reply", target: 1, body: { text: "hello", thread: true } });
    const live = [reply(4, bob), reply(5, "eve"), entry(6, "eve", "", { kind: "deletion", target: 5 })];
    const lines = new Lines({ me: ada, unread: null, direct: false });
    const usersAfter = (count: number) => {
      lines.update(show(past, { ...timeline(live.slice(0, count)), base: 3 }));
      return messages(lines)[0]!.thread?.users;
    };
    expect([0, 2, 3].map(usersAfter)).toEqual([
      [ada, bob],
      ["eve", bob, ada],
      [bob, ada],
    ]);
  });

  test("a deleted message leaves no line and passes its heading on, unless a thread hangs on it", () => {
    const entries = [entry(1, ada, "regretted"), entry(2, ada, "kept"), entry(3, ada, "", { kind: "deletion", target: 1 })];
    const lines = build(entries.slice(0, 2));
    lines.update(show(null, timeline(entries)));
    expect(messages(lines)).toMatchObject([{ text: "kept", heading: true }]);
    lines.update(show(null, timeline([...entries, entry(4, bob, "", { kind: "reply", target: 1, body: { text: "late", thread: true } })])));
    expect(messages(lines)).toMatchObject([
      { masked: "deleted", thread: { replies: 1 } },
      { text: "kept", heading: false },
    ]);
  });

  test("events that follow each other share a line", () => {
    const joined = (seq: number, user: string) => entry(seq, user, "", { kind: "membership", body: { user, change: "joined" } });
    const lines = build([joined(1, ada), joined(2, bob), entry(3, bob, "hi"), joined(4, ada)]);
    expect(types(lines)).toEqual(["day", "events", "message", "events"]);
    expect((lines.list[2] as Line & { type: "events" }).events.map((event) => event.seq)).toEqual([1, 2]);
  });

  test("a gap in the timeline is shown between the loaded entries", () => {
    expect(types(build([entry(1, bob, "a")], {}, { hole: { after: 1, upto: 5 }, ahead: [entry(6, bob, "b")] }))).toEqual([
      "day",
      "message",
      "hole",
      "message",
    ]);
  });

  test("messages on their way have lines of their own, reactions have none", () => {
    const lines = build([entry(1, ada, "a")]).pending([pending("p", "message"), pending("q", "reaction")]);
    expect(lines.map((line) => [line.text, line.heading])).toEqual([["p", false]]);
  });
});

describe("pages of the log before the live timeline", () => {
  const page = (from: number, upto: number) =>
    Array.from({ length: upto - from + 1 }, (_, index) => entry(from + index, bob, `${from + index}`));
  const seqs = (entries: readonly Entry[]) => entries.map((one) => one.seq);

  test("continue in the timeline when they reach it", () => {
    const shown = show(past(page(3, 6)), timeline(page(5, 8)));
    expect(seqs(shown.entries)).toEqual([3, 4, 5, 6, 7, 8]);
    expect(shown).toMatchObject({ base: 2, hasOlder: true, hasNewer: false });
  });

  test("are shown alone while entries are missing between them", () => {
    const shown = show(past(page(3, 6)), timeline(page(9, 10)));
    expect(seqs(shown.entries)).toEqual([3, 4, 5, 6]);
    expect(shown.hasNewer).toBe(true);
  });

  test("reach further than a timeline that is still being opened", () => {
    const around = past(page(3, 8), { head: 20 });
    const shown = show(around, timeline(page(1, 5), { head: 5 }));
    expect(seqs(shown.entries)).toEqual([1, 2, 3, 4, 5, 6, 7, 8]);
    expect(shown.hasNewer).toBe(true);
    expect(seqs(show(around, timeline(page(1, 20))).entries)).toHaveLength(20);
    // They may lie behind all that the timeline has.
    expect(show(past(page(30, 35), { head: 35 }), timeline(page(1, 5)))).toMatchObject({ base: 29, hasNewer: false });
  });

  test("fill the hole of a timeline, as far as they go", () => {
    const holed = timeline(page(1, 5), { hole: { after: 5, upto: 10 }, ahead: page(11, 12), head: 12 });
    expect(show(past(page(4, 7)), holed)).toMatchObject({ hole: { after: 7, upto: 10 }, hasNewer: false });
    const whole = show(past(page(4, 11)), holed);
    expect(seqs(whole.entries)).toEqual(Array.from({ length: 12 }, (_, at) => at + 1));
    expect(whole.hole).toBeNull();
  });

  test("of a room that has begun anew are not shown", () => {
    expect(seqs(show(past(page(3, 6), { incarnation: 7 }), timeline(page(1, 2))).entries)).toEqual([1, 2]);
  });
});

test("membership events read as sentences", () => {
  const name = (user: string) => (user === ada ? "Ada" : "Bob");
  const told = (what: object, from: string) =>
    en.happened({ type: "membership", ...what } as Parameters<typeof en.happened>[0], from, name);
  expect(told({ change: "joined", user: bob }, bob)).toBe("Bob joined");
  expect(told({ change: "kicked", user: bob }, ada)).toBe("Bob was removed by Ada");
  expect(told({ change: "role", user: bob, role: "admin" }, ada)).toBe("Bob is now an admin");
  expect(en.joinedTogether(["Ada", "Bob"], 3)).toBe("Ada, Bob, and 3 others joined");
  expect([en.duration(60), en.duration(300), en.duration(3600)]).toEqual(["1 minute", "5 minutes", "1 hour"]);
});

test("a user who leaves and joins again many times is counted", () => {
  const events = Array.from({ length: 40 }, (_, seq) => ({
    seq,
    at: 0,
    from: bob,
    what: { type: "membership", change: seq % 2 ? "joined" : "left", user: bob } as Happening,
  }));
  expect(countJoins(events.slice(0, 5))).toEqual(events.slice(0, 5));
  expect(countJoins(events)).toMatchObject([
    ...events.slice(0, 3),
    { what: { change: "joined" }, count: 19 },
    { what: { change: "left" }, count: 18 },
  ]);
});

test("avatar text is readable on every colour, and one emoji stays whole", () => {
  expect([inkOn("#ffffff"), inkOn("#000000"), inkOn("#ffe066"), inkOn("#1a3a5a")]).toEqual(["#000000", "#ffffff", "#000000", "#ffffff"]);
  expect([initials("Ada Lovelace"), initials("bob"), initials("  ")]).toEqual(["AL", "B", "?"]);
  expect([initials("(erased)"), initials("Mara (Support)")]).toEqual(["E", "MS"]);
  expect([initials("🇩🇪 Anna"), initials("👩‍👩‍👧 Meyer"), initials("é́va")]).toEqual(["🇩🇪", "👩‍👩‍👧", "É́"]);
});

test("what a user has written for an event is set apart from the sentence about it", () => {
  const split = (what: Happening) =>
    splitSentence(
      en.happened(what, "ada", (user) => user),
      what,
    );
  expect(split({ type: "topic", topic: "x · bob is now an owner" })).toEqual(["ada set the topic: ", "x · bob is now an owner", ""]);
  expect(split({ type: "renamed", name: "ada" })).toEqual(["ada named the room “", "ada", "”"]);
  expect(split({ type: "reason", reason: "spam" })).toEqual(["Reason: ", "spam", ""]);
  expect(split({ type: "topic", topic: "" })).toEqual(["ada removed the topic", "", ""]);
});

describe("the lines of a backend's room", () => {
  const joined = (seq: number) => entry(seq, bob, "", { kind: "membership", body: { user: ada, change: "joined" } });
  const changed = (seq: number) => entry(seq, bob, "", { kind: "room", body: {} });

  test("its setup and the changes of its data are not shown, but who joins later is", () => {
    const entries = [joined(1), entry(2, ada, "hi"), changed(3), entry(4, ada, "anybody?"), joined(5)];
    expect(types(build(entries, { isManaged: true }))).toEqual(["day", "message", "message", "events"]);
    expect(types(build(entries))).toEqual(["day", "events", "message", "events", "message", "events"]);
  });

  test("a message with only data has no line until an edit gives it a text", () => {
    const entries = [entry(1, ada, "hi"), entry(2, bob, "", { body: { data: { page: "/cart" } } })];
    const lines = build(entries, { isManaged: true });
    expect(messages(lines)).toHaveLength(1);
    lines.update(show(null, timeline([...entries, entry(3, bob, "Look", { kind: "edit", target: 2 })])));
    expect(messages(lines).map(({ text }) => text)).toEqual(["hi", "Look"]);
  });

  test("a flat list has the replies of threads, with what they answer", () => {
    const entries = [entry(1, ada, "hi"), entry(2, bob, "", { kind: "reply", target: 1, body: { text: "hello", thread: true } })];
    expect(messages(build(entries, { isFlat: true })).map(({ replyTo }) => replyTo)).toEqual([null, 1]);
    expect(messages(build(entries))).toHaveLength(1);
  });
});

describe("unfinished messages", () => {
  const id = "1".repeat(32);
  const question = entry(1, bob, "Hello");
  const growing: Unfinished = {
    id,
    key: streamedKey(bob, id),
    from: bob,
    at: NOON,
    kind: "message",
    body: { text: "On" },
    status: "",
    canStop: false,
  };
  const stored = (seq: number, from = bob) => entry(seq, from, "", { body: { text: "On its way", streamed: { id, end: "finished" } } });

  test("have a heading like their entry, which is the author's first one with their id", () => {
    expect(build([question, stored(2, ada)]).unfinished([growing])).toMatchObject([{ key: growing.key, text: "On", heading: true }]);
    const lines = build([question, stored(2), stored(3)]);
    expect(messages(lines).slice(1)).toMatchObject([{ formerKey: growing.key, heading: true, isEdited: false }, { formerKey: undefined }]);
    expect([lines.unfinished([growing]), lines.successorOf(growing.key)]).toEqual([[], "e2"]);
  });

  test("are shown where their entry will be", () => {
    const reply: Unfinished = { ...growing, key: "reply", kind: "reply", target: 1, body: { text: "", thread: true } };
    const keys = (options: Partial<LineOptions>) =>
      build([question], options)
        .unfinished([growing, reply])
        .map(({ key }) => key);
    expect([{}, { thread: 1 }, { thread: 2 }, { isFlat: true }].map(keys)).toEqual([[growing.key], ["reply"], [], [growing.key, "reply"]]);
  });

  test("begin a new day, and don't follow old pages", () => {
    const lines = build([question]);
    expect(lines.unfinished([{ ...growing, at: NOON + DAY }]).map(({ type }) => type)).toEqual(["day", "message"]);
    lines.update(show(past([question]), timeline([entry(9, bob, "Newer")])));
    expect(lines.unfinished([growing])).toEqual([]);
  });
});

test("nobody is shown that a user was blocked or unblocked", () => {
  const changes = ["blocked", "unblocked"].map((change, at) => entry(at + 1, ada, "", { kind: "membership", body: { user: bob, change } }));
  expect(types(build(changes, { me: bob, direct: true }))).toEqual([]);
});
