import type { Entry, FollowedThread } from "@rookery/sdk";
import { expect, test } from "vitest";
import { countWanted, isQuiet, isQuietDay, isThreadWanted, isWanted, type RoomChoice } from "../src/lib/notifications/attention.js";

const NOW = 1_000_000;
const entry = (mentions?: object): Entry => ({
  seq: 1,
  at: 1,
  from: "bob",
  kind: "message",
  body: { text: "x", ...(mentions && { mentions }) },
});
const wanted = (one: Entry, visibility: "direct" | "public", choice: Partial<RoomChoice> = {}) =>
  isWanted(one, { visibility }, { level: null, muted_until: 0, ...choice }, "ada", NOW);

test("all direct messages are wanted, and mentions elsewhere, unless the user has chosen otherwise", () => {
  expect(wanted(entry(), "direct")).toBe(true);
  expect(wanted(entry(), "public")).toBe(false);
  expect(wanted(entry({ users: ["ada"] }), "public")).toBe(true);
  expect(wanted(entry({ room: true }), "public")).toBe(true);
  expect(wanted(entry(), "public", { level: "all" })).toBe(true);
  expect(wanted(entry(), "direct", { level: "mentions" })).toBe(false);
  expect(
    isWanted(entry(), { visibility: "private", people: [] }, { level: null, muted_until: 0 }, "ada", NOW),
    "in a group conversation",
  ).toBe(true);
  expect(
    isWanted(entry(), { visibility: "private", external_id: "7" }, { level: null, muted_until: 0 }, "ada", NOW),
    "in a backend's room",
  ).toBe(true);
  expect(wanted(entry({ users: ["ada"] }), "direct", { level: "nothing" })).toBe(false);
});

test("a muted room tells nothing until its time has come", () => {
  expect(wanted(entry(), "direct", { muted_until: NOW + 1 })).toBe(false);
  expect(wanted(entry(), "direct", { muted_until: NOW })).toBe(true);
});

test("a reply in a thread concerns its followers, those whom it mentions, and everybody in a conversation", () => {
  const reply = (mentions?: object): Entry => ({
    ...entry(),
    kind: "reply",
    target: 1,
    body: { text: "x", thread: true, ...(mentions && { mentions }) },
  });
  const followed = (level: RoomChoice["level"]) => isWanted(reply(), { visibility: "public" }, { level, muted_until: 0 }, "ada", NOW, true);
  expect(wanted(reply(), "public", { level: "all" })).toBe(false);
  expect(wanted(reply({ users: ["ada"] }), "public")).toBe(true);
  expect(wanted(reply(), "direct")).toBe(true);
  expect([followed(null), followed("nothing")]).toEqual([true, false]);
});

test("a room counts the messages that would notify, and an invitation counts as one", () => {
  for (const visibility of ["direct", "public"] as const) {
    for (const choice of [{}, { level: "all" }, { level: "mentions" }, { level: "nothing" }, { muted_until: NOW + 1 }] as const) {
      const notifying = [entry(), entry(), entry({ users: ["ada"] })].filter((one) => wanted(one, visibility, choice));
      expect(countWanted({ visibility, role: "member", unread: 3, mentions: 1 }, { level: null, muted_until: 0, ...choice }, NOW)).toBe(
        notifying.length,
      );
    }
  }
  expect(countWanted({ visibility: "private", role: null, unread: 0, mentions: 0 }, { level: null, muted_until: 0 }, NOW)).toBe(1);
});

test("hours of quiet may span midnight", () => {
  const at = (hour: number, minute = 0) => new Date(2026, 5, 1, hour, minute);
  const night = { from: 22 * 60, until: 7 * 60 };
  expect([at(21, 59), at(22), at(3), at(6, 59), at(7)].map((time) => isQuiet(night, time))).toEqual([false, true, true, true, false]);
  expect([at(11), at(12), at(13)].map((time) => isQuiet({ from: 720, until: 780 }, time))).toEqual([false, true, false]);
  expect(isQuiet({ from: 0, until: 0 }, at(0))).toBe(false);
});

test("quiet days are those of their time zone", () => {
  const isWeekend = (time_zone: string) => isQuietDay({ days: ["sat", "sun"], time_zone }, Date.parse("2027-01-08T23:30Z"));
  expect(["Europe/Berlin", "Europe/London", "Nowhere/Else"].map(isWeekend)).toEqual([true, false, false]);
});

test("a reply in a thread counts once, and a mention of everybody there does not count", () => {
  const reply = (more: object): Entry => ({ ...entry(), seq: 5, kind: "reply", target: 1, body: { text: "x", thread: true, ...more } });
  expect(wanted(reply({ mentions: { room: true } }), "public")).toBe(false);
  const counts = (more: object, read_seq: number) =>
    isThreadWanted({ unread: 1, last: reply(more) } as FollowedThread, { read_seq }, "ada");
  expect([counts({}, 9), counts({ also_in_room: true }, 4)]).toEqual([true, true]);
  expect([counts({ also_in_room: true }, 5), counts({ also_in_room: true, mentions: { users: ["ada"] } }, 4)]).toEqual([false, false]);
});
