/** A product's backend and its customers' clients, against a real server. */
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { buffer } from "node:stream/consumers";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { Rookery, type TokenSource } from "@rookery/sdk";
import { Backend, verifyWebhook, type BackendEvent, type EventHandler } from "@rookery/sdk/backend";
import { Server, until, WITHOUT_LIMITS } from "../server.js";

let server: Server;
let backend: Backend;

const createKey = (name: string, ...options: string[]) => String(server.admin(["create-key", name, ...options])[0]!["key"]);
const texts = (rookery: Rookery, room: string) =>
  rookery
    .messages(room)
    .filter(({ state }) => state === "stored")
    .map(({ text }) => text);
const said = async (room: string) => (await backend.entries(room)).filter(({ type }) => type === "message" || type === "reply");

beforeAll(async () => {
  server = await new Server({ ...WITHOUT_LIMITS, ROOKERY__WEBHOOKS__ALLOWED_NETWORKS: "127.0.0.1/32" }).start();
  backend = new Backend(server.url, createKey("shop"));
});
afterAll(() => server?.stop());

async function page(token: TokenSource): Promise<Rookery> {
  const rookery = new Rookery({ server: server.url.replace("http", "ws"), token });
  onTestFinished(() => rookery.close());
  // Otherwise refused tokens go to the console.
  rookery.on("fault", () => {});
  await rookery.start();
  await until(() => rookery.connection.state === "ready", "the connection");
  return rookery;
}

/** Listens until the returned function is called. */
function listen(handler: EventHandler): () => Promise<void> {
  const control = new AbortController();
  const running = backend.listen(handler, { signal: control.signal, onProblem: () => {} });
  const stop = () => (control.abort(), running);
  onTestFinished(stop);
  return stop;
}

test("a customer stays signed in through three tokens and a restart, and two backends answer each message once", async () => {
  await backend.putRoom("order-1", { members: [1] });
  const echo: EventHandler = ({ room, type, text }) => room === "order-1" && type === "message" && `Re: ${text}`;
  const stops = [listen(echo), listen(echo)];
  const rookery = await page(() => backend.token(1, { name: "Ada", lifetime: 6 }));
  const [tokens, endings] = [new Set([rookery.auth.session!.access_token]), [] as string[]];
  rookery.on("session", ({ access_token }) => tokens.add(access_token));
  rookery.on("signed_out", ({ reason }) => endings.push(reason));
  const { id: room } = await rookery.openExternal("order-1");
  rookery.send(room, "one");
  await until(() => tokens.size >= 2 && texts(rookery, room).length === 2, "the second token");

  await server.kill();
  rookery.send(room, "two");
  await server.start();
  await until(() => texts(rookery, room).length === 4, "the answer after the restart", 60_000);
  const before = tokens.size;
  await until(() => tokens.size > before, "another token");
  rookery.send(room, "three");
  await until(() => texts(rookery, room).length === 6, "the last answer", 60_000);
  await Promise.all(stops.map((stop) => stop()));

  const all = ["one", "Re: one", "two", "Re: two", "three", "Re: three"];
  expect([texts(rookery, room), (await said("order-1")).map(({ text }) => text), endings]).toEqual([all, all, []]);
  expect(rookery.messages(room).slice(0, 2)).toMatchObject([{ from: { name: "Ada" } }, { system: true, replyTo: { text: "one" } }]);
});

test("the next customer gets their own rooms, and a room opens when the backend adds them", async () => {
  await backend.putRoom("order-2", { members: [2] });
  await backend.send("order-2", "For 2");
  let customer = 2;
  const rookery = await page(() => backend.token(customer));
  const { id: room } = await rookery.openExternal("order-2");
  await until(() => texts(rookery, room).length, "the message");
  customer = 3;
  await rookery.checkUser();
  await expect(rookery.openExternal("order-2")).rejects.toMatchObject({ code: "not_found" });
  expect([rookery.me, rookery.rooms, rookery.messages(room)]).toEqual([(await backend.getUser(3)).user_id, [], []]);
  await until(() => rookery.connection.state === "ready", "the connection");
  await backend.putMember("order-2", 3);
  await until(() => rookery.timeline(room).live, "the room");

  await backend.putUser(3, { disabled: true });
  await until(() => !rookery.me, "the sign-out");
  await expect(page(() => backend.token(3))).rejects.toMatchObject({ code: "disabled" });
});

test("a customer stays signed in when the key of their token is revoked and the backend has a new one", async () => {
  const [old] = server.admin(["create-key", "shop"]);
  let signer = new Backend(server.url, String(old!["key"]));
  const rookery = await page(() => signer.token(10));
  const { access_token } = rookery.auth.session!;
  signer = backend;
  server.admin(["revoke-key", "shop", String(old!["id"])]);
  await until(async () => (await rookery.rest.me()) && rookery.auth.session?.access_token !== access_token, "a new token", 60_000);
});

test("own data reaches the page, survives edits, and only the backend writes `trusted`", async () => {
  await backend.putUser(4, { name: "Grace", trusted: { tier: "gold" } });
  await backend.putRoom("order/4 ü", { members: [4], trusted: { paid: false } });
  const rookery = await page(() => backend.token(4));
  const { id: room, trusted } = await rookery.openExternal("order/4 ü");
  expect([trusted, rookery.auth.session?.user.trusted]).toEqual([{ paid: false }, { tier: "gold" }]);
  const seq = await backend.send("order/4 ü", "Lamp", { from: 4, data: { product: 7 } });
  const offer = await backend.send("order/4 ü", "5 euros", { from: 4, trusted: { price: 5 } });
  await until(() => texts(rookery, room).length === 2, "the messages");
  rookery.edit(room, seq, "Red lamp");
  rookery.send(room, { text: "Free", trusted: { price: 0 } });
  expect(await rookery.settled()).toMatchObject([{ code: "forbidden", body: { text: "Free" } }]);
  rookery.edit(room, offer, "500 euros");
  expect((await rookery.settled()).at(-1)).toMatchObject({ code: "forbidden", body: { text: "500 euros" } });
  expect(rookery.messages(room)[1]).toMatchObject({ text: "5 euros", trusted: { price: 5 } });
  const edited = { text: "Red lamp", data: { product: 7 } };
  expect([rookery.messages(room)[0], (await rookery.rest.messages(room, [seq])).items[0]?.body]).toMatchObject([edited, edited]);

  await backend.putRoom("order/4 ü", { trusted: { paid: true } });
  await until(() => rookery.room(room)?.trusted?.["paid"], "the data of an open room");
  rookery.closeRoom(room);
  await backend.putRoom("order/4 ü", { data: { note: "fragile" } });
  await until(() => rookery.room(room)?.data?.["note"], "the data of a closed room");
  await rookery.rest.setMyData({ language: "de" });
  await until(() => rookery.auth.session?.user.data?.["language"], "the user's data");
});

test("the backend manages members, messages, rooms and users", async () => {
  const room = "order-5";
  expect(await backend.putRoom(room, { name: "Order 5", members: [5, 6] })).toEqual(await backend.getRoom(room));
  await backend.putMember(room, 7, { role: "admin" });
  await backend.removeMember(room, 6);
  await backend.ban(room, 6);
  await backend.unban(room, 6);
  expect((await backend.members(room)).flatMap(({ user, role }) => (user ? `${user} ${role}` : [])).sort()).toEqual([
    "5 member",
    "7 admin",
  ]);

  const seq = await backend.send(room, "Invoice", { id: "invoice", mentions: [5] });
  expect(await backend.send(room, "Again", { id: "invoice" })).toBe(seq);
  expect(await until(async () => (await backend.unread(5))[0], "the count")).toEqual({ room, unread: 1, mentions: 1 });
  await backend.edit(room, seq, { trusted: { paid: true } });
  await backend.send(room, "Why?", { from: 5, reply_to: seq, thread: true });
  const answer = await backend.answer((await said(room))[1]!, "Because");
  expect((await backend.entries(room, { after: answer - 1 }))[0]).toMatchObject({
    target: seq,
    system: true,
    body: { text: "Because", thread: true },
  });
  expect((await backend.messages(room)).items).toMatchObject([
    { seq, body: { text: "Invoice", trusted: { paid: true } }, thread: { replies: 2 } },
  ]);
  expect((await backend.messages(room, { thread: seq })).users).toContainEqual(expect.objectContaining({ external_id: "5" }));
  await backend.deleteMessage(room, seq);
  expect((await said(room))[0]).toMatchObject({ masked: "deleted", text: "" });

  await backend.deleteRoom(room);
  await backend.eraseUser(5);
  await expect(backend.putRoom(room)).rejects.toMatchObject({ code: "conflict" });
  await expect(backend.getUser(5)).rejects.toMatchObject({ code: "not_found" });
});

test("a key that may not write stops `listen`, and a forged token is explained", async () => {
  await backend.putRoom("order-8", { members: [8] });
  await backend.send("order-8", "Hello", { from: 8 });
  const reader = new Backend(server.url, createKey("shop", "--scopes", "read"));
  await expect(reader.listen(() => "Hello", { name: "reader", start: "oldest" })).rejects.toMatchObject({ code: "forbidden" });
  const forger = new Backend(server.url, `rkk_shop_${"0".repeat(48)}`);
  await expect(page(() => forger.token(8))).rejects.toMatchObject({ code: "unauthenticated" });
});

test("a webhook's requests pass `verifyWebhook`, and report an unread message", async () => {
  const secret = `whsec_${"A".repeat(32)}`;
  const events: BackendEvent[] = [];
  const receiver = createServer(async (request, response) => {
    events.push(...(await verifyWebhook(secret, request.headers, await buffer(request))).events);
    response.end();
  });
  await once(receiver.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void receiver.close().closeAllConnections());
  await backend.putSettings({ unread_after_s: 1 });
  await backend.putWebhook(`http://127.0.0.1:${(receiver.address() as AddressInfo).port}/`, { secret });
  await backend.putRoom("order-9", { members: [9] });
  await backend.send("order-9", "Shipped");
  expect(await until(() => events.find(({ type, room }) => type === "unread" && room === "order-9"), "the event")).toMatchObject({
    user: "9",
    text: "Shipped",
  });
  expect(await backend.getWebhook()).toMatchObject({ secret, failures: 0 });
  await backend.deleteWebhook();
});

test("a client counts a waiting question, but not its own automatic reply, as the server does", async () => {
  await backend.putRoom("waiting", { members: ["asker"] });
  const question = await backend.send("waiting", "Anybody there?", { from: "asker" });
  const rookery = await page(() => backend.token("late"));
  const counts = (unread: number) =>
    until(async () => {
      return rookery.externalRoom("waiting")?.unread === unread && ((await backend.unread("late"))[0]?.unread ?? 0) === unread;
    }, `${unread} unread messages`);
  await backend.putMember("waiting", "late", { unread: true });
  await counts(1);
  const { id: room } = await rookery.openExternal("waiting");
  await until(() => texts(rookery, room).length === 1, "the question");
  await backend.send("waiting", "I am away", { from: "late", markRead: false });
  await until(() => texts(rookery, room).length === 2, "the reply");
  await counts(1);
  rookery.markRead(room, question);
  await counts(0);
});
