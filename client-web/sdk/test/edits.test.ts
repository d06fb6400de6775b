/** Edits of messages that the client has not loaded. */
import { beforeEach, expect, test } from "vitest";
import { applyChange, type Entry, type Rookery } from "@rookery/sdk";
import { id, type FakeRoom } from "./fake.js";
import { Shop } from "./shop.js";

const KEPT = {
  files: [{ id: id("file"), name: "invoice.txt", type: "text/plain", size: 8 }],
  data: { product: 7 },
  previews: false,
  groups: ["design"],
  poll: { multiple: true },
};

let shop: Shop;
let order: FakeRoom;
let alice: Rookery;
let respond: () => Response;

const items = (...items: object[]): Response => new Response(JSON.stringify({ items }));
const current = (): Response => items(order.log.reduce<Entry>(applyChange, order.log[0]!));
const outage = (): Response => {
  throw new TypeError("failed to fetch");
};
const sent = () => order.log.slice(1).map(({ body }) => body);
const state = () => alice.pending(order.id)[0];

beforeEach(async () => {
  shop = new Shop();
  order = shop.order("order-17", "alice");
  shop.server.say(order, { from: id("alice"), kind: "message", body: { text: "Lmap", ...KEPT, trusted: {} } });
  respond = current;
  shop.intercept = (path) => (path.includes("/messages?") ? respond() : undefined);
  alice = await shop.page();
});

test("edits keep the rest of the message, and build on each other in order", async () => {
  alice.edit(order.id, 1, "Lamp");
  alice.edit(order.id, 1, "Chair", { data: { product: 8 } });
  alice.edit(order.id, 1, "Red chair");
  alice.send(order.id, "Thanks");
  await shop.clock.until(() => order.head === 5);
  const chair = { ...KEPT, data: { product: 8 } };
  expect(sent()).toEqual([{ ...KEPT, text: "Lamp" }, { ...chair, text: "Chair" }, { ...chair, text: "Red chair" }, { text: "Thanks" }]);
});

test("a call stays for as long as the text has its link", async () => {
  const call = { url: "https://meet.example/a" };
  order.log[0]!.body!["call"] = call;
  alice.edit(order.id, 1, `Now: ${call.url}`);
  alice.edit(order.id, 1, "Over");
  await shop.clock.until(() => order.head === 3);
  expect(sent().map((body) => body!["call"])).toEqual([call, undefined]);
});

test("an edit waits through an outage and a restart, and is shown with the rest meanwhile", async () => {
  respond = outage;
  alice.edit(order.id, 1, "Lamp");
  alice.open(order.id);
  await shop.clock.until(() => state()?.code === "unavailable" && alice.messages(order.id).length === 1);
  expect(alice.messages(order.id)[0]!.body).toMatchObject({ ...KEPT, text: "Lamp" });
  alice.stop();
  respond = current;
  void alice.start();
  await shop.clock.until(() => order.head === 2);
  expect(sent()).toEqual([{ ...KEPT, text: "Lamp" }]);
});

test.each([
  ["not_found", []],
  ["encrypted", [{ seq: 1, body: { text: "🔒" }, sealed: {}, encryption: "withheld" }]],
])("an edit of an unreadable message fails with %s, and can be retried", async (code, found) => {
  respond = () => items(...found);
  const local = alice.edit(order.id, 1, "Lamp");
  await shop.clock.until(() => state()?.state === "failed");
  expect([state()!.code, sent()]).toEqual([code, []]);
  respond = current;
  alice.retry(local);
  await shop.clock.until(() => order.head === 2);
  expect(sent()).toEqual([{ ...KEPT, text: "Lamp" }]);
});
