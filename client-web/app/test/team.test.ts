/** The links of calls, and the names of custom emoji. */
import { expect, test } from "vitest";
import { callLinkIn, newCallLink } from "../src/team/calllinks.js";
import { asReaction, spaced, splitAtEmoji } from "../src/team/emojinames.js";

const TEMPLATE = "https://meet.example/team-{room}#lang=de";
const NAME = "000102030405060708090a0b0c0d0e0f";

test("a call's link has all random bytes, and is recognised", () => {
  const url = newCallLink(
    TEMPLATE,
    Uint8Array.from({ length: 16 }, (_, at) => at),
  );
  expect(url).toBe(`https://meet.example/team-${NAME}#lang=de`);
  expect(callLinkIn({ url }, TEMPLATE)).toBe(url);
});

test("no body makes a link to anything but a call at the present service", () => {
  const own = TEMPLATE.replace("{room}", NAME);
  const others = [
    own.replace("meet", "moot"),
    own.replace("https", "http"),
    `${own}&more`,
    TEMPLATE.replace("{room}", "/../".padEnd(32, "a")),
    TEMPLATE,
    "",
  ];
  for (const call of [...others.map((url) => ({ url })), { url: [own] }, own, true, null]) expect(callLinkIn(call, TEMPLATE)).toBeNull();
  expect(callLinkIn({ url: own }, undefined)).toBeNull();
  expect(callLinkIn({ url: `https://${NAME}.example/` }, "https://{room}.example/")).toBeNull();
});

test("only known names that stand apart from words become emoji", () => {
  const shown = (text: string) =>
    splitAtEmoji(text, (code) => code === ":rook:")
      .map((part) => (part.isEmoji ? "♜" : part.text))
      .join("");
  expect([":rook:", "a :rook::crow::rook: b", "a:rook: :rook:s", ""].map(shown)).toEqual(["♜", "a ♜:crow:♜ b", "a:rook: :rook:s", ""]);
  expect([shown(`Hi${spaced(":rook:", "Hi")}all`), spaced("🎉", "Hi")]).toEqual(["Hi ♜ all", "🎉"]);
});

test("a long name is shortened in a reaction as an import shortens it", () => {
  expect(asReaction(":abcdefghijklmnopqrstuvwxyz0123456789:")).toBe(":abcdefghijklmno…wxyz0123456789:");
  for (const kept of [`:${"a".repeat(30)}:`, "👩🏽‍❤️‍💋‍👨🏿"]) expect(asReaction(kept)).toBe(kept);
});
