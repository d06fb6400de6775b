/** The backend's calls of `docs/build/marketplace.md`, against a real server. */
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { buffer } from "node:stream/consumers";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { Rookery, textOf, type RookeryOptions } from "@rookery/sdk";
import { Backend, filesOf, verifyMessageHook, type BackendEvent } from "@rookery/sdk/backend";
import { blocksOf } from "@rookery/sdk/blocks";
import { receiptsOf } from "@rookery/sdk/receipts";
import { streamsOf } from "@rookery/sdk/streamed";
import { Server, until, WITHOUT_LIMITS } from "../server.js";

const server = new Server({ ...WITHOUT_LIMITS, ROOKERY__WEBHOOKS__ALLOWED_NETWORKS: "127.0.0.1/32" });
beforeAll(async () => void (await server.start()));
afterAll(() => server.stop());

/** A new backend with the room `item`, and the client of its buyer. */
async function market(name: string): Promise<{ chat: Backend; buyer: Rookery; room: string }> {
  const chat = new Backend(server.url, String(server.admin(["create-key", name])[0]!["key"]));
  const { room_id: room } = await chat.putRoom("item", { members: ["buyer", "seller"] });
  const buyer = new Rookery({ server: server.url, token: () => chat.token("buyer") });
  onTestFinished(() => buyer.close());
  await buyer.start();
  return { chat, buyer, room };
}

test("a message hook replaces and rejects until it is deleted", async () => {
  const { chat, buyer, room } = await market("hooked");
  const receiver = createServer(async (request, response) => {
    const { text, from, room } = await verifyMessageHook(hook.secret, request.headers, await buffer(request));
    response.end(JSON.stringify({ action: text, text: `${from} in ${room}`, reason: "No numbers" }));
  }).listen(0, "127.0.0.1");
  onTestFinished(() => void receiver.close());
  await once(receiver, "listening");
  const hook = await chat.putMessageHook(`http://127.0.0.1:${(receiver.address() as AddressInfo).port}/`, { timeout_ms: 3_000 });
  expect(await chat.getMessageHook()).toEqual({ ...hook, timeout_ms: 3_000, on_failure: "reject" });
  const say = (text: string) => buyer.rest.post(room, { kind: "message", body: { text } });
  await say("replace");
  await expect(say("reject")).rejects.toMatchObject({ code: "rejected", message: "No numbers" });
  await chat.deleteMessageHook();
  await say("reject");
  expect((await chat.messages("item")).items.map(({ body }) => body?.text)).toEqual(["buyer in item", "reject"]);
});

test("an automatic answer has a file and leaves the question unread, and the handler hears of its report, a block and an erasure", async () => {
  const { chat, buyer, room } = await market("heard");
  const [content, heard, stop] = [new Uint8Array([0, 255, 128]), [] as BackendEvent[], new AbortController()];
  const running = chat.listen(
    (event) => {
      heard.push(event);
      return (
        event.from === "buyer" &&
        event.type === "message" && { text: "I am away", from: "seller", markRead: false, files: [{ name: "größe & co.bin", content }] }
      );
    },
    { signal: stop.signal },
  );
  onTestFinished(() => (stop.abort(), running));
  await chat.send("item", "Is it available?", { from: "buyer" });
  const answer = await until(async () => (await chat.entries("item")).find(({ answer }) => answer), "the answer");
  const [file] = filesOf(answer);
  expect([file!.name, await chat.download("item", answer.seq, file!)]).toEqual(["größe & co.bin", content]);
  await expect(chat.download("item", answer.target!, file!)).rejects.toMatchObject({ code: "not_found" });
  expect(await chat.unread("seller")).toMatchObject([{ unread: 1 }]);
  await chat.send(
    "item",
    (async function* () {
      yield "Still away";
    })(),
    { from: "seller", markRead: false, files: [{ name: "b.txt", content: "b" }] },
  );
  expect(filesOf((await chat.entries("item")).at(-1)!)).toMatchObject([{ name: "b.txt" }]);
  expect(await chat.unread("seller")).toMatchObject([{ unread: 1 }]);

  await buyer.rest.report(room, answer.seq, "Spam");
  await buyer.rest.block(answer.from_id);
  const eventOf = (type: string) => until(() => heard.find((event) => event.type === type), `the ${type}`);
  expect(await eventOf("report")).toMatchObject({ room: "item", target: answer.seq, user: "buyer", other: "seller", reason: "Spam" });
  expect(await eventOf("block")).toMatchObject({ user: "buyer", other: "seller" });
  const { user_id } = await chat.getUser("seller");
  await chat.eraseUser("seller");
  expect(await eventOf("erasure")).toMatchObject({ user_id });
});

async function connect(chat: Backend, user: string, options: RookeryOptions = {}): Promise<Rookery> {
  const client = new Rookery({ server: server.url, token: () => chat.token(user), ...options });
  onTestFinished(() => client.close());
  for (const attach of [blocksOf, receiptsOf, streamsOf]) attach(client);
  await client.start();
  await until(() => client.connection.state === "ready", "the connection");
  return client;
}

test("all devices leave out a blocked user until the block ends, also those without `blocksOf`", async () => {
  const { chat, buyer: plain, room } = await market("blocking");
  const [phone, laptop, seller] = [await connect(chat, "buyer"), await connect(chat, "buyer"), await connect(chat, "seller")];
  const texts = (client: Rookery) => client.messages(room).map(({ text }) => text);
  const listed = ({ rooms: [first], roomTotals }: Rookery) => [first?.last && textOf(first.last), first?.unread, roomTotals.unread];
  for (const client of [plain, phone, seller]) client.open(room);
  const insult = await chat.send("item", "Insult", { from: "seller" });
  const question = await chat.send("item", "Why?", { from: "buyer", reply_to: insult });
  await until(() => texts(phone).length === 2 && laptop.room(room)?.last?.seq === question, "the messages");
  await blocksOf(phone).block(seller.me);
  expect(phone.messages(room)).toMatchObject([{ text: "Why?", replyTo: { from: null, text: "" } }]);
  await until(() => blocksOf(laptop).has(seller.me), "the block on the other device");

  const seen: unknown[] = [];
  for (const client of [phone, laptop]) {
    client.on("news", ({ entries }) => seen.push(...entries.map(textOf)));
    client.on("rooms", () => seen.push(...listed(client)));
    client.people.on("typing", ({ users }) => seen.push(...users));
    streamsOf(client).on("unfinished", ({ unfinished }) => seen.push(...unfinished.map(textOf)));
  }
  let hasTyped = false;
  phone.connection.on("frame", ({ type }) => (hasTyped ||= type === "typing"));
  seller.typing(room);
  await until(() => hasTyped, "the typing");
  await seller.rest.post(room, { kind: "reaction", target: question, body: { emoji: "🤡" } });
  await chat.send(
    "item",
    (async function* () {
      yield "Streamed insult";
    })(),
    { from: "seller" },
  );
  await chat.send("item", "Shipped");
  const last = await chat.send("item", "Last insult", { from: "seller" });
  await until(() => [plain, phone, laptop].every((client) => client.room(room)!.head === last), "the last message");
  for (const client of [plain, phone, laptop, await connect(chat, "buyer")])
    await expect.poll(() => listed(client), { timeout: 10_000 }).toEqual(["Shipped", 1, 1]);
  expect(new Set(seen.filter((one) => one !== "Why?" && one !== 0))).toEqual(new Set(["Shipped", 1]));
  expect(phone.messages(room)).toMatchObject([{ text: "Why?", reactions: [] }, { text: "Shipped" }]);
  expect((await laptop.readMessages(room)).messages).toMatchObject([{ text: "Why?", reactions: [] }, { text: "Shipped" }]);
  expect(phone.rooms).toBe(phone.rooms);
  expect(texts(plain)).toEqual(["Why?", "Shipped"]);

  await blocksOf(laptop).unblock(seller.me);
  for (const client of [plain, phone, laptop]) await expect.poll(() => listed(client), { timeout: 10_000 }).toEqual(["Last insult", 3, 3]);
  await until(() => texts(phone).length === 5, "the hidden messages");
});

test("a blocked user's messages don't count in rooms that the list has not loaded", async () => {
  const { chat, buyer } = await market("many");
  await chat.send("item", "Shipped");
  await chat.send("item", "Insult", { from: "seller" });
  await buyer.rest.block((await chat.getUser("seller")).user_id);
  buyer.close();
  await Promise.all(Array.from({ length: 101 }, (_, at) => chat.putRoom(`newer-${at}`, { members: ["buyer"] })));
  const client = await connect(chat, "buyer", { rooms: "recent" });
  await expect.poll(() => client.roomTotals, { timeout: 10_000 }).toEqual({ rooms: 102, unread_rooms: 1, unread: 1, mentions: 0 });
});

test("a backend lists its rooms and users, and changes one setting", async () => {
  const { chat } = await market("listed");
  const ids: string[] = [];
  for (const list of [chat.rooms(), chat.users()]) for await (const { id } of list) ids.push(id);
  expect(ids.sort()).toEqual(["buyer", "item", "seller"]);
  await chat.putSettings({ read_receipts: true });
  expect(await chat.getSettings()).toEqual({ read_receipts: true, unread_after_s: 60 });
});
