import { expect, test } from "vitest";
import { firstSince } from "../src/lib/timeline/dates.js";

/** A log whose entries have these times, without those before `first`. */
function logOf(times: number[], first = 1) {
  const entries = times.map((at, index) => ({ seq: index + 1, at })).slice(first - 1);
  const log = {
    entries,
    requests: 0,
    async read(from: { after: number } | undefined, limit: number) {
      log.requests++;
      const start = from ? Math.max(0, from.after - first + 1) : Math.max(0, entries.length - limit);
      return { entries: entries.slice(start, start + limit) };
    },
  };
  return log;
}
const times = (count: number, at: (index: number) => number) => Array.from({ length: count }, (_, index) => at(index));

test.each([
  ["steady", (index: number) => index * 10, 4],
  ["in bursts", (index: number) => Math.floor(index / 700) * 100_000 + (index % 700), 15],
  ["growing fast", (index: number) => Math.round(Math.sqrt(index) * 1_000), 15],
  ["after a long silence", (index: number) => (index ? 1e9 + index : 0), 15],
])("finds a time among 100,000 entries that are %s", async (_, at, mostRequests) => {
  const log = logOf(times(100_000, at));
  for (const index of [0, 1, 24, 25, 700, 31_337, 77_000, 99_974, 99_999]) {
    log.requests = 0;
    const time = at(index) - 1;
    expect(await firstSince(time, [], log.read)).toBe(log.entries.find((entry) => entry.at >= time)!.seq);
    expect(log.requests).toBeLessThanOrEqual(mostRequests);
  }
});

test("a time among the loaded entries needs no request", async () => {
  const log = logOf(times(500, (index) => index * 10));
  expect(await firstSince(4_205, log.entries.slice(400), log.read)).toBe(422);
  expect(log.requests).toBe(0);
});

test("a time before the readable entries finds the first one, and a time after them nothing", async () => {
  const log = logOf(
    times(500, (index) => index * 10),
    200,
  );
  expect(await firstSince(0, [], log.read)).toBe(200);
  expect(await firstSince(5_000, [], log.read)).toBeNull();
  expect(await firstSince(0, [], logOf([]).read)).toBeNull();
});
