/** Read receipts, from responses and frames. */
import { beforeEach, expect, test } from "vitest";
import type { Receipt, Rookery } from "@rookery/sdk";
import { receiptsOf } from "@rookery/sdk/receipts";
import { id, type FakeRoom } from "./fake.js";
import { problem, Shop } from "./shop.js";

let shop: Shop;
let room: FakeRoom;
let alice: Rookery;
let respond: () => Response | Promise<Response>;
let unwatch: () => void;

const bob = (seq: number): Receipt => ({ user: id("bob"), seq });
const stored = (...items: Receipt[]) => new Response(JSON.stringify({ enabled: true, items }));
const tell = (receipt: Receipt) => shop.server.tellAll({ type: "receipt", room: room.id, ...receipt });
const shown = () => receiptsOf(alice).of(room.id);
const requests = () => shop.requests.filter(({ path }) => path.endsWith("/receipts")).length;
const changeMembers = () => shop.server.say(room, { from: id("bob"), kind: "membership", body: { user: id("bob"), change: "left" } });

/** Ten seconds, in steps between which frames and responses arrive. */
async function pass(): Promise<void> {
  for (let step = 0; step < 10; step++) await shop.clock.advance(1_000);
}

beforeEach(async () => {
  shop = new Shop();
  room = shop.order("order-17", "alice");
  changeMembers();
  respond = () => stored(bob(1));
  shop.intercept = (path) => (path.endsWith("/receipts") ? respond() : undefined);
  alice = shop.client();
  unwatch = receiptsOf(alice).watch(room.id);
  await alice.start();
  alice.open(room.id);
  await pass();
});

test("one request loads the marks, and frames only move them forward", async () => {
  expect(shown()).toEqual([bob(1)]);
  for (const seq of [5, 3]) tell(bob(seq));
  await pass();
  expect([shown(), requests()]).toEqual([[bob(5)], 1]);
});

test("they are not requested after the user was removed", async () => {
  shop.server.say(room, { from: id("bob"), kind: "membership", body: { user: alice.me, change: "kicked" } });
  await pass();
  expect(requests()).toBe(1);
});

test("they are loaded again after a reconnect and a change of members, while they are watched", async () => {
  respond = () => stored(bob(4));
  shop.server.closeAll(1006);
  await pass();
  expect(shown()).toEqual([bob(4)]);
  respond = () => stored();
  changeMembers();
  await pass();
  expect(shown()).toEqual([]);
  unwatch();
  changeMembers();
  await pass();
  expect(requests()).toBe(3);
});

test("a late response does not undo a frame", async () => {
  respond = () =>
    new Promise((resolve) => {
      tell(bob(7));
      shop.clock.setTimeout(() => resolve(stored()), 100);
    });
  changeMembers();
  await pass();
  expect(shown()).toEqual([bob(7)]);
});

test("a connected client needs no new connection for them", async () => {
  const late = shop.client();
  await late.start();
  await pass();
  const connections = shop.server.of("identify").length;
  receiptsOf(late).watch(room.id);
  await pass();
  tell(bob(5));
  await pass();
  expect([receiptsOf(late).of(room.id), shop.server.of("identify").length]).toEqual([[bob(5)], connections]);
});

test("a refused request is not repeated", async () => {
  respond = () => problem(403, "not_a_member");
  changeMembers();
  await pass();
  expect([shown(), requests()]).toEqual([[], 2]);
});

test("signing out forgets them", async () => {
  await alice.signOut();
  await pass();
  expect(shown()).toEqual([]);
});
