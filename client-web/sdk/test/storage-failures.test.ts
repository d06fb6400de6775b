/** No message vanishes when local storage fails, and a later page finds counters that are behind. */
import { MemoryStore, type Rookery } from "@rookery/sdk";
import { beforeEach, expect, test } from "vitest";
import { World, type FakeRoom } from "./fake.js";

let world: World;
let room: FakeRoom;

beforeEach(() => {
  world = new World();
  room = world.server.room("lounge");
});

async function say(client: Rookery, ...texts: string[]): Promise<void> {
  for (const text of texts) client.send(room.id, text);
  await world.clock.until(() => client.pending(room.id).every(({ state }) => ["failed", "unknown", "delivered"].includes(state)), "the answers");
}

/** A page sends `stored`, and then `lost` while its storage fails. */
async function failingPage(stored: string[], lost: string[], fail = () => Promise.reject(new Error("the quota is full"))): Promise<void> {
  const page = await world.tab();
  await say(page, ...stored);
  world.store.commit = fail;
  await say(page, ...lost);
  page.close();
  world.store.commit = MemoryStore.prototype.commit;
}

const cases = [true, false].flatMap((compares) => [true, false].flatMap((isOpen) => [[], ["first"]].map((stored) => ({ compares, isOpen, stored }))));

test.each(cases)("new messages are stored once and in order, also with the text of an old one: %j", async ({ compares, isOpen, stored }) => {
  await failingPage(stored, ["ok", "b"]);
  world.server.compares = compares;
  const page = await world.tab();
  if (isOpen) page.open(room.id);
  await say(page, "ok", "c", "d", "e");
  expect(room.texts()).toEqual([...stored, "ok", "b", "ok", "c", "d", "e"]);
});

test("storage that never answers holds no message back", async () => {
  await failingPage([], ["sent"], () => new Promise(() => {}));
  expect(room.texts()).toEqual(["sent"]);
});

test("a message from storage whose number has another message is left to the user", async () => {
  await failingPage(["first"], ["second"]);
  const offline = await world.tab();
  world.server.kill();
  offline.send(room.id, "third");
  await world.clock.advance(100);
  offline.close();
  [world.server.up, world.server.compares] = [true, false];
  const page = await world.tab();
  await say(page);
  expect(page.pending(room.id)).toMatchObject([{ state: "failed", code: "conflict", body: { text: "third" } }]);
});

test("`stored` for a message that is not found leaves its outcome unknown", async () => {
  const page = await world.tab();
  world.server.decide = () => ({ code: "stored", definite: false });
  await say(page, "nowhere");
  expect(page.pending(room.id)).toMatchObject([{ state: "unknown" }]);
});
