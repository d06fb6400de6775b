import { describe, expect, test } from "vitest";
import { isMeant, wordToComplete } from "../src/lib/composer/completion.js";
import { isolated, isRightToLeft } from "../src/lib/markup/direction.js";
import { shortcutKey } from "../src/lib/input/keys.js";
import { FixedOrder } from "../src/lib/input/order.js";

describe("the word before the cursor", () => {
  test.each([
    ["@", "@"],
    ["hi @ad", "@ad"],
    ["(@ad", "@ad"],
    ["你好@ad", "@ad"],
    ["こんにちは＠た", "＠た"],
    ["สวัสดี:tad", ":tad"],
    ["ok :+1", ":+1"],
    [":tada:", ":tada:"],
    ["ada@exa", ""],
    ["12:30", ""],
    ["note:this", ""],
    ["std::vec", ""],
    ["https://x.org/@ad", ""],
    [":-D", ""],
    [":-)", ""],
    [":P", ""],
    ["`@ad", ""],
    ["`a` @ad", "@ad"],
    ["```\n@Over", ""],
  ])("of %j is %j", (before, word) => expect(wordToComplete(before)).toBe(word));

  test.each([
    [":tada", true],
    [":ta", true],
    [":Party", true],
    [":pop", true],
    [":TA", false],
    [":ad", false],
    [":pp", false],
    [":10", false],
  ])("%s means an emoji: %s", (word, is) => expect(isMeant(word, { codes: ["tada", "ppp", "100"], name: "party popper" })).toBe(is));
});

test.each([
  ["л", "KeyK", "k"],
  ["κ", "KeyK", "k"],
  ["ן", "KeyI", "i"],
  ["K", "KeyK", "k"],
  ["t", "KeyK", "t"],
  [";", "KeyZ", ";"],
  ["۰", "Digit0", "0"],
  ["Enter", "Enter", "Enter"],
])("the key %s at %s is the shortcut %s", (key, code, letter) => expect(shortcutKey({ key, code })).toBe(letter));

test("a list keeps its first order, and new things come last", () => {
  const order = new FixedOrder<string>((item) => item);
  order.of(["a", "b", "c"]);
  expect(order.of(["new", "c", "a"])).toEqual(["a", "c", "new"]);
  order.reset();
  expect(order.of(["new", "c", "a"])).toEqual(["new", "c", "a"]);
});

test("the first letter decides the direction, and only names from the right are set apart", () => {
  expect(["**1. مرحبا** hello", "hello مرحبا", "שלום", "123"].map(isRightToLeft)).toEqual([true, false, true, false]);
  expect(["Ada", "ليلى"].map(isolated)).toEqual(["Ada", "\u2068ليلى\u2069"]);
});
