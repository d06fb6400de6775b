/** The numbers of unread replies in followed threads. The test takes the server's part. */
import type { FollowedThread } from "@rookery/sdk";
import { beforeEach, expect, onTestFinished, test, vi } from "vitest";
import { chat } from "../src/lib/chat.svelte.js";

vi.hoisted(() => {
  vi.useFakeTimers();
  const addEventListener = () => {};
  const page = {
    localStorage: null,
    addEventListener,
    document: { addEventListener },
    location: new URL("http://127.0.0.1/"),
    navigator: { userAgent: "" },
  };
  for (const [name, value] of Object.entries(page)) vi.stubGlobal(name, value);
});

const { rookery, threads } = chat;
const find = vi.spyOn(rookery.rest, "findFollowedThreads");
const serverHas = (unread: number) =>
  find.mockResolvedValue({
    items: [{ room: "yard", root: { seq: 1 }, last: { seq: 1 + unread, at: unread }, read_seq: 1, unread } as FollowedThread],
  });
const announce = (change: { head: number } | { read: number }) => rookery["emit"]("threads", [{ room: "yard", root: 1, ...change }]);
const counted = async () => {
  await vi.advanceTimersByTimeAsync(10_000);
  return { unread: threads.find("yard", 1)!.unread, requests: find.mock.calls.length };
};

beforeEach(async () => {
  serverHas(1);
  await threads.load();
  find.mockClear();
});

test("a number that is shown follows a burst of replies with one request", async () => {
  onTestFinished(threads.showCounts());
  serverHas(11);
  for (const head of [5, 9, 12]) announce({ head });
  expect(await counted()).toEqual({ unread: 11, requests: 1 });
});

test("a busy thread costs no request until its number is shown", async () => {
  threads.showCounts()();
  serverHas(11);
  announce({ head: 12 });
  expect((await counted()).requests).toBe(0);
  onTestFinished(threads.showCounts());
  expect(await counted()).toEqual({ unread: 11, requests: 1 });
});

test("a response does not bring back replies that this page has read since", async () => {
  onTestFinished(threads.showCounts());
  serverHas(11);
  announce({ head: 12 });
  threads.seen("yard", 1, 12, 0);
  expect((await counted()).unread).toBe(0);
});

test("the threads are loaded again when a failed server may have changed them", async () => {
  serverHas(3);
  rookery.connection["emit"]("frame", { type: "changed", preferences: true, all: true });
  expect((await counted()).unread).toBe(3);
});
