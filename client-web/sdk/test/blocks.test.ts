/** Every client hides the users in the frame `blocks`. */
import { beforeEach, expect, test } from "vitest";
import { textOf, type Rookery } from "@rookery/sdk";
import { blocksOf } from "@rookery/sdk/blocks";
import { id, World, type FakeRoom } from "./fake.js";

const EVE = id("eve");
let world: World;
let room: FakeRoom;
let alice: Rookery;
let news: string[];
let requests: string[];

const pass = () => world.clock.advance(1_000);
const eveSays = (text: string) => world.server.say(room, { from: EVE, kind: "message", body: { text } });
const texts = () => alice.messages(room.id).map(({ text }) => text);
const listed = () => {
  const { last, unread } = alice.room(room.id)!;
  return [last && textOf(last), unread];
};

async function block(...users: string[]): Promise<void> {
  world.server.tellAll({ type: "blocks", users: (world.server.blocks = users) });
  for (const socket of world.server.sockets) world.server.tellItems(socket, [{ room: room.id }]);
  // A request of the fake server takes several steps of the clock.
  for (let steps = 0; steps < 5; steps++) await world.clock.advance(200);
}

/** The next connection gets neither blocks nor counts by itself. */
async function reconnect(meanwhile: () => void = () => {}): Promise<void> {
  world.server.blocks = null;
  world.server.closeAll(1006);
  meanwhile();
  await world.clock.until(() => alice.connection.state === "waiting", "the end of the connection");
  await world.clock.until(() => alice.timeline(room.id).live, "the next connection");
}

beforeEach(async () => {
  world = new World();
  room = world.server.room("lounge");
  room.fields = { read_seq: 0 };
  [news, requests] = [[], []];
  alice = await world.tab({
    fetch: async (url, init) => {
      requests.push(new URL(url).pathname);
      return url.endsWith("/blocks") ? Response.json({ items: [{ id: EVE, display_name: "Eve" }] }) : world.server.fetch(url, init);
    },
  });
  alice.on("news", ({ entries }) => news.push(...entries.map(textOf)));
  alice.open(room.id);
  await pass();
});

test("a blocked user's messages are not shown, counted or reported, and their typing is hidden", async () => {
  await block(EVE);
  world.server.say(room, "Hello");
  eveSays("Insult");
  world.server.tellAll({ type: "typing", room: room.id, user: EVE });
  await pass();
  expect([texts(), news, listed(), alice.people.typing(room.id)]).toEqual([["Hello"], ["Hello"], ["Hello", 1], []]);
  alice.markRead(room.id, 1);
  expect(listed()).toEqual(["Hello", 0]);
});

test("a block hides earlier messages, and its end shows them again", async () => {
  world.server.say(room, "Hello");
  eveSays("Insult");
  await pass();
  room.fields = { read_seq: 0, unread: 1, last: room.log[0]! };
  await block(EVE);
  expect([texts(), listed()]).toEqual([["Hello"], ["Hello", 1]]);
  room.fields = { read_seq: 0, unread: 2, last: room.log[1]! };
  await block();
  expect([texts(), listed()]).toEqual([
    ["Hello", "Insult"],
    ["Insult", 2],
  ]);
});

test("the last message of a room that is not open skips a blocked user", async () => {
  await block(EVE);
  alice.closeRoom(room.id);
  await pass();
  world.server.say(room, "Hello");
  eveSays("Insult");
  world.server.tellAll({ type: "heads", rooms: [{ room: room.id, head: 2, unread: 1 }] });
  await pass();
  expect([news, listed()]).toEqual([["Hello"], ["Hello", 1]]);
});

test("a block from the time without a connection applies to the entries that arrive before it", async () => {
  const counts: number[] = [];
  alice.on("rooms", () => counts.push(alice.room(room.id)!.unread));
  await reconnect(() => eveSays("Insult"));
  await block(EVE);
  expect([news, counts.filter(Boolean)]).toEqual([[], []]);
});

test("first counts without a frame `blocks` end all blocks, but later counts don't", async () => {
  const counts = () => world.server.tellAll({ type: "heads", rooms: [] });
  await block(EVE);
  counts();
  await pass();
  expect(alice.people.blocked.has(EVE)).toBe(true);
  await reconnect(() => eveSays("Sorry"));
  counts();
  await world.clock.advance(10);
  expect([alice.people.blocked.has(EVE), news]).toEqual([false, ["Sorry"]]);
});

test("if the first counts are late, the known blocks apply", async () => {
  await block(EVE);
  await reconnect(() => (eveSays("Insult"), world.server.say(room, "Hello")));
  await world.clock.advance(2_000);
  expect(news).toEqual(["Hello"]);
});

test("`blocksOf` requests the profile of a new block, and nothing for a reconnect", async () => {
  const blocks = blocksOf(alice);
  await block(EVE);
  expect(blocks.users).toMatchObject([{ display_name: "Eve" }]);
  await reconnect();
  await block(EVE);
  await block();
  expect([blocks.users, requests.filter((path) => path.endsWith("/blocks")).length]).toEqual([[], 1]);
});
