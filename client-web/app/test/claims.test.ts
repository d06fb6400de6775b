import { expect, test } from "vitest";
import { claimsOf } from "../src/lib/messages/claims.js";

const command = { name: "deploy", user: "a".repeat(32) };
const body = { text: "x", cards: [{ text: "card" }], sender: { name: "Ada" }, command };
const bot = { display_name: "Helper", bot: true as const };

test("a person, or an author whose profile is not loaded, has no cards, other name or command", () => {
  for (const author of [{ display_name: "Eve" }, undefined])
    expect(claimsOf(author, body, body)).toEqual({ cards: [], sender: null, account: "", command: null });
});

test("only the bot of a room says who has used a command", () => {
  expect(claimsOf(bot, body, body).command).toBeNull();
  expect(claimsOf({ ...bot, room_bot: true }, body, body).command).toEqual(command);
});

test("a name that a bot has chosen comes with that of its account", () => {
  expect(claimsOf(bot, body, body)).toMatchObject({ sender: { name: "Ada" }, account: "Helper" });
  for (const sender of [{ name: "Helper" }, { emoji: "🔥" }]) expect(claimsOf(bot, { sender }, {}).account).toBe("");
});

test("an edit changes the cards, but not the sender", () => {
  expect(claimsOf(bot, body, { cards: [{ text: "edited" }], sender: { name: "Bob" } })).toMatchObject({
    cards: [{ text: "edited" }],
    sender: { name: "Ada" },
  });
});
