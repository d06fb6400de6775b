import { expect, test } from "vitest";
import { partsWithEmoji } from "../src/lib/search/excerpt.js";
import { askable, finishedFilter, openFilter, unknownFilter, withLinkedRooms } from "../src/lib/search/filters.js";

test("a filter is open until its value is complete", () => {
  const open = (query: string) => openFilter(query)?.value ?? null;
  expect(["from:", "plan -From: ch", "from:Chloé Du", "in:“The Lo", "on:2026-"].map(open)).toEqual([
    "",
    "ch",
    "Chloé Du",
    "The Lo",
    "2026-",
  ]);
  expect(["", "login:", "from:ada ", "from:@ada pl", "from:me pl", 'in:"Lobby"', 'in:"Lobby" x', "has:file x"].map(open)).toEqual(
    Array(8).fill(null),
  );
  expect(openFilter("a -from:chlo plan", 10)).toEqual({ name: "from", value: "ch", start: 3, end: 12 });
  expect(openFilter('in:"The Lobby" plan', 6)).toMatchObject({ start: 0, end: 14 });
});

test("the server is not asked for what says nothing yet", () => {
  expect(["from:", "-in:", "from: in:", "from:@", 'in:"', "has:li", "before:2026-1", "“", "-", "?!"].map(askable)).toEqual(
    Array(10).fill(""),
  );
  expect(["plan from:", "from: has:link", "plan -has:f"].map(askable)).toEqual(["plan ", "has:link", "plan "]);
  for (const query of ["⭐", "€", "🇫🇷", "from: ada", "has:nonsense", "on:2026-07-01", "-draft", "plan "])
    expect(askable(query)).toBe(query);
});

test("a space finishes a filter whose value can't go on", () => {
  expect(['plan in:"Old Mill" ', "from:me ", "on:2026-02-28 ", "has:file "].map(finishedFilter)).toEqual([
    'in:"Old Mill"',
    "from:me",
    "on:2026-02-28",
    "has:file",
  ]);
  expect(["in:Old ", "from:me", "-has:file ", "on:2026-02-30 ", '"it has:file '].filter(finishedFilter)).toEqual([]);
});

test("a room is found by the spelling of its link", () => {
  const rooms = [
    { id: "1", name: "Team News" },
    { id: "2", name: "a b" },
    { id: "3", name: "a-b" },
  ];
  expect(withLinkedRooms("in:#Team-News read -in:#team-news", rooms)).toBe("in:1 read -in:1");
  for (const query of ["in:#a-b", "in:#other", "#Team-News", '"is in:#Team-News now"']) expect(withLinkedRooms(query, rooms)).toBe(query);
});

test("an unknown filter is told from text with a colon", () => {
  expect(["is:thread pizza", "from:me -to:@bob"].map(unknownFilter)).toEqual(["is:", "to:"]);
  expect(["In:hall", "https://example.org", "10:30", "std::io", "note: this", '"it is:thread"', ":tada:"].filter(unknownFilter)).toEqual(
    [],
  );
});

test("a found text has emoji, also where a name is the hit", () => {
  const parts = [":tada: a :", "tada", ": :", "tadas", ":"].map((text, at) => ({ text, hit: at % 2 === 1 }));
  expect(partsWithEmoji(parts, (text) => text.replace(":tada:", "🎉")).map(({ text }) => text)).toEqual([
    "🎉 a ",
    "🎉",
    " :",
    "tadas",
    ":",
  ]);
});
