import { expect, test } from "vitest";
import { noticeOf, NOTICES_BOT, scheduledNoticeOf } from "../src/protocol/notices.js";

const sent = (notice: unknown, from = NOTICES_BOT) => noticeOf({ from, body: { text: "In English", notice } });

test("only the server's bot sends notices", () => {
  const notice = { type: "reset_link", by: "ada" };
  expect(sent(notice)).toEqual(notice);
  expect(sent({ type: "second_factor_reset" })).toEqual({ type: "second_factor_reset" });
  expect(sent(notice, "b".repeat(32))).toBeNull();
});

test("only the server's bot reminds", () => {
  const body = { notice: { type: "reminder", room: "a".repeat(32), seq: 7 } };
  expect(scheduledNoticeOf({ from: NOTICES_BOT, body })).toEqual(body.notice);
  expect(scheduledNoticeOf({ from: "b".repeat(32), body })).toBeNull();
  expect(scheduledNoticeOf({ from: NOTICES_BOT, body: { notice: { type: "report" } } })).toBeNull();
});

test("unknown and incomplete notices are left to their text", () => {
  expect([{ type: "later" }, { type: "hand_over" }, "report", null].map((notice) => sent(notice))).toEqual([null, null, null, null]);
  expect(sent({ type: "hand_over", to: "bob" })).toEqual({ type: "hand_over", to: "bob" });
});
