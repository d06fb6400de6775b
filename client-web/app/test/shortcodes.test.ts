import { expect, test } from "vitest";
import { markdownWithEmoji } from "../src/lib/markup/shortcodes.js";

const NAMES = new Map([
  ["tada", "🎉"],
  ["+1", "👍"],
  ["100", "💯"],
]);
const replaced = (text: string): string => markdownWithEmoji(text, (code) => NAMES.get(code));

test("names become emoji in any formatting", () => {
  expect(replaced(":tada::+1: `:tada:`\n> - **:100:** :+1::skin-tone-3: :nothing:")).toBe("🎉👍 `:tada:`\n> - **💯** 👍🏼 :nothing:");
});

test.each([
  "```\n:tada:\n```",
  "> - *a `:tada:`*",
  "a|b\n-|-\n`:tada:`|c",
  "https://a.example/?b=:tada:",
  "[a](https://a.example/#:tada:)",
  "10:100:1",
  "a::tada::b",
])("%j stays as it is", (text) => expect(replaced(text)).toBe(text));
