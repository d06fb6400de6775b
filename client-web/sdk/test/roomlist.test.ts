import { describe, expect, test } from "vitest";
import {
  applyEntries,
  applyHeads,
  applyOpened,
  applyProfiles,
  applyRead,
  applyReadMark,
  applySettings,
  inOrder,
  listRoom,
  withoutLine,
  type RoomMap,
} from "../src/rooms/roomlist.js";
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
const list = (...rooms: MyRoom[]): RoomMap => rooms.reduce(listRoom, new Map() as RoomMap);

describe("the list of rooms", () => {
  test("takes last positions and unread counts for rooms in the list", () => {
    const rooms = applyHeads(list(room()), [
      { room: id, head: 9, unread: 7 },
      { room: other, head: 1, unread: 1 },
    ]);
    expect([...rooms.keys()]).toEqual([id]);
    expect(rooms.get(id)).toMatchObject({ head: 9, unread: 7 });
  });

  test("counts live entries of an open room, but not pages of history", () => {
    expect(applyEntries(list(room()), id, [entry(4), entry(5)], me, true).get(id)).toMatchObject({ head: 5, unread: 3 });
    expect(applyEntries(list(room()), id, [entry(1)], me, false).get(id)).toMatchObject({ head: 3, unread: 1 });
  });

  test("mentions are counted beside the unread messages; own messages and reactions are neither", () => {
    const called = { text: "@me", mentions: { users: [me] } };
    const heard = [
      entry(4, { body: called }),
      entry(5, { kind: "reaction", target: 4, body: { emoji: "👍" } }),
      entry(6, { from: me }),
      entry(7),
    ];
    const rooms = applyEntries(list(room({ mentions: 1 })), id, heard, me, true);
    expect(rooms.get(id)).toMatchObject({ head: 7, unread: 3, mentions: 2 });
    // The server has counted what it has told about.
    const told = applyHeads(rooms, [{ room: id, head: 9, unread: 4, mentions: 2 }]);
    expect(applyEntries(told, id, [entry(8, { body: called }), entry(9)], me, true).get(id)).toMatchObject({ unread: 4, mentions: 2 });
    expect(applyRead(told, id, 8).get(id)).toMatchObject({ unread: 1, mentions: 1 });
    expect(applyReadMark(told, { room: id, seq: 9, unread: 0 }).get(id)).toMatchObject({ unread: 0, mentions: 0 });
  });

  test("replies in threads are neither unread in the room nor its last message, unless it shows them", () => {
    const reply = (seq: number, more: object = {}) =>
      entry(seq, { kind: "reply", target: 1, body: { text: "r", thread: true, mentions: { users: [me] }, ...more } });
    const rooms = applyEntries(list(room()), id, [entry(4), reply(5), reply(6, { also_in_room: true }), reply(7)], me, true);
    expect(rooms.get(id)).toMatchObject({ head: 7, unread: 3, mentions: 1, last: { seq: 6 } });
  });

  test("a late answer does not overwrite newer state", () => {
    const known = applyRead(applyEntries(list(room()), id, [entry(4)], me, true), id, 4);
    expect(listRoom(known, room()).get(id)).toMatchObject({ head: 4, read_seq: 4, unread: 0 });
  });

  test("a read mark of another device only moves forward", () => {
    const rooms = applyReadMark(list(room()), { room: id, seq: 3, unread: 0 });
    expect(applyReadMark(rooms, { room: id, seq: 1, unread: 2 }).get(id)).toMatchObject({ read_seq: 3, unread: 0 });
  });

  test("the preview is the last message, and a deletion masks it", () => {
    const joined = entry(5, { kind: "membership", body: { user: bob, change: "joined" } });
    const rooms = applyEntries(list(room()), id, [entry(4), joined], me, true);
    expect(rooms.get(id)!.last).toMatchObject({ seq: 4 });
    const deleted = applyEntries(rooms, id, [entry(6, { kind: "deletion", target: 4, body: {} })], me, true);
    expect(deleted.get(id)!.last).toMatchObject({ seq: 4, masked: "deleted" });
    expect(deleted.get(id)!.last!.body).toBeUndefined();
    expect(withoutLine(list(room({ last: joined })))).toEqual([id]);
  });

  test("the people of a group conversation are renamed, and stay when an answer is about the room alone", () => {
    const profile = (id: string, display_name: string) => ({ id, name: "x", display_name, colour: "#336699" });
    const people = [profile(bob, "Bob"), profile(other, "Eve")];
    const known = list(room({ visibility: "private", people }));
    const rooms = applyProfiles(known, [profile(bob, "Robert")]);
    expect(rooms.get(id)!.people!.map((one) => one.display_name)).toEqual(["Robert", "Eve"]);
    expect(applyProfiles(rooms, [profile(me, "Me")])).toBe(rooms);
    expect(listRoom(rooms, room({ name: "Looms" })).get(id)).toMatchObject({ name: "Looms", people: rooms.get(id)!.people });
  });

  test("names and the user's role follow new entries, not pages of history", () => {
    const renamed = [
      entry(4, { kind: "room", body: { name: "Looms" } }),
      entry(5, { kind: "membership", body: { user: me, change: "role", role: "admin" } }),
    ];
    expect(applySettings(list(room()), id, renamed, me).get(id)).toMatchObject({ name: "Looms", role: "admin" });
    expect(applyEntries(list(room()), id, renamed, me, false).get(id)).toMatchObject({ name: "Engines", role: "member" });
    expect(applyOpened(list(room()), id, "owner").get(id)!.role).toBe("owner");
  });

  test("an entry with permissions replaces them all, and other entries keep them", () => {
    const known = list(room({ permissions: { post: "admins" } }));
    const after = (body: Record<string, unknown>) => applySettings(known, id, [entry(4, { kind: "room", body })], me).get(id)!.permissions;
    expect(after({ permissions: { pin: "members" } })).toEqual({ pin: "members" });
    expect(after({ permissions: {} })).toEqual({});
    expect(after({ topic: "News" })).toEqual({ post: "admins" });
  });

  test("a room is archived and restored by its entries", () => {
    const archiving = (seq: number, archived: boolean) => [entry(seq, { kind: "room", body: { archived } })];
    const archived = applySettings(list(room()), id, archiving(4, true), me);
    expect(archived.get(id)!.archived).toBe(true);
    expect(applySettings(archived, id, archiving(5, false), me).get(id)!.archived).toBe(false);
    expect(listRoom(archived, room({ head: 5 })).get(id)!.archived).toBeUndefined();
  });

  test("a topic missing from an answer is removed", () => {
    expect(listRoom(list(room({ topic: "old" })), room()).get(id)!.topic).toBeNull();
  });

  test("rooms are sorted by their last message", () => {
    const rooms = list(room({ last: entry(3) }), room({ id: other, created_at: 31 }));
    expect(inOrder(rooms).map((one) => one.id)).toEqual([other, id]);
  });
});
