/** What the sidebar says about rooms that are not loaded. */
import type { ListedRoom } from "@rookery/sdk";
import { expect, test } from "vitest";
import { countMissingUnread } from "../src/lib/rooms/roomquery.js";

const rooms = [
  { role: "member", unread: 7 },
  { role: "member", unread: 0 },
  { role: null, unread: 1 },
] as ListedRoom[];

test.each([
  [4_000, 3_999],
  [1, 0],
  [0, 0],
])("of %i unread rooms, a list with one of them and an invitation lacks %i", (unread_rooms, missing) => {
  expect(countMissingUnread({ rooms, roomTotals: { rooms: 10_000, unread_rooms, unread: 7 * unread_rooms, mentions: 0 } })).toBe(missing);
});
