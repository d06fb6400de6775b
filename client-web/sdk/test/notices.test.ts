import { expect, test } from "vitest";
import { noticeOf, NOTICES_BOT } from "../src/protocol/notices.js";

const sent = (notice: unknown, from = NOTICES_BOT) => noticeOf({ from, body: { text: "In English", notice } });

test("only the server's bot sends notices", () => {
  const notice = { type: "reset_link", by: "ada" };
  expect(sent(notice)).toEqual(notice);
  expect(sent({ type: "second_factor_reset" })).toEqual({ type: "second_factor_reset" });
  expect(sent(notice, "b".repeat(32))).toBeNull();
});

test("unknown and incomplete notices are left to their text", () => {
  expect([{ type: "later" }, { type: "hand_over" }, "report", null].map((notice) => sent(notice))).toEqual([null, null, null, null]);
  expect(sent({ type: "hand_over", to: "bob" })).toEqual({ type: "hand_over", to: "bob" });
});
