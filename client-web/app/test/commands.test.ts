import { expect, test } from "vitest";
import { revised, type Answer } from "../src/lib/commands/revisions.js";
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
  "/etc/hosts is broken",
  "/usr/",
  "/* a comment */\nint x;",
  "// a comment\nlet x;",
  "/// Documentation.",
  "/^a+$/",
  "/",
  "/ 2",
  " /deploy",
  "see /deploy",
  "```\n/deploy\n```",
])("%j is sent as it is", (text) => {
  expect(readTyped(text)).toEqual({ type: "message", text });
});

test.each([
  ["//deploy now", "/deploy now"],
  ["//etc/hosts", "/etc/hosts"],
  ["///server/share", "//server/share"],
  ["//", "/"],
])("%j is sent as %j", (written, text) => {
  expect(readTyped(written)).toEqual({ type: "message", text });
});

test.each(["/leave", "//server/share", "//", "// a comment", "/etc/hosts", "plain", ""])(
  "%j is the same message when it is written again",
  (text) => {
    expect(readTyped(escaped(text))).toEqual({ type: "message", text });
  },
);

test("only the first word is completed", () => {
  expect(["/", "/de", "/deploy ", "//", "/etc/", "a /de", "\n/de"].map(commandToComplete)).toEqual(["/", "/de", "", "", "", "", ""]);
});

test("a pause has a unit, and lasts at most a week", () => {
  expect(["30m", "2 H", "7d", "8d", "0m", "5", "@bob"].map(pauseOf)).toEqual([1_800, 7_200, 604_800, null, null, null, null]);
  expect(["1 hour", "for 30 minutes", "2 Stunden", "1 Tag", "1 month"].map(pauseOf)).toEqual([3_600, 1_800, 7_200, 86_400, null]);
});

test("later answers are asked for soon at first, and then every 30 seconds", () => {
  expect([0, 1, 5, 13, 100].map(pollPause)).toEqual([1_000, 1_300, 3_713, 30_000, 30_000]);
});

const revise = (shown: readonly Answer[], run: string, before: string[], after: string[]) =>
  revised(shown, { run, command: "deploy", before: before.map((text) => ({ text })), after: after.map((text) => ({ text })) });
const textsOf = (shown: readonly Answer[]) => shown.map(({ body }) => (body === "help" ? body : body["text"]));

test("a replaced answer keeps its place, and a deleted one disappears", () => {
  const shown = revise(revise([], "a", [], ["started", "10 %"]), "b", [], ["other"]);
  const replaced = revise(shown, "a", ["started", "10 %"], ["started", "90 %"]);
  expect(textsOf(replaced)).toEqual(["started", "90 %", "other"]);
  expect(replaced.map(({ key }) => key)).toEqual(shown.map(({ key }) => key));
  const deleted = revise(replaced, "a", ["started", "90 %"], ["started"]);
  expect(textsOf(deleted)).toEqual(["started", "other"]);
  expect(textsOf(revise(deleted, "a", ["started"], ["started", "done"]))).toEqual(["started", "other", "done"]);
});

test("a dismissed answer comes back only if it has changed", () => {
  expect(revise([], "a", ["10 %"], ["10 %"])).toEqual([]);
  expect(textsOf(revise([], "a", ["10 %"], ["failed"]))).toEqual(["failed"]);
});
