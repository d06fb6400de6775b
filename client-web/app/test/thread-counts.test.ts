/** The numbers of unread replies in followed threads. The test takes the server's part. */
import "./stubpage.js";
import type { FollowedThread } from "@rookery/sdk";
import { beforeEach, expect, test, vi } from "vitest";
import { chat } from "../src/lib/chat.svelte.js";
import { preferences } from "../src/lib/settings/preferences.svelte.js";
import { BASIC_LISTS, LISTED } from "../src/lib/state/client.js";
import { account } from "../src/lib/storage/account.js";
import { tellItems } from "./view.js";

const ALL_THREADS = { ...BASIC_LISTS, only_unread_threads: false };
const { rookery, threads } = chat;
const find = vi.spyOn(rookery.rest, "findFollowedThreads");
const thread = (unread: number, root = 1, read_seq = root) =>
  ({ room: "yard", root: { seq: root }, last: { seq: read_seq + unread, at: unread }, read_seq, unread }) as FollowedThread;
const snapshot = (...all: FollowedThread[]) =>
  rookery.view.heard({
    type: "view",
    remove: [""],
    items: Object.fromEntries(all.map((one) => [`threads/yard/${one.root.seq}`, one])),
    complete: true,
  });
const unread = (root = 1) => threads.find("yard", root)?.unread;

account.enter("ada", false);

beforeEach(() => {
  rookery.view.shown = ALL_THREADS;
  snapshot(thread(1, 1, 100));
  snapshot(thread(1));
  find.mockReset();
});

test("the number follows a burst of replies without a request", async () => {
  for (const count of [4, 8, 11]) tellItems(rookery, { "threads/yard/1": thread(count) });
  threads.need("yard", 2);
  await vi.advanceTimersByTimeAsync(10_000);
  expect([unread(), threads.hasMore, find.mock.calls]).toEqual([11, false, []]);
});

test("the view does not bring back replies that this page has read since, but adds later ones", () => {
  threads.seen("yard", 1, 12, 0);
  tellItems(rookery, { "threads/yard/1": thread(11) });
  expect(unread()).toBe(0);
  tellItems(rookery, { "threads/yard/1": thread(1, 1, 12) });
  expect(unread()).toBe(1);
});

test("a thread that is read in part has the number that the page has counted", () => {
  snapshot(thread(11));
  threads.seen("yard", 1, 5, 7);
  expect(unread()).toBe(7);
});

test("threads beyond the view's limit come from pages, until the view has them", async () => {
  const listed = Array.from({ length: LISTED.threads }, (_, at) => thread(1, at + 1));
  snapshot(...listed);
  find.mockResolvedValue({ items: listed, next: "2" });
  vi.spyOn(rookery.rest, "moreFollowedThreads").mockResolvedValue({ items: [thread(0, 500)] });
  await threads.loadMore();
  expect([unread(500), threads.hasMore]).toEqual([0, false]);
  tellItems(rookery, { "threads/yard/500": thread(2, 500) });
  expect(unread(500)).toBe(2);
  tellItems(rookery, { "threads/yard/500": null });
  expect(unread(500)).toBeUndefined();
});

test("a thread that a snapshot of the unread ones lacks is read, and stays listed until a snapshot of all threads lacks it", () => {
  snapshot(thread(3), thread(1, 2));
  rookery.view.shown = BASIC_LISTS;
  snapshot(thread(1, 2));
  expect([threads.find("yard", 1), unread(2)]).toMatchObject([{ unread: 0, read_seq: 4 }, 1]);
  // The user may have stopped following it.
  expect([threads.isFollowing("yard", 1), threads.isFollowing("yard", 2)]).toEqual([undefined, true]);
  rookery.view.shown = ALL_THREADS;
  snapshot(thread(1, 2));
  expect(threads.find("yard", 1)).toBeUndefined();
});

test("a thread that a full snapshot of the unread ones lacks is not taken for read", () => {
  rookery.view.shown = BASIC_LISTS;
  snapshot(...Array.from({ length: LISTED.threads }, (_, at) => thread(1, at + 2)));
  expect(threads.find("yard", 1)).toBeUndefined();
});

test("a thread that is marked as unread counts only while it has a reply after that mark", () => {
  snapshot(thread(0, 1, 5));
  threads.markUnread("yard", 1, 3);
  expect(threads.followed).toMatchObject([{ unread: 1 }]);
  tellItems(rookery, { "threads/yard/1": { ...thread(0, 1, 3), read_seq: 5 } });
  expect(threads.followed).toMatchObject([{ unread: 0 }]);
  threads.takeMark("yard", 1);
});

test("a preference tells other devices whether the user follows any thread", async () => {
  await vi.advanceTimersByTimeAsync(0);
  expect(preferences.values).toEqual({ "follows-threads": true });
  snapshot();
  await vi.advanceTimersByTimeAsync(0);
  expect([preferences.values, threads.hasAny]).toEqual([{}, false]);

  preferences.change({ "follows-threads": true });
  rookery.view.shown = BASIC_LISTS;
  tellItems(rookery, { "threads/yard/1": null });
  await vi.advanceTimersByTimeAsync(0);
  expect([threads.followed, threads.hasAny]).toEqual([[], true]);
});
