import { expect, test } from "vitest";
import { arrange, byName, nextRoom } from "../src/lib/rooms/sections.js";

const room = (id: string, more: object = {}) => ({ id, role: "member" as const, visibility: "public" as const, ...more });

test("each room is in one section, and returns to a built-in one when its section is deleted", () => {
  const rooms = [room("a"), room("b"), room("c"), room("d"), room("e", { visibility: "direct" }), room("f", { role: null })];
  const sections = arrange(rooms, {
    favourites: ["f", "b", "gone", "a"],
    sections: [
      { id: "1", name: "Work" },
      { id: "2", name: "Empty" },
    ],
    sectionOf: new Map([
      ["a", "1"],
      ["c", "1"],
      ["d", "deleted"],
    ]),
  });
  expect(sections.map(({ id, rooms }) => `${id}: ${rooms.map(({ id }) => id).join("")}`)).toEqual([
    "invitations: f",
    "favourites: ba",
    "1: c",
    "2: ",
    "rooms: d",
    "directMessages: e",
  ]);
});

test("the order by name does not depend on the order of activity", () => {
  const rooms = ["Room 10", "zoo", "Ärger", "Room 2", "alpha", "alpha"].map((name, at) => ({ id: String(at), name }));
  for (const given of [rooms, [...rooms].reverse()])
    expect(
      byName(given, ({ name }) => name, "en")
        .map(({ id }) => id)
        .join(""),
    ).toBe("452301");
});

test("the search for the next unread room wraps around, and skips the open one", () => {
  const rooms = [..."abcd"].map((id) => ({ id }));
  const next = (current: string | null, by: 1 | -1, unread: string) => nextRoom(rooms, current, by, ({ id }) => unread.includes(id))?.id;
  expect([
    next("b", 1, "ad"),
    next("d", 1, "ad"),
    next("b", -1, "cd"),
    next(null, 1, "d"),
    next(null, -1, "ab"),
    next("b", 1, "b"),
  ]).toEqual(["d", "a", "d", "d", "b", undefined]);
});
