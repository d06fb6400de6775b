import { inThread, Refusal, type NewScheduledItem, type ScheduledItem } from "@rookery/sdk";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { Creator } from "../src/later/creator.js";
import { obstacleIn } from "../src/later/obstacle.js";
import { rowsOf } from "../src/later/rows.js";
import { FURTHEST_MS, instantOf, presetsFor, problemWith, timeOf, wallTimeOf, type Preset } from "../src/later/times.js";

const at = Date.parse;

// In 2027, Berlin's clocks go forward on 28 March at 2:00, and back on 31 October at 3:00.
beforeEach(() => void vi.stubEnv("TZ", "Europe/Berlin"));
afterEach(() => void vi.unstubAllEnvs());

test.each<[Preset, string, string]>([
  ["tomorrow", "2027-03-27T23:30+01:00", "2027-03-28T09:00+02:00"],
  ["tomorrow", "2027-10-31T00:30+02:00", "2027-11-01T09:00+01:00"],
  ["thisMorning", "2027-10-31T00:30+02:00", "2027-10-31T09:00+01:00"],
  ["monday", "2027-03-22T08:00+01:00", "2027-03-29T09:00+02:00"],
  ["monday", "2027-12-31T12:00+01:00", "2028-01-03T09:00+01:00"],
  ["in1Hour", "2027-10-31T02:30+02:00", "2027-10-31T02:30+01:00"],
])("%s from %s is %s", (preset, now, expected) => {
  expect(timeOf(preset, at(now))).toBe(at(expected));
});

test("this morning is offered at night, and Monday unless it is tomorrow", () => {
  expect(presetsFor("message", at("2027-03-26T01:00+01:00"))).toEqual(["in1Hour", "thisMorning", "tomorrow", "monday"]);
  expect(presetsFor("message", at("2027-03-28T12:00+02:00"))).toEqual(["in1Hour", "tomorrow"]);
});

test.each([
  ["in summer, chosen in winter,", "2027-07-01", "2027-01-01T12:00Z", "2027-07-01T02:30+02:00"],
  ["that is skipped", "2027-03-28", "2027-01-01T12:00Z", "2027-03-28T03:30+02:00"],
  ["that occurs twice", "2027-10-31", "2027-01-01T12:00Z", "2027-10-31T02:30+02:00"],
  ["that has occurred once of twice", "2027-10-31", "2027-10-31T02:45+02:00", "2027-10-31T02:30+01:00"],
  ["that has passed", "2027-03-27", "2027-03-27T02:45+01:00", "2027-03-27T02:30+01:00"],
])("a time %s gets the right offset", (_, date, now, expected) => {
  expect(instantOf({ date, time: "02:30" }, at(now))).toBe(at(expected));
});

test("the fields show the local day, and only times that the server accepts can be chosen", () => {
  const now = at("2027-06-30T22:15Z");
  expect(wallTimeOf(now)).toEqual({ date: "2027-07-01", time: "00:15" });
  const times = [instantOf({ date: "2027-07-02", time: "" }, now), now, now + FURTHEST_MS, now + FURTHEST_MS + 1];
  expect(times.map((time) => problemWith(time, now))).toEqual(["incomplete", "past", null, "far"]);
});

test("trying again after a lost response creates one item, with the time that was chosen last", async () => {
  const stored = new Map<string, ScheduledItem>();
  let isLost = true;
  const creator = new Creator({
    async create(id, item) {
      if (!stored.has(id)) stored.set(id, { ...item, id, state: "waiting" });
      if (isLost) throw new Refusal("unreachable", "", 0);
      if (stored.get(id)!.at !== item.at) throw new Refusal("conflict", "", 409);
      return stored.get(id)!;
    },
    change: async (id, change) => Object.assign(stored.get(id)!, change),
  });
  const message: NewScheduledItem = { type: "message", room: "a".repeat(32), at: 1, body: { text: "Hello" } };
  await expect(creator.create(message)).rejects.toThrow(Refusal);
  isLost = false;
  await creator.create({ ...message, at: 2 });
  // After a success, the same text is another message.
  await creator.create({ ...message, at: 3 });
  expect([...stored.values()].map((item) => item.at)).toEqual([2, 3]);
});

test("a changed room blocks a message, but an announcement room accepts a reply that stays in its thread", () => {
  const changes = [{}, { archived: true }, { encrypted: true }, { permissions: { post: "admins" } }] as const;
  const obstacles = (alsoInRoom: boolean) =>
    changes.map((change) =>
      obstacleIn(
        { role: "member", visibility: "private", ...change },
        { kind: "reply", target: 1, body: inThread({ text: "a" }, alsoInRoom) },
      ),
    );
  expect(obstacles(true)).toEqual([null, "archived", "encrypted", "restricted"]);
  expect(obstacles(false)).toEqual([null, "archived", "encrypted", null]);
});

test("what is due comes first and saved messages last, and a saved message with a reminder is one row", () => {
  const item = (id: string, more: Partial<ScheduledItem>): ScheduledItem => ({
    id,
    type: "reminder",
    room: "yard",
    at: 1,
    state: "waiting",
    ...more,
  });
  const items = [item("reply", { type: "message", target: 3 }), item("reminder", { target: 2 }), item("due", { state: "due" })];
  const saved = [
    { room: "yard", seq: 3 },
    { room: "yard", seq: 2 },
    { room: "shed", seq: 2 },
  ];
  expect(rowsOf(items, saved).map(({ key }) => key)).toEqual(["due", "reply", "reminder", "yard 3", "shed 2"]);
});
