import { expect, test } from "vitest";
import { addedTo, byMentionName, isSmallRoom, namedIn, namesIn, personIn } from "../src/lib/markup/mentions.js";

const people = new Map([
  ["ada", 1],
  ["ada.", 2],
  ["dr-no", 3],
]);
const find = (text: string) => personIn(text, (name) => people.get(name));

test("the longest name that somebody has counts, whatever its case", () => {
  expect(find("@Ada...")).toEqual({ person: 2, length: 5 });
  expect(find("@dr-no.-")).toEqual({ person: 3, length: 6 });
  expect(find("@adam")).toBeNull();
  expect(find("@...")).toBeNull();
});

test("names are found everywhere but in code, quotes and addresses", () => {
  expect(namesIn("**@ada** and\n- @bob\n\n| @cy1 |\n|---|\n| @dora |")).toEqual(["@ada", "@bob", "@cy1", "@dora"]);
  expect(namesIn("`@ada`\n> @bob\n```\n@cy1\n```\nme@example.org [x](https://example.org/@dora)")).toEqual([]);
});

test("@here, @channel and @everyone mention the room, unless a member has that name", () => {
  for (const name of ["room", "here", "Channel", "everyone"])
    expect(namedIn(`@${name}, look`, new Map())).toEqual({ users: [], room: true });
  expect(namedIn("@here", new Map([["here", "id"]]))).toEqual({ users: ["id"], room: false });
  expect(namedIn("`@here` @hereafter", new Map()).room).toBe(false);
});

test("a reply mentions the author of its target once, also if the text names too many", () => {
  const many = new Map(Array.from({ length: 60 }, (_, at) => [`user${at}`, `id${at}`]));
  expect(namedIn("@user1", many, "id1").users).toEqual(["id1"]);
  const { users } = namedIn([...many.keys()].map((name) => `@${name}`).join(" "), many, "author");
  expect([users.length, users.includes("author")]).toEqual([50, true]);
});

test("an edit adds those who were neither mentioned nor named before", () => {
  const only = (...users: string[]) => ({ users, room: false });
  expect(addedTo({ users: ["a", "b", "c"], room: true }, only("a"), only("b"))).toEqual({ users: ["c"], room: true });
  expect(addedTo({ users: ["a"], room: true }, { users: ["a", "b"], room: true })).toBeNull();
});

test("only people count towards the 20 up to which everybody may mention the room", () => {
  const others = (people: number, bots: number) => [...Array<object>(people).fill({}), ...Array<object>(bots).fill({ bot: true })];
  expect(isSmallRoom(50, others(19, 30))).toBe(true);
  expect(isSmallRoom(51, others(20, 30))).toBe(false);
  expect(
    [20, 21].map((count) => isSmallRoom(count, [])),
    "before the members are loaded",
  ).toEqual([true, false]);
  expect(isSmallRoom(21, others(20, 1)), "a bot has joined since the server has counted").toBe(false);
});

test("a backend's user gets an alias only if it can be written and stands for nobody else", () => {
  const customers = ["Zoë O'Neil", "Sam", "SAM", "Agnes", "Everyone", "李明", "x".repeat(33)].map((display_name, at) => ({
    name: `zz-${at}`,
    display_name,
    external: true as const,
  }));
  const names = byMentionName([...customers, { name: "agnes", display_name: "Agnes Berg" }]);
  expect([...names].map(([name, person]) => [name, person.name])).toEqual([
    ["zoe.oneil", "zz-0"],
    ["agnes", "agnes"],
    ...customers.map(({ name }) => [name, name]),
  ]);
});
