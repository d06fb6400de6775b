import type { FollowedThread } from "@rookery/sdk";
import { expect, test } from "vitest";
import { merged, requestUnread } from "../src/lib/threads/followed.js";

const thread = (seq: number, at = seq) => ({ room: "room", root: { seq }, last: { at } }) as FollowedThread;
/** Two pages. */
const rest = {
  findFollowedThreads: async ({ cursor }: { cursor?: unknown }) => (cursor ? { items: [thread(1)] } : { items: [thread(2)], next: "2" }),
};

test("a thread with a new reply replaces its older state, and comes first", () => {
  expect(merged([thread(2), thread(1)], [thread(1, 3)])).toEqual([thread(1, 3), thread(2)]);
});

test("unread threads are loaded from all pages", async () => {
  expect(await requestUnread(rest)).toEqual([thread(2), thread(1)]);
});
