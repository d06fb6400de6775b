/** More open rooms than a connection may have. */
import { lastSeq, type Rookery } from "@rookery/sdk";
import { beforeEach, expect, test } from "vitest";
import { World, type FakeRoom } from "./fake.js";

let world: World;
let rooms: FakeRoom[];

beforeEach(() => {
  world = new World();
  world.server.limits.open_rooms = 3;
  rooms = Array.from({ length: 10 }, (_, at) => world.server.room(`room ${at}`));
});

function say(room: FakeRoom, text: string): void {
  world.server.say(room, text);
  for (const socket of world.server.sockets) {
    if (!socket.open.has(room.id)) socket.tell({ type: "heads", rooms: [{ room: room.id, head: room.head, unread: 1 }] });
  }
}

const caughtUp = (rookery: Rookery) =>
  world.clock.until(() =>
    rooms.every(({ id, head }) => {
      const timeline = rookery.timeline(id);
      return timeline.incarnation !== null && lastSeq(timeline) === head;
    }),
  );

test("all open rooms get their entries, also after a reconnect, and cost nothing while they are quiet", async () => {
  const rookery = await world.tab();
  for (const { id } of rooms) rookery.open(id);
  for (const text of ["one", "two", "three"]) {
    if (text === "three") world.server.closeAll(1006);
    for (const room of rooms) say(room, text);
    await caughtUp(rookery);
  }
  const opens = world.server.of("open").length;
  await world.clock.advance(60_000);
  expect(world.server.of("open")).toHaveLength(opens);
});

test("rooms that were opened before the limit was known take turns, too", async () => {
  world.server.limits.open_rooms = 50;
  const rookery = await world.tab();
  world.server.closeAll(1006);
  world.server.limits.open_rooms = 3;
  for (const { id } of rooms) rookery.open(id);
  await caughtUp(rookery);
});

test("an entry that is neither delivered nor announced while its room is parked still arrives", async () => {
  const rookery = await world.tab();
  for (const { id } of rooms) rookery.open(id);
  await rookery.once("timeline", () => rookery.timelines.isParked(rooms[0]!.id));
  rooms[0]!.append(rookery.me, "unannounced");
  await caughtUp(rookery);
});

test("a parked room that is closed stays closed", async () => {
  const rookery = await world.tab();
  for (const { id } of rooms) rookery.open(id);
  await caughtUp(rookery);
  const parked = rooms.find(({ id }) => rookery.timelines.isParked(id))!;
  rookery.closeRoom(parked.id);
  say(parked, "unseen");
  await world.clock.advance(5_000);
  expect([rookery.timelines.isOpen(parked.id), rookery.timeline(parked.id).entries]).toEqual([false, []]);
});

test("loops read all rooms once and in order, and open further rooms only for new entries", async () => {
  const [rookery, texts] = [await world.tab(), ["one", "two", "three"]];
  const heard = rooms.map((): unknown[] => []);
  const loops = rooms.map(async ({ id }, at) => {
    for await (const { body } of rookery.entries(id)) if (heard[at]!.push(body?.["text"]) === texts.length) break;
  });
  await world.clock.advance(5_000);
  expect(world.server.of("open")).toHaveLength(3);
  for (const text of texts) {
    for (const room of rooms) say(room, text);
    await world.clock.until(() => heard.every((one) => one.includes(text)));
  }
  await Promise.all(loops);
  expect(heard).toEqual(rooms.map(() => texts));
});
