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

test.each([false, true])("after refusals a mark is retried once, when the server allows it (confirmed meanwhile: %s)", async (isConfirmed) => {
  await read(2);
  for (let i = 0; i < 3; i++) world.server.tellAll({ type: "error", code: "rate_limited", message: "", retry_after_ms: 3_000 });
  if (isConfirmed) confirm(2);
  await pass();
  expect(world.server.of("read")).toHaveLength(1);
  await world.clock.advance(10_000);
  expect(world.server.of("read")).toHaveLength(isConfirmed ? 1 : 2);
});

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
