/** Presence in lists that are longer than the server's limit. */
import { afterEach, expect, test, vi } from "vitest";
import { VisibleUsers } from "../src/lib/people/visible.js";

afterEach(() => void vi.useRealTimers());

test("scrolling through 1,000 users watches only those who remain on screen, with one call", () => {
  vi.useFakeTimers();
  const calls: string[] = [];
  const visible = new VisibleUsers((users) => {
    calls.push(`watch ${users.join()}`);
    return () => calls.push(`stop ${users.join()}`);
  });
  visible.add("0");
  vi.runAllTimers();
  const rows = Array.from({ length: 1_000 }, (_, at) => visible.add(`${at}`));
  for (const leave of rows.slice(0, -2)) leave();
  vi.runAllTimers();
  expect(calls).toEqual(["watch 0", "watch 0,998,999", "stop 0"]);
});
