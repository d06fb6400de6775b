/** Clients, bots and backends after a restore, above all one that the server is not told of: a copy of its data folder is put back. */
import { cpSync, renameSync, rmSync } from "node:fs";
import { join } from "node:path";
import { afterEach, beforeEach, expect, onTestFinished, test } from "vitest";
import { lastSeq, Rookery, textOf, type Id } from "@rookery/sdk";
import { Backend } from "@rookery/sdk/backend";
import { answerMessages } from "@rookery/sdk/bot";
import { Server, until, WITHOUT_LIMITS } from "../server.js";
import { connectUser, PASSWORD } from "../users.js";
import { createBot } from "./botaccounts.js";

let server: Server;
let ada: Rookery;
let room: Id;

beforeEach(async () => {
  server = await new Server(WITHOUT_LIMITS).start();
  ada = await connectUser(server, "ada");
  room = await createRoom();
});
afterEach(async () => {
  ada?.close();
  await server?.stop();
});

const createRoom = async () => (await ada.rest.createRoom({ name: "Desk", visibility: "public" })).id;
const say = async (text: string, where = room) => (await ada.rest.post(where, { kind: "message", body: { text } })).seq;

/** Copies the data folder. The returned function puts the copy back. */
async function snapshot(): Promise<() => Promise<void>> {
  const [data, copy] = [join(server.folder, "data"), join(server.folder, "snapshot")];
  await server.kill();
  cpSync(data, copy, { recursive: true, filter: (path) => !path.endsWith(".sock") });
  await server.start();
  return async () => {
    await server.kill();
    rmSync(data, { recursive: true });
    renameSync(copy, data);
    await server.start();
  };
}

/** A client that can't connect during `away`. */
function traveller(token?: string) {
  let isAway = false;
  const socket = (url: string, protocol: string) => new WebSocket(isAway ? url.replace("/v1/", "/nowhere/") : url, protocol) as never;
  const client = new Rookery({ server: server.url, ...(token && { token }), platform: { socket } });
  onTestFinished(() => client.close());
  const away = async (meanwhile: () => Promise<void>) => {
    isAway = true;
    await meanwhile();
    isAway = false;
  };
  return { client, away };
}

test("a client gets a reset for each room whose last entry is lost, however far the log has grown, and for no other", async () => {
  const { client, away } = traveller();
  await client.signIn("ada", PASSWORD);
  const [same, far, closed, kept, keptFar] = [room, await createRoom(), await createRoom(), await createRoom(), await createRoom()];
  const [lost, all] = [
    [same, far, closed],
    [same, far, closed, kept, keptFar],
  ];
  const restore = await snapshot();
  const texts = (room: Id) => client.timeline(room).entries.map(textOf);
  const resets: Id[] = [];
  client.on("reset", ({ room }) => resets.push(room));
  await client.start();
  for (const room of lost) await say("lost", room);
  for (const room of all) client.open(room);
  await until(
    () => all.every((room) => lastSeq(client.timeline(room)) > 0) && lost.every((room) => texts(room).includes("lost")),
    "the entries",
  );
  client.timelines.close(closed);

  await away(async () => {
    await restore();
    // A room has its newest 100 entries in memory.
    for (const room of [far, keptFar]) for (let count = 0; count < 101; count++) await say("filler", room);
    for (const room of all) await say("new", room);
  });
  client.timelines.open(closed);
  await until(() => all.every((room) => texts(room).includes("new")), "the new messages");
  expect(resets.sort()).toEqual(lost.sort());
  expect(all.flatMap(texts)).not.toContain("lost");
});

test("a bot handles the new messages that have the sequence numbers of lost ones", async () => {
  const { client, away } = traveller((await createBot(ada, room)).token);
  const texts: string[] = [];
  answerMessages(client, room, ({ text }) => void texts.push(text), { onProblem() {} }).catch(() => {});
  const restore = await snapshot();
  const lost = await say("lost");
  await until(() => texts.length, "the lost message");
  await away(async () => {
    await restore();
    expect(await say("one")).toBe(lost);
    await say("two");
  });
  await until(() => texts.includes("two"), "the new messages");
  expect(texts).toEqual(["lost", "one", "two"]);
});

test("after a known restore, a new message has another key than a lost one, and a kept one has the same", async () => {
  const bot = await createBot(ada, room);
  const kept = await say("kept");
  const restore = server.backUp();
  const lost = await say("lost");
  await restore();
  ada.close();
  ada = new Rookery({ server: server.url });
  await ada.signIn("ada", PASSWORD);
  const { token } = await ada.rest.botTokens.create(bot.id, { scopes: ["read"] });
  const { seq, at } = await ada.rest.post(room, { kind: "message", body: { text: "new" } });
  const keys: string[] = [];
  answerMessages(traveller(token).client, room, ({ key }) => void keys.push(key), { onProblem() {} }).catch(() => {});
  await until(() => keys.length === 2, "both messages");
  expect([seq, keys]).toEqual([lost, [`${bot.id}-${room}-${kept}`, `${bot.id}-${room}-${seq}-${at}`]]);
});

test("a backend's cursor continues with a gap at the first new event, and can't move the stored one", async () => {
  const chat = new Backend(server.url, String(server.admin(["create-key", "shop"])[0]!["key"]));
  /** Reads up to the event with this text. */
  const read = async (cursor: string | null, last: string) => {
    const [texts, gaps] = [[] as string[], [] as true[]];
    while (!texts.includes(last)) {
      const batch = await chat.readFeed(cursor, { wait: 5 });
      texts.push(...batch.events.map(({ text }) => text));
      if (batch.gap) gaps.push(true);
      cursor = batch.cursor;
    }
    return { texts, gaps, cursor: cursor! };
  };
  const send = async (text: string, after: string | null) => {
    await chat.send("order", text);
    return (await read(after, text)).cursor;
  };
  await chat.putRoom("order", { members: ["buyer"] });
  const kept = await send("kept", null);
  await chat.putCursor("mail", kept);
  const restore = await snapshot();
  const lost = await send("lost", kept);
  await restore();
  await send("two", await send("one", kept));

  await chat.putCursor("mail", lost);
  expect(await chat.getCursor("mail")).toBe(kept);
  expect(await read(lost, "two")).toMatchObject({ texts: ["one", "two"], gaps: [true] });
  for (const cursor of [kept, kept.replace(/-\d+$/, "")])
    expect(await read(cursor, "two")).toMatchObject({ texts: ["one", "two"], gaps: [] });
});
