import { expect, test } from "vitest";
import { daysBefore, midnight } from "../src/lib/time/calendar.js";
import { Heights } from "../src/lib/timeline/heights.js";

test("lines are found by their position, also after heights have changed", () => {
  const heights = new Heights();
  heights.splice(
    0,
    Array.from({ length: 5_000 }, () => 20),
  );
  expect([heights.total, heights.top(100), heights.at(0), heights.at(19.9), heights.at(20), heights.at(-5), heights.at(1e9)]).toEqual([
    100_000, 2_000, 0, 0, 1, 0, 4_999,
  ]);
  expect([heights.set(50, 120), heights.set(50, 120)]).toEqual([true, false]);
  expect([heights.total, heights.top(50), heights.top(51), heights.at(1_100), heights.at(1_120)]).toEqual([100_100, 1_000, 1_120, 50, 51]);
  heights.splice(4_999, [20, 30]);
  expect([heights.count, heights.total]).toEqual([5_001, 100_130]);
});

process.env["TZ"] = "Europe/Berlin";

test("days are those of the calendar, on which clocks change, too", () => {
  // On 29 March 2026, clocks in Berlin went from 2 to 3: that day had 23 hours.
  const evening = new Date(2026, 2, 28, 23, 30).getTime();
  const night = new Date(2026, 2, 29, 23, 45).getTime();
  expect([daysBefore(evening, night), daysBefore(night, night), daysBefore(evening, midnight(night, 1))]).toEqual([1, 0, 2]);
});
