import { NOTICES_BOT } from "@rookery/sdk";
import { expect, test } from "vitest";
import { noticeText } from "../src/texts/notices.js";

const notice = { type: "suspension_ahead", user: "kim", bots: ["weather"], webhooks: 2, commands: 0, days: 1 };
const entry = { from: NOTICES_BOT, body: { notice } };

test("a notice addresses its user, and names that user to administrators", () => {
  expect(noticeText(entry, "en", "kim")).toContain(
    "unless you sign in within 1 day. That will pause: the bot @weather, 2 outgoing webhooks.",
  );
  expect(noticeText(entry, "en", "ada")).toContain("The account of @kim will be suspended");
  expect(noticeText(entry, "de", "ada")).toContain("das Konto von @kim");
});

test("unknown notices, and those of other authors, are left to their text", () => {
  expect(noticeText({ ...entry, from: "b".repeat(32) }, "en", "kim")).toBeUndefined();
  expect(noticeText({ ...entry, body: { notice: { type: "later" } } }, "en", "kim")).toBeUndefined();
});
