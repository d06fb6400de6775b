/** Messages that a backend's hook rejects or replaces. */
import { beforeEach, expect, test } from "vitest";
import type { Rookery } from "@rookery/sdk";
import { id, type FakeRoom } from "./fake.js";
import { Shop } from "./shop.js";

const REPLACED = { text: "Call •••", replaced: { original: "hash", reason: "No numbers" } };
const REJECTED = { code: "rejected", message: "No links" };
let shop: Shop;
let room: FakeRoom;
let alice: Rookery;

const pass = () => shop.clock.advance(5_000);
const messages = () => alice.messages(room.id);

beforeEach(async () => {
  shop = new Shop();
  room = shop.order("order-17", "alice");
  alice = await shop.page();
  alice.open(room.id);
  await pass();
});

test("a rejected message keeps its text and reason over a reload, and does not hold up the next", async () => {
  shop.server.decide = ({ body }) => (body["text"] === "bad" ? REJECTED : undefined);
  for (const text of ["bad", "good"]) alice.send(room.id, text);
  await pass();
  expect(room.texts()).toEqual(["good"]);
  alice.close();
  alice = await shop.page();
  expect(messages()).toMatchObject([{ text: "bad", state: "failed", verdict: { action: "rejected", reason: "No links" } }]);
  alice.retry(messages()[0]!.local!);
  expect(messages()[0]).not.toHaveProperty("verdict");
});

test("a rejection that is not definite has its reason, too", async () => {
  shop.server.decide = () => ({ ...REJECTED, definite: false });
  alice.send(room.id, "bad");
  await pass();
  expect(messages()).toMatchObject([{ text: "bad", state: "unknown", verdict: { reason: "No links" } }]);
});

test("behind a rejected repeat, a message whose first attempt may still be stored waits for one retry", async () => {
  shop.server.ignores.add("send");
  for (const text of ["bad", "good"]) alice.send(room.id, text);
  await pass();
  alice.close();
  shop.server.ignores.clear();
  shop.server.decide = ({ body }) => (body["text"] === "bad" ? REJECTED : undefined);
  alice = await shop.page();
  await pass();
  expect(messages()).toMatchObject([
    { text: "bad", state: "unknown" },
    { text: "good", state: "unknown" },
  ]);
  expect(room.texts()).toEqual([]);
  alice.retry(messages()[1]!.local!);
  await pass();
  expect(room.texts()).toEqual(["good"]);
});

test("a replaced message is shown once and as stored, also without its acknowledgement", async () => {
  shop.server.decide = (frame) => {
    frame.body = REPLACED;
    return "store_silently";
  };
  const key = alice.send(room.id, "Call 0123");
  const expected = [{ key, text: "Call •••", state: "stored", verdict: { action: "replaced", reason: "No numbers" } }];
  await pass();
  expect(messages()).toMatchObject(expected);
  shop.server.compares = false;
  shop.server.closeAll(1006);
  await pass();
  expect(await alice.settled()).toEqual([]);
  expect(messages()).toMatchObject(expected);
});

test("only the author has a verdict, which a rejected edit keeps and an accepted edit removes", async () => {
  for (const user of ["alice", "bob"]) shop.server.say(room, { from: id(user), kind: "message", body: REPLACED });
  shop.server.decide = ({ body }) => (body["text"] === "bad" ? REJECTED : undefined);
  await pass();
  alice.edit(room.id, 1, "bad");
  await pass();
  expect(messages()[0]).toMatchObject({
    text: "Call •••",
    verdict: { action: "replaced" },
    failed: [{ reason: "No links", body: { text: "bad" } }],
  });
  alice.edit(room.id, 1, "good");
  await pass();
  expect(messages().map(({ verdict }) => verdict)).toEqual([undefined, undefined]);
});
