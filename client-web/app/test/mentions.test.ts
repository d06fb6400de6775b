import { expect, test } from "vitest";
import { isSmallRoom, namesIn, personIn } from "../src/lib/mentions.js";

const people = new Map([["ada", 1], ["ada.", 2], ["dr-no", 3]]);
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

test("only people count towards the 20 up to which everybody may mention the room", () => {
  const others = (people: number, bots: number) => [...Array<object>(people).fill({}), ...Array<object>(bots).fill({ bot: true })];
  expect(isSmallRoom(50, others(19, 30))).toBe(true);
  expect(isSmallRoom(51, others(20, 30))).toBe(false);
  expect([20, 21].map((count) => isSmallRoom(count, [])), "before the members are loaded").toEqual([true, false]);
  expect(isSmallRoom(21, others(20, 1)), "a bot has joined since the server has counted").toBe(false);
});
