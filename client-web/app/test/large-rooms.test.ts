/** Live entries on top of counts, and of a part of the members. */
import { expect, test } from "vitest";
import { emptyTimeline, type Entry, type Member, type MembershipChange, type Profile, type TimelinePage } from "@rookery/sdk";
import { withChanges } from "../src/lib/people/memberships.js";
import { Lines } from "../src/lib/timeline/lines.js";
import { fromPage, grow, show } from "../src/lib/timeline/past.js";

const page = (more: Partial<TimelinePage>) =>
  fromPage({ room: "r", incarnation: 1, head: 100, first: 1, older: null, newer: null, items: [], quoted: [], users: [], ...more });
const timeline = (base: number, entries: Partial<Entry>[]) => ({
  ...emptyTimeline("r"),
  incarnation: 1,
  base,
  entries: entries.map((entry, at) => Object.assign(entry, { seq: base + at + 1, at: 0 }) as Entry),
});
const newLines = () => new Lines({ me: "me", unread: null, direct: false });
const run = (seq: number, last_seq: number) => ({ seq, last_seq, at: 0, joined: last_seq - seq + 1, left: 0 });

test("a counted reaction follows the entries after its page, and not those that the page includes", () => {
  const reactions = [{ emoji: "❤️", count: 90, users: [{ user: "ann", seq: 2, emoji: "❤️" }] }];
  const past = page({ items: [{ seq: 1, at: 0, from: "ann", kind: "message", body: { text: "News" }, reactions }] });
  const [lines, entries] = [newLines(), [] as Partial<Entry>[]];
  for (const [from, remove, count] of [
    ["counted", false, 90],
    ["gone", true, 90],
    ["new", false, 91],
    ["new", false, 91],
    ["counted", false, 91],
    ["gone", true, 91],
    ["me", true, 91],
    ["ann", false, 91],
    ["unknown", true, 90],
    ["unknown", true, 90],
    ["ann", true, 89],
    ["counted", true, 88],
    ["me", false, 89],
  ] as const) {
    entries.push({ from, kind: "reaction", target: 1, body: { emoji: "❤", remove } });
    lines.update(show(past, timeline(98, entries)));
    expect(
      lines.message(1)!.reactions.map(({ users, others = 0 }) => users.length + others),
      `entry ${entries.length}`,
    ).toEqual([count]);
  }
  expect(lines.message(1)!.reactions[0]!.users).toEqual(["new", "me"]);
});

test.each([0, 1, 50, 100])("each join counts once if the timeline begins after %i of a run's 100", (base) => {
  const joins = Array.from({ length: 105 - base }, (_, n) => ({
    from: `u${n}`,
    kind: "membership",
    body: { user: `u${n}`, change: "joined" },
  }));
  const lines = newLines();
  lines.update(show(page({ runs: [run(1, 100)] }), timeline(base, joins)));
  expect(lines.list.flatMap((line) => (line.type === "events" ? line.events : [])).reduce((sum, { count = 1 }) => sum + count, 0)).toBe(
    105,
  );
});

test("after a leave, a run shows its leaves before its joins", () => {
  const lines = newLines();
  const left = { seq: 1, at: 0, from: "ann", kind: "membership", body: { user: "ann", change: "left" } };
  lines.update(show(page({ items: [left], runs: [{ ...run(2, 100), joined: 50, left: 49 }] }), timeline(100, [])));
  const events = lines.list.flatMap((line) => (line.type === "events" ? line.events : []));
  expect(events).toMatchObject([
    { what: { change: "left" } },
    { what: { change: "left" }, count: 49 },
    { what: { change: "joined" }, count: 50 },
  ]);
});

test("a page whose run overlaps the loaded pages replaces them", () => {
  const past = page({ older: 51, runs: [run(51, 100)] });
  expect(grow(past, page({ newer: 50, runs: [run(1, 50)] })).entries).toMatchObject([run(1, 50), run(51, 100)]);
  expect(grow(past, page({ newer: 70, runs: [run(1, 70)] }))).toMatchObject({ end: 70, entries: [run(1, 70)] });
});

test("changes of members give the same list whether or not its pages include them", () => {
  const profileOf = (id: string) => ({ id }) as Profile;
  const loaded = ["ann", "bob"].map((id): Member => ({ user: profileOf(id), role: "member", state: "joined", since_seq: 1 }));
  const changes: MembershipChange[] = [
    { user: "zoe", change: "joined" },
    { user: "bob", change: "banned" },
    { user: "ann", change: "role", role: "admin" },
    { user: "zoe", change: "muted", until: 7 },
    { user: "unloaded", change: "role", role: "admin" },
  ];
  const now = withChanges(loaded, "joined", changes, profileOf);
  expect(now).toMatchObject([
    { user: { id: "zoe" }, muted_until: 7 },
    { user: { id: "ann" }, role: "admin" },
  ]);
  expect(withChanges(now, "joined", changes, profileOf)).toEqual(now);
  expect(withChanges([], "banned", changes, profileOf)).toMatchObject([{ user: { id: "bob" } }]);
});
