/** Read marks and connections that end. The fake server confirms no mark by itself. */
import { beforeEach, expect, test } from "vitest";
import type { Rookery } from "@rookery/sdk";
import { id, World, type FakeRoom } from "./fake.js";

let world: World;
let room: FakeRoom;
let alice: Rookery;

const pass = () => world.clock.advance(1_000);
const confirm = (seq: number) => world.server.tellAll({ type: "read_mark", room: room.id, seq, unread: room.head - seq });

beforeEach(async () => {
  world = new World();
  room = world.server.room("lounge");
  alice = await world.tab();
  alice.open(room.id);
  for (const text of ["a", "b", "c"]) world.server.say(room, text);
  await world.clock.until(() => alice.room(room.id)?.unread === 3, "the messages");
});

async function read(seq: number): Promise<void> {
  alice.markRead(room.id, seq);
  await world.clock.until(() => world.server.of("read").at(-1)?.seq === seq, "the mark");
}

/** The marks that the next connection gets. */
async function reconnect(meanwhile: () => unknown = () => {}): Promise<number[]> {
  await pass();
  world.server.closeAll(1006);
  world.server.heardFrames = [];
  await meanwhile();
  await world.clock.until(() => world.server.of("identify").length > 0, "the connection");
  await pass();
  return world.server.of("read").map(({ seq }) => seq);
}

test("a mark is sent on each connection until the server confirms it", async () => {
  await read(2);
  expect(await reconnect()).toEqual([2]);
  confirm(1);
  expect(await reconnect()).toEqual([2]);
  confirm(2);
  expect(await reconnect()).toEqual([]);
});

test.each([false, true])(
  "after refusals a mark is retried once, when the server allows it (confirmed meanwhile: %s)",
  async (isConfirmed) => {
    await read(2);
    for (let i = 0; i < 3; i++) world.server.tellAll({ type: "error", code: "rate_limited", message: "", retry_after_ms: 3_000 });
    if (isConfirmed) confirm(2);
    await pass();
    expect(world.server.of("read")).toHaveLength(1);
    await world.clock.advance(10_000);
    expect(world.server.of("read")).toHaveLength(isConfirmed ? 1 : 2);
  },
);

test("a newer mark replaces one that is not confirmed", async () => {
  await read(2);
  expect(await reconnect(() => alice.markRead(room.id, 3))).toEqual([3]);
});

test("a mark beyond the head does not cover later messages", async () => {
  await read(1_000);
  expect(await reconnect(() => world.server.say(room, "d"))).toEqual([3]);
});

test("a mark is not sent again in an ephemeral room, which may have restarted", async () => {
  alice.learnRoom({ ...alice.room(room.id)!, durability: "ephemeral" });
  await read(2);
  expect(await reconnect()).toEqual([]);
});

test("a mark is not sent again after a reset", async () => {
  await read(2);
  world.server.tellAll({ type: "reset", room: room.id, incarnation: ++room.incarnation, head: 3 });
  expect(await reconnect()).toEqual([]);
});

test("a mark is not sent again in a room that the user has left", async () => {
  await read(2);
  alice.forgetRoom(room.id);
  expect(await reconnect()).toEqual([]);
});

test("no mark is sent for the next user who signs in", async () => {
  await read(2);
  const marks = await reconnect(async () => {
    alice.markRead(room.id, 3);
    await alice.signOut();
    world.server.user = id("bob");
    await alice.signIn("bob", "password");
    await alice.start();
  });
  expect(marks).toEqual([]);
});

/** Sends an entry, and marks it as read as soon as it is in the timeline, which is before its `ack`. Returns the marks that are sent. */
async function writeAndRead(write: () => unknown): Promise<number[]> {
  const off = alice.timelines.on("entries", ({ entries }) => alice.markRead(room.id, entries.at(-1)!.seq));
  write();
  await world.clock.until(() => alice.room(room.id)!.read_seq === 4, "the entry");
  off();
  await pass();
  return world.server.of("read").map(({ seq }) => seq);
}

test.each<[string, () => unknown, number[]]>([
  ["a message", () => alice.send(room.id, "d"), []],
  ["a reply", () => alice.reply(room.id, 1, "d"), []],
  ["a reply in a thread that the room shows", () => alice.replyInThread(room.id, 1, "d", true), []],
  ["a reply that is only in a thread", () => alice.replyInThread(room.id, 1, "d"), [4]],
  ["a reaction", () => alice.react(room.id, 1, "👍"), [4]],
])("only the user's own message in the room replaces a mark: %s", async (_, write, marks) => {
  expect(await writeAndRead(write)).toEqual(marks);
  expect(alice.room(room.id)).toMatchObject({ read_seq: 4, unread: 0 });
});

test("a message replaces no mark if another user has written after the last entry that its author had seen", async () => {
  expect(await writeAndRead(() => alice.send(room.id, "d", { seen: 2 }))).toEqual([4]);
});

test("a message names the end of the timeline at the time when it was written, also after a reload", async () => {
  world.server.kill();
  await pass();
  alice.send(room.id, "on my way");
  await pass();
  alice.close();
  world.server.say(room, "d");
  world.server.up = true;
  await world.tab();
  await world.clock.until(() => room.head === 5, "the message");
  expect(world.server.of("send")).toMatchObject([{ seen: 3 }]);
});

test("a message to a room that is not open names the read mark, and a reaction names nothing", async () => {
  await read(2);
  alice.closeRoom(room.id);
  alice.send(room.id, "d");
  alice.react(room.id, 1, "👍");
  await world.clock.until(() => room.head === 5, "the entries");
  expect(world.server.of("send").map(({ seen }) => seen)).toEqual([2, undefined]);
});

test("a failed message that is sent again has seen no more than before", async () => {
  world.server.decide = () => ({ code: "muted" });
  const local = alice.send(room.id, "d");
  await world.clock.until(() => alice.pending(room.id)[0]?.state === "failed", "the refusal");
  world.server.say(room, "e");
  await pass();
  alice.retry(local);
  await pass();
  expect(world.server.of("send").map(({ seen }) => seen)).toEqual([3, 3]);
});

test("an open room's count leaves out the items that are done, also while a mark waits", async () => {
  world.server.tellAll({ type: "heads", rooms: [{ room: room.id, head: 3, unread: 1 }] });
  await world.clock.until(() => alice.room(room.id)?.unread === 1, "the count");
  await read(1);
  expect(alice.room(room.id)?.unread).toBe(1);
});

test("a message in an ephemeral room replaces no mark", async () => {
  room.durability = "ephemeral";
  await alice.loadRooms();
  expect(await writeAndRead(() => alice.send(room.id, "d"))).toEqual([4]);
});

test("an acknowledged message replaces earlier marks, also unconfirmed ones, but no later ones", async () => {
  await read(2);
  alice.send(room.id, "d");
  await alice.once("sent");
  alice.markRead(room.id, 4);
  await pass();
  expect(world.server.of("read")).toHaveLength(1);
  expect(await reconnect()).toEqual([]);
  world.server.say(room, "e");
  await pass();
  await read(5);
});

test("late confirmations bring back no unread messages, and cause no second mark", async () => {
  await read(2);
  await read(3);
  alice.closeRoom(room.id);
  const counts: number[] = [];
  alice.on("rooms", () => counts.push(alice.room(room.id)!.unread));
  confirm(2);
  world.server.tellAll({ type: "heads", rooms: [{ room: room.id, head: 3, unread: 1 }] });
  await pass();
  confirm(3);
  await pass();
  expect(new Set(counts)).toEqual(new Set([0]));
  expect(world.server.of("read")).toHaveLength(2);
});

test("an own message with `mark_read: false` is not unread, and does not stand in for a mark", async () => {
  alice.send(room.id, { text: "I am away", mark_read: false });
  await pass();
  expect(alice.room(room.id)?.unread).toBe(3);
  expect(world.server.of("read")).toEqual([]);
  await read(3);
  expect(alice.room(room.id)?.unread).toBe(0);
  expect(world.server.of("read")).toHaveLength(1);
});
