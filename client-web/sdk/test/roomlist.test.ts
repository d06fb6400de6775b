import { describe, expect, test } from "vitest";
import { applyProfiles, asListed, countUnread, inOrder, merged, withMark, type RoomMap } from "../src/rooms/roomlist.js";
import { settingsIn, withNewEntries } from "../src/rooms/withoutview.js";
import type { MyRoom } from "../src/rest/resources.js";
import type { Entry } from "../src/protocol/wire.js";

const [me, bob, id, other] = ["a", "b", "c", "d"].map((letter) => letter.repeat(32)) as [string, string, string, string];
const room = (more: Partial<MyRoom> = {}): MyRoom => ({
  id,
  name: "Engines",
  visibility: "public",
  durability: "durable",
  history: "all",
  slow_mode_s: 0,
  created_at: 5,
  created_by: me,
  role: "member",
  state: "joined",
  head: 3,
  unread: 1,
  read_seq: 2,
  ...more,
});
const entry = (seq: number, more: Partial<Entry> = {}): Entry => ({
  seq,
  at: seq * 10,
  from: bob,
  kind: "message",
  body: { text: `m${seq}` },
  ...more,
});
const list = (...rooms: MyRoom[]): RoomMap => new Map(rooms.map((one) => [one.id, asListed(one)]));

describe("the list of rooms", () => {
  test("mentions are counted beside the unread messages; own messages and reactions are neither", () => {
    const heard = [
      entry(4, { body: { text: "@me", mentions: { users: [me] } } }),
      entry(5, { kind: "reaction", target: 4, body: { emoji: "👍" } }),
      entry(6, { from: me }),
      entry(7),
    ];
    expect(countUnread(heard, 3, me)).toEqual({ unread: 2, mentions: 1 });
    expect(countUnread(heard, 4, me)).toEqual({ unread: 1, mentions: 0 });
  });

  test("a read mark only moves forward, and only lowers the counts", () => {
    const known = asListed(room({ head: 9, unread: 4, mentions: 2 }));
    expect(withMark(known, 8)).toMatchObject({ read_seq: 8, unread: 1, mentions: 1 });
    expect(withMark(known, 3, { unread: 6, mentions: 0 })).toMatchObject({ read_seq: 3, unread: 4, mentions: 0 });
    expect(withMark(known, 1)).toBe(known);
  });

  test("replies in threads are neither unread in the room nor its last message, unless it shows them", () => {
    const reply = (seq: number, more: object = {}) =>
      entry(seq, { kind: "reply", target: 1, body: { text: "r", thread: true, mentions: { users: [me] }, ...more } });
    const heard = [entry(4), reply(5), reply(6, { also_in_room: true }), reply(7)];
    expect([countUnread(heard, 3, me), withNewEntries(asListed(room()), heard).last?.seq]).toEqual([{ unread: 2, mentions: 1 }, 6]);
  });

  test("a late answer does not overwrite newer state", () => {
    const known = asListed(room({ head: 4, read_seq: 4, unread: 0 }));
    expect(merged(known, room())).toMatchObject({ head: 4, read_seq: 4, unread: 0 });
  });

  test("the preview is the last message, and a deletion masks it", () => {
    const joined = entry(5, { kind: "membership", body: { user: bob, change: "joined" } });
    const known = withNewEntries(asListed(room()), [entry(4), joined]);
    expect(known.last).toMatchObject({ seq: 4 });
    const { last } = withNewEntries(known, [entry(6, { kind: "deletion", target: 4, body: {} })]);
    expect([last!.seq, last!.masked, last!.body]).toEqual([4, "deleted", undefined]);
    expect(asListed(room({ last: joined })).last).toBeNull();
  });

  test("the people of a group conversation are renamed, and stay when an answer is about the room alone", () => {
    const profile = (id: string, display_name: string) => ({ id, name: "x", display_name, colour: "#336699" });
    const people = [profile(bob, "Bob"), profile(other, "Eve")];
    const known = list(room({ visibility: "private", people }));
    const rooms = applyProfiles(known, [profile(bob, "Robert")]);
    expect(rooms.get(id)!.people!.map((one) => one.display_name)).toEqual(["Robert", "Eve"]);
    expect(applyProfiles(rooms, [profile(me, "Me")])).toBe(rooms);
    expect(merged(rooms.get(id), room({ name: "Looms" }))).toMatchObject({ name: "Looms", people: rooms.get(id)!.people });
  });

  test("names and the user's role follow new entries", () => {
    const role = (user: string, role: string) => entry(5, { kind: "membership", body: { user, change: "role", role } });
    const renamed = [entry(4, { kind: "room", body: { name: "Looms" } }), role(me, "admin"), role(bob, "owner")];
    expect(settingsIn(renamed, me)).toEqual({ name: "Looms", role: "admin" });
  });

  test("an entry with permissions replaces them all, and other entries keep them", () => {
    const after = (body: Record<string, unknown>) => settingsIn([entry(4, { kind: "room", body })], me);
    for (const body of [{ permissions: { pin: "members" } }, { permissions: {} }, { topic: "News" }]) expect(after(body)).toEqual(body);
  });

  test("a room is archived and restored by its entries", () => {
    for (const archived of [true, false]) expect(settingsIn([entry(4, { kind: "room", body: { archived } })], me)).toEqual({ archived });
    expect(merged(asListed(room({ archived: true })), room({ head: 5 })).archived).toBeUndefined();
  });

  test("a topic missing from an answer is removed", () => {
    expect(merged(asListed(room({ topic: "old" })), room()).topic).toBeNull();
  });

  test("rooms are sorted by their last message", () => {
    const rooms = list(room({ last: entry(3) }), room({ id: other, created_at: 31 }));
    expect(inOrder(rooms).map((one) => one.id)).toEqual([other, id]);
  });
});
