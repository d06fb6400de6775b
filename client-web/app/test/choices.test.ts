import type { NotificationSettings } from "@rookery/sdk";
import { expect, test } from "vitest";
import { ALL_ROOMS, merge, minuteOf, roomSettingsFor, settingsFor, timeOf, type Choices } from "../src/lib/notifications/choices.js";

const NIGHT = { from: 1320, until: 420 };
const NONE = { from: 0, until: 0 };
const choices = (more: Partial<Choices> = {}): Choices => ({
  paused_until: null,
  quiet_days: null,
  quiet: NONE,
  show_text: null,
  rooms: {},
  utc_offset: null,
  unsent: [],
  is_old: false,
  ...more,
});
const server = (more: Partial<NotificationSettings> = {}): NotificationSettings => ({
  quiet_hours: null,
  quiet_days: null,
  paused_until: null,
  show_text: false,
  rooms: [],
  ...more,
});
const hours = (utc_offset: number) => ({ from: "22:00", until: "07:00", utc_offset });

test("the server's choices replace those of the browser", () => {
  const mine = choices({ quiet: { from: 1, until: 2 }, show_text: true, rooms: { a: { level: "all", muted_until: 0 } } });
  const theirs = server({ quiet_hours: hours(60), rooms: [{ room: "b", level: "nothing", muted_until: null }] });
  expect(merge(mine, theirs, 60)).toEqual(
    choices({ quiet: NIGHT, show_text: false, rooms: { b: { level: "nothing", muted_until: 0 } }, utc_offset: 60 }),
  );
});

test("what was chosen without a connection counts, and is sent", () => {
  const mine = choices({
    quiet: NIGHT,
    show_text: true,
    rooms: { a: { level: "all", muted_until: 5 }, b: { level: "all", muted_until: 0 } },
    unsent: ["a", ALL_ROOMS],
  });
  const theirs = server({
    rooms: [
      { room: "a", level: "nothing", muted_until: 9 },
      { room: "b", level: "mentions", muted_until: null },
    ],
  });
  const merged = merge(mine, theirs, 60);
  expect(merged).toMatchObject({
    quiet: NIGHT,
    show_text: true,
    rooms: { a: { level: "all", muted_until: 5 }, b: { level: "mentions" } },
    unsent: ["a", ALL_ROOMS],
  });
  expect(settingsFor(merged, 60)).toEqual({ quiet_hours: hours(60), show_text: true });
  expect(roomSettingsFor(merged, "a")).toEqual({ level: "all", muted_until: 5 });
  expect(roomSettingsFor(merged, "c")).toEqual({ level: null, muted_until: null });
});

test("choices of an earlier version are taken over once, where the server has none", () => {
  const old = choices({ is_old: true, quiet: NIGHT, rooms: { a: { level: "all", muted_until: 0 }, b: { level: "all", muted_until: 0 } } });
  const merged = merge(old, server({ show_text: true, rooms: [{ room: "b", level: "nothing", muted_until: null }] }), 0);
  expect(merged).toMatchObject({ quiet: NIGHT, show_text: true, rooms: { a: { level: "all" }, b: { level: "nothing" } }, is_old: false });
  expect(merged.unsent.sort()).toEqual([ALL_ROOMS, "a"]);
  const others = { from: "12:00", until: "13:00", utc_offset: 0 };
  expect(merge(old, server({ quiet_hours: others }), 0)).toMatchObject({ quiet: { from: 720, until: 780 }, unsent: ["a", "b"] });
  expect(merge({ ...merged, unsent: [] }, server(), 0)).toMatchObject({ quiet: NONE, rooms: {}, unsent: [] });
});

test("only the browser whose clock has changed corrects the time of quiet hours", () => {
  const theirs = server({ quiet_hours: hours(60) });
  expect(merge(choices({ utc_offset: 60 }), theirs, 120).unsent).toEqual([ALL_ROOMS]);
  expect(merge(choices({ utc_offset: -300 }), theirs, -300).unsent).toEqual([]);
  expect(merge(choices(), theirs, -300).unsent).toEqual([]);
  expect(merge(choices({ utc_offset: 60 }), server(), 120).unsent).toEqual([]);
});

test("times are read and written as 07:05", () => {
  expect([timeOf(425), timeOf(0), minuteOf("07:05"), minuteOf("23:59"), minuteOf("")]).toEqual(["07:05", "00:00", 425, 1439, null]);
});
