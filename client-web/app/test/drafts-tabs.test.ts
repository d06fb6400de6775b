/** Tabs share one storage, but each may write before it has heard of another's change. */
import { beforeEach, expect, test, vi } from "vitest";
import { drafts } from "../src/drafts/drafts.svelte.js";

const { values, listeners } = vi.hoisted(() => ({
  values: new Map<string, unknown>(),
  listeners: [] as ((name: string, value: unknown) => void)[],
}));
vi.mock("../src/lib/storage/account.js", () => ({
  DRAFTS: "",
  account: {
    get: (name: string) => values.get(name),
    set: values.set.bind(values),
    onenter() {},
    onchange: listeners.push.bind(listeners),
  },
}));

const synced = { base: { text: "older", version: "1", incarnation: 1 } };

function writeInOtherTab(value: unknown): void {
  values.set("room", value);
  listeners.forEach((listener) => listener("room", value));
}

beforeEach(() => drafts.change("room", { text: "typed here", synced: undefined }));

test("what was just typed stays stored when another tab notes that it has saved an older text", () => {
  writeInOtherTab({ text: "older", at: Date.now() - 1_000, synced });
  expect(drafts.stored("room")).toMatchObject({ text: "typed here", synced });
});

test("the next key keeps the version that another tab has saved", () => {
  writeInOtherTab({ ...drafts.stored("room"), synced });
  drafts.change("room", { text: "typed here!" });
  expect(drafts.stored("room")).toMatchObject({ text: "typed here!", synced });
});

test.each([[{ text: "newer", at: Date.now() + 60_000 }], [null]])("a later change by another tab stays stored: %j", (value) => {
  writeInOtherTab(value);
  expect([values.get("room"), drafts.get("room").text]).toEqual([value, "typed here"]);
});
