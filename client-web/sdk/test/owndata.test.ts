/** Own data on messages, rooms and users, and system messages. */
import { beforeEach, expect, test } from "vitest";
import { applyChange, type Body, type Profile, type Rookery } from "@rookery/sdk";
import { id, type FakeRoom } from "./fake.js";
import { Shop } from "./shop.js";

const PAID = { paid: true };

let shop: Shop;
let order: FakeRoom;
let alice: Rookery;

beforeEach(async () => {
  shop = new Shop();
  order = shop.order("order-17", "alice");
  alice = await shop.page();
  alice.open(order.id);
  await shop.clock.until(() => alice.timeline(order.id).live);
});

const first = () => alice.messages(order.id)[0];

async function say(from: string, kind: string, body: Body, target?: number): Promise<void> {
  shop.server.say(order, { from: id(from), kind, body, ...(target && { target }) });
  await shop.clock.until(() => alice.timeline(order.id).entries.length === order.head);
}

test("an edit repeats `data` and keeps `trusted` without sending it", async () => {
  await say("alice", "message", { text: "Lamp", data: { product: 7 }, trusted: PAID });
  alice.edit(order.id, 1, "Red lamp");
  expect(first()).toMatchObject({ text: "Red lamp", data: { product: 7 }, trusted: PAID });
  alice.edit(order.id, 1, "Chair", { data: { product: 8 } });
  alice.edit(order.id, 1, "Red chair");
  await shop.clock.until(() => alice.timeline(order.id).entries.length === 4);
  expect(order.log.slice(1).map(({ body }) => body)).toEqual([
    { text: "Red lamp", data: { product: 7 } },
    { text: "Chair", data: { product: 8 } },
    { text: "Red chair", data: { product: 8 } },
  ]);
  expect(first()).toMatchObject({ text: "Red chair", data: { product: 8 }, trusted: PAID });
  expect(applyChange(order.log[0]!, order.log[3]!).body).toEqual({ text: "Red chair", data: { product: 8 }, trusted: PAID });
});

test("the system's message is marked, its edit replaces `trusted`, and its deletion removes all data", async () => {
  await say("system", "message", { text: "Invoice", data: {}, trusted: { paid: false } });
  await say("system", "edit", { text: "Invoice", trusted: PAID }, 1);
  expect(first()).toMatchObject({ system: true, trusted: PAID });
  await say("system", "deletion", {}, 1);
  expect([first()?.data, first()?.trusted]).toEqual([undefined, undefined]);
});

test("what a user claims is neither trusted nor from the system", async () => {
  await say("alice", "message", { text: "Paid", system: true, data: "not an object" });
  shop.server.decide = () => "ignore";
  alice.send(order.id, { text: "Paid", trusted: PAID }, { kind: "edit", target: 1 });
  alice.send(order.id, { text: "Paid", trusted: PAID });
  expect(alice.messages(order.id).map(({ data, trusted, system }) => [data, trusted, system])).toEqual(
    Array(2).fill([undefined, undefined, undefined]),
  );
});

test("`trusted` and the system count only once the room is known to belong to a backend", async () => {
  const { fields } = order;
  const { external_id: _, ...ordinary } = fields;
  order.fields = ordinary;
  await alice.loadRooms();
  await say("system", "message", { text: "Paid", trusted: PAID });
  expect([first()?.trusted, first()?.system]).toEqual([undefined, undefined]);
  order.fields = fields;
  await alice.loadRooms();
  expect(first()).toMatchObject({ trusted: PAID, system: true });
});

test("a `room` entry loads the room's data, which an older list does not undo", async () => {
  order.fields.trusted = { paid: false };
  let respond: (() => void) | undefined;
  shop.intercept = (path) => (path.startsWith("/v1/rooms?") ? new Promise<void>((resolve) => (respond = resolve)) : undefined);
  const listed = alice.loadRooms();
  await shop.clock.until(() => !!respond);
  order.fields.trusted = PAID;
  await say("system", "room", {});
  await shop.clock.until(() => alice.room(order.id)?.trusted?.["paid"] === true);
  respond!();
  await listed;
  expect(alice.room(order.id)?.trusted).toEqual(PAID);
});

test("a profile from a list of members is completed, and does not remove the user's data", async () => {
  const member: Profile = {
    id: id("bob"),
    name: "zz-1",
    display_name: "Bob",
    colour: "#000000",
    external: true,
    picture: "https://shop.example/bob.png",
  };
  shop.server.profiles.set(member.id, { ...member, trusted: PAID });
  alice.people.learn([member]);
  await say("bob", "message", { text: "Hello" });
  expect(first()?.from.picture).toBe(member.picture);
  await shop.clock.until(() => !!alice.people.profile(member.id)?.trusted);
  alice.people.learn([member]);
  expect(alice.people.profile(member.id)?.trusted).toEqual(PAID);
  shop.server.profiles.set(member.id, member);
  shop.server.tellAll({ type: "changed", profiles: [member.id] });
  await shop.clock.until(() => !alice.people.profile(member.id)?.trusted);
});
