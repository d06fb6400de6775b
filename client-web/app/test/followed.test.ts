import type { FollowedThread } from "@rookery/sdk";
import { expect, test } from "vitest";
import { merged } from "../src/lib/threads/followed.js";

const thread = (seq: number, at = seq) => ({ room: "room", root: { seq }, last: { at } }) as FollowedThread;

test("a thread with a new reply replaces its older state, and comes first", () => {
  expect(merged([thread(2), thread(1)], [thread(1, 3)])).toEqual([thread(1, 3), thread(2)]);
});
