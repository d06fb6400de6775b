/** The list of rooms after the log of an ephemeral room has begun anew, at position 1. */
import { beforeEach, describe, expect, test } from "vitest";
import type { Rookery } from "@rookery/sdk";
import { id, World, type FakeRoom } from "./fake.js";

let world: World;
let room: FakeRoom;
let alice: Rookery;
let news: unknown[];

const listed = () => alice.room(room.id)!;
async function pass(): Promise<void> {
  for (let step = 0; step < 10; step++) await world.clock.advance(200);
}

async function tellHead(unread: number): Promise<void> {
  world.server.tellAll({ type: "heads", rooms: [{ room: room.id, head: room.head, unread }] });
  await pass();
}

function restart(...texts: string[]): void {
  [room.incarnation, room.log] = [room.incarnation + 1, []];
  room.fields = {
    read_seq: 0,
    get unread() {
      return room.head;
    },
    get last() {
      return room.log.at(-1) ?? null;
    },
  };
  for (const text of texts) room.append(id("bob"), text);
}

async function expectToRead(seq: number): Promise<void> {
  alice.markRead(room.id, seq);
  await pass();
  expect(world.server.of("read").at(-1)).toMatchObject({ seq });
  expect(listed()).toMatchObject({ head: seq, read_seq: seq, unread: 0 });
  await tellHead(0);
}

describe.each([true, false])("as a bot, which has no view: %s", (isBot) => {
  beforeEach(async () => {
    world = new World();
    world.server.isBot = isBot;
    room = world.server.room("lounge");
    room.durability = "ephemeral";
    alice = await world.tab();
    for (const text of ["a", "b", "c"]) room.append(id("bob"), text);
    await tellHead(3);
    await expectToRead(3);
    world.server.heardFrames = [];
    news = [];
    alice.on("news", ({ entries }) => news.push(...entries.map(({ body }) => body?.["text"])));
  });

  test("a closed room shows its new messages, tells of them, and can be read", async () => {
    restart();
    await tellHead(0);
    expect(listed().last).toBeNull();
    room.append(id("bob"), "new");
    await tellHead(1);
    expect(listed()).toMatchObject({ unread: 1, last: { body: { text: "new" } } });
    expect(news).toEqual(["new"]);
    await expectToRead(1);
  });

  test.each([2, 3, 4])("a closed room that has %i new messages when the client hears of it", async (count) => {
    restart(..."wxyz".slice(-count));
    await tellHead(count);
    expect(listed()).toMatchObject({ read_seq: 0, unread: count, last: { body: { text: "z" } } });
    await expectToRead(count);
  });

  test.each(["before", "after"])("a room that is opened %s it restarts", async (when) => {
    if (when === "after") restart();
    alice.open(room.id);
    await pass();
    if (when === "before") {
      restart();
      world.server.closeAll(1006);
      await world.clock.until(() => alice.timeline(room.id).incarnation === room.incarnation, "the reset");
    }
    world.server.say(room, "new");
    await pass();
    expect(listed()).toMatchObject({ unread: 1, last: { body: { text: "new" } } });
    expect(news).toEqual(["new"]);
    await expectToRead(1);
  });

  // The items of a view are never late.
  test.runIf(isBot)("a late head is no restart: no message is told twice", async () => {
    world.server.tellAll({ type: "heads", rooms: [{ room: room.id, head: 2, unread: 0 }] });
    await pass();
    await tellHead(0);
    expect(listed()).toMatchObject({ head: 3, read_seq: 3, last: { body: { text: "c" } } });
    expect(news).toEqual([]);
  });
});
