/** The text of a poll, and how its votes are counted. */
import type { Entry, Rest, TimelinePage } from "@rookery/sdk";
import { expect, test, vi } from "vitest";
import { plain } from "../src/lib/markup/markup.js";
import { excerptWithoutHint } from "../src/polls/found.js";
import { withoutHint } from "../src/polls/hint.js";
import { pollBody, readPoll, typedPoll, type Poll } from "../src/polls/poll.js";
import { ballotsOf, tally, toggled, votesIn, type Vote } from "../src/polls/tally.js";
import { continued, loadVotes, MOST_LOADED } from "../src/polls/voters.js";

const sent = {
  ...pollBody({ question: " Where do\nwe eat? ", options: ["Pizza", "Soup", "2️⃣ salads"], multiple: false }, "React to vote."),
};
const one = readPoll(sent, sent.text)!;
const several: Poll = { ...one, multiple: true };
const voters = (poll: Poll, votes: Vote[]) => tally(poll, ballotsOf(poll, votes)).map(({ users }) => users.join());

test("a client without polls shows the options with their emoji, and a client with polls reads them from that text", () => {
  expect(plain(sent.text)).toMatch(/^📊 Where do we eat\?\s+1️⃣ Pizza\s+2️⃣ Soup\s+3️⃣ 2️⃣ salads\s+React to vote\.$/);
  expect(one).toEqual({
    question: "📊 Where do we eat?",
    rest: "",
    multiple: false,
    options: [
      { emoji: "1️⃣", label: "Pizza" },
      { emoji: "2️⃣", label: "Soup" },
      { emoji: "3️⃣", label: "2️⃣ salads" },
    ],
  });
  const ten = { ...pollBody({ question: "?", options: [..."abcdefghij"], multiple: true }, "Vote") };
  expect(readPoll(ten, ten.text)).toMatchObject({ multiple: true, options: { length: 10, 9: { emoji: "🔟", label: "j" } } });
});

test("a quoted poll has no hint, and other texts stay as they are", () => {
  expect(withoutHint(sent.text, sent)).toBe("📊 Where do we eat?\n1️⃣ Pizza\n2️⃣ Soup\n3️⃣ 2️⃣ salads");
  for (const poll of [undefined, null, "yes", { hint: "" }]) expect(withoutHint(sent.text, { poll })).toBe(sent.text);
});

test("a poll that a search has found has no hint, even if its excerpt ends within the hint", () => {
  const hints = ["To vote, react with one of the numbers.", "Reagiere mit einer oder mehreren der Zahlen."];
  const found = (rest: string) => excerptWithoutHint([{ text: "Lunch", hit: true }, { text: rest }], hints)[1]!.text;
  for (const hint of ["To vote, react with one of the numbers.", "Reagiere mit einer oder m…"])
    expect(found(`? 1️⃣ Soup\n\n${hint}`)).toBe("? 1️⃣ Soup");
  for (const rest of ["? To vote, react with one of the numbers.", "? 1️⃣ To vote or not"]) expect(found(rest)).toBe(rest);
});

test("a message without the mark, or without two different options, is no poll", () => {
  for (const poll of [undefined, null, true, "yes"]) expect(readPoll({ text: sent.text, poll }, sent.text)).toBeNull();
  for (const text of ["", "Cancelled", "1️⃣ Pizza", "1️⃣ Pizza\n1\u20e3 Soup"]) expect(readPoll(sent, text)).toBeNull();
});

test("an edit can't change what users have voted for without showing it", () => {
  expect(readPoll(sent, "📊 Who pays?\n1️⃣ I do\n3️⃣ 2️⃣ salads\n4️⃣ Nobody\n\nReact to vote.\nUntil noon!")).toEqual({
    question: "📊 Who pays?",
    original: "📊 Where do we eat?",
    rest: "Until noon!",
    multiple: false,
    removed: [{ emoji: "2️⃣", label: "Soup" }],
    options: [
      { emoji: "1️⃣", label: "I do", original: "Pizza" },
      { emoji: "3️⃣", label: "2️⃣ salads" },
      { emoji: "4️⃣", label: "Nobody", original: null },
    ],
  });
});

test("with one choice, only a user's newest reaction with an option counts", () => {
  const votes = [
    { user: "ada", emoji: "2️⃣" },
    { user: "bob", emoji: "2\u20e3" },
    { user: "ada", emoji: "1️⃣" },
    { user: "ada", emoji: "👍" },
    { user: "ada", emoji: "9️⃣" },
  ];
  expect(voters(one, votes)).toEqual(["ada", "bob", ""]);
  expect(voters(several, votes)).toEqual(["ada", "ada,bob", ""]);
  expect(voters(one, [...votes, { user: "ada", emoji: "1️⃣", remove: true }])).toEqual(["", "ada,bob", ""]);
});

test("a press leaves one reaction or none, and no other option counts on the way", () => {
  const before = [
    { user: "ada", emoji: "1️⃣" },
    { user: "ada", emoji: "2️⃣" },
  ];
  const steps = (poll: Poll, emoji: string) => {
    const sent = toggled(poll, ballotsOf(poll, before).get("ada")!, emoji).map((vote) => ({ ...vote, user: "ada" }));
    return sent.map((_, at) => voters(poll, [...before, ...sent.slice(0, at + 1)]).join("|"));
  };
  expect(steps(one, "3️⃣")).toEqual(["||ada", "||ada", "||ada"]);
  expect(steps(one, "1️⃣")).toEqual(["ada||", "ada||"]);
  expect(steps(one, "2️⃣")).toEqual(["|ada|", "||"]);
  expect([steps(several, "2️⃣"), steps(several, "3️⃣")]).toEqual([["ada||"], ["ada|ada|ada"]]);
});

test("voters whom a page has only counted are loaded once, and later reactions continue them", async () => {
  const by = (user: string, seq: number, emoji: string) => ({ emoji, count: 1, users: [{ user, seq, emoji }] });
  const page = {
    head: 20,
    items: [{ seq: 5, at: 0, reactions: [by("ada", 9, "1️⃣"), by("ada", 7, "2️⃣"), by("bob", 8, "3️⃣")] }],
  } as TimelinePage;
  const rest = { timeline: vi.fn<Rest["timeline"]>().mockRejectedValueOnce(new Error("offline")).mockResolvedValue(page) };
  const counted = [{ emoji: "1️⃣", count: 40, users: [] }];
  expect(await loadVotes(rest, "room", 5, counted)).toBeNull();
  await loadVotes(rest, "room", 5, counted);
  const all = await loadVotes(rest, "room", 5, counted);
  const live = (seq: number, from: string, emoji: string): Entry => ({ seq, at: 0, from, kind: "reaction", target: 5, body: { emoji } });
  expect(voters(one, votesIn(continued(all!, [live(7, "ada", "2️⃣"), live(21, "bob", "2️⃣")])))).toEqual(["ada", "bob", ""]);
  expect(await loadVotes(rest, "room", 5, [{ emoji: "1️⃣", count: MOST_LOADED + 1, users: [] }])).toBeNull();
  expect(rest.timeline).toHaveBeenCalledTimes(2);
  expect(
    tally(one, ballotsOf(one, [{ user: "ada", emoji: "1️⃣" }]), [{ emoji: "1\u20e3", users: ["ada"], others: 2_000 }]).map(
      ({ count }) => count,
    ),
  ).toEqual([2_001, 0, 0]);
});

test.each([
  ["Lunch? | Pizza | | Soup ", "Lunch?", ["Pizza", "Soup"]],
  ['"Lunch | dinner?" “Pizza” „Soup“', "Lunch | dinner?", ["Pizza", "Soup"]],
  ["Lunch?\na | b\nSoup", "Lunch?", ["a | b", "Soup"]],
  ['Is "soup" lunch?', 'Is "soup" lunch?', []],
  ["", "", []],
])("/poll %j fills the dialog", (typed, question, options) => {
  expect(typedPoll(typed)).toEqual({ question, options, multiple: false });
});
