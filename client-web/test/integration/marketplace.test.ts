/** The backend's calls of `docs/build/marketplace.md`, against a real server. */
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { buffer } from "node:stream/consumers";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { Rookery } from "@rookery/sdk";
import { Backend, filesOf, verifyMessageHook, type BackendEvent } from "@rookery/sdk/backend";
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
  const running = chat.listen((event) => {
    heard.push(event);
    return event.from === "buyer" && event.type === "message" && { text: "I am away", from: "seller", markRead: false, files: [{ name: "größe & co.bin", content }] };
  }, { signal: stop.signal });
  onTestFinished(() => (stop.abort(), running));
  await chat.send("item", "Is it available?", { from: "buyer" });
  const answer = await until(async () => (await chat.entries("item")).find(({ answer }) => answer), "the answer");
  const [file] = filesOf(answer);
  expect([file!.name, await chat.download("item", answer.seq, file!)]).toEqual(["größe & co.bin", content]);
  await expect(chat.download("item", answer.target!, file!)).rejects.toMatchObject({ code: "not_found" });
  expect(await chat.unread("seller")).toMatchObject([{ unread: 1 }]);
  await chat.send("item", (async function* () { yield "Still away"; })(), { from: "seller", markRead: false, files: [{ name: "b.txt", content: "b" }] });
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

test("a backend lists its rooms and users, and changes one setting", async () => {
  const { chat } = await market("listed");
  const ids: string[] = [];
  for (const list of [chat.rooms(), chat.users()]) for await (const { id } of list) ids.push(id);
  expect(ids.sort()).toEqual(["buyer", "item", "seller"]);
  await chat.putSettings({ read_receipts: true });
  expect(await chat.getSettings()).toEqual({ read_receipts: true, unread_after_s: 60 });
});
