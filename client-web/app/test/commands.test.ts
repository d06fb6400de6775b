import { expect, test } from "vitest";
import { commandToComplete, escaped, pauseOf, pollPause, readTyped } from "../src/lib/commands/syntax.js";

test.each([
  ["/deploy", "deploy", ""],
  ["/Deploy  main now ", "deploy", "main now"],
  ["/deploy\nline 1\nline 2", "deploy", "line 1\nline 2"],
  ["/deploy\u00a0main", "deploy", "main"],
  ["/deploy /srv/app", "deploy", "/srv/app"],
  // Slips of the finger: the user is asked before they become messages.
  ["/deploy: secret", "deploy:", "secret"],
  ["/größe 3", "größe", "3"],
  ["/tmp is full", "tmp", "is full"],
])("%j is a command", (written, name, text) => {
  expect(readTyped(written)).toEqual({ type: "command", name, text });
});

test.each([
  "/etc/hosts is broken", "/usr/", "/* a comment */\nint x;", "// a comment\nlet x;", "/// Documentation.", "/^a+$/", "/", "/ 2", " /deploy", "see /deploy", "```\n/deploy\n```",
])("%j is sent as it is", (text) => {
  expect(readTyped(text)).toEqual({ type: "message", text });
});

test.each([["//deploy now", "/deploy now"], ["//etc/hosts", "/etc/hosts"], ["///server/share", "//server/share"], ["//", "/"]])("%j is sent as %j", (written, text) => {
  expect(readTyped(written)).toEqual({ type: "message", text });
});

test.each(["/leave", "//server/share", "//", "// a comment", "/etc/hosts", "plain", ""])("%j is the same message when it is written again", (text) => {
  expect(readTyped(escaped(text))).toEqual({ type: "message", text });
});

test("only the first word is completed", () => {
  expect(["/", "/de", "/deploy ", "//", "/etc/", "a /de", "\n/de"].map(commandToComplete)).toEqual(["/", "/de", "", "", "", "", ""]);
});

test("a pause has a unit, and lasts at most a week", () => {
  expect(["30m", "2 H", "7d", "8d", "0m", "5", "@bob"].map(pauseOf)).toEqual([1_800, 7_200, 604_800, null, null, null, null]);
});

test("later answers are asked for soon at first, and then every 30 seconds", () => {
  expect([0, 1, 5, 13, 100].map(pollPause)).toEqual([1_000, 1_300, 3_713, 30_000, 30_000]);
});
