/** Without a view, the list of rooms takes the entries of closed rooms from `latest` frames, and requests them only if those don't suffice. */
import { beforeEach, describe, expect, test } from "vitest";
import { Connection, Rookery, type Body, type Entry, type Kind, type Platform, type Seq } from "@rookery/sdk";
import type { Context } from "../src/encryption/context.js";
import type { Encryption } from "../src/encryption/encryption.js";
import { Scheduler } from "../src/encryption/scheduler.js";
import { id, World, type FakeRoom } from "./fake.js";

let world: World;
let room: FakeRoom;
let alice: Rookery;
/** The paths of all REST requests since the client has connected. */
let requests: string[];
let news: unknown[];

const fetch: Platform["fetch"] = (url, init) => (requests.push(new URL(url).pathname), world.server.fetch(url, init));

async function pass(): Promise<void> {
  for (let step = 0; step < 10; step++) await world.clock.advance(100);
}

async function connect(durability: FakeRoom["durability"] = "durable"): Promise<void> {
  world = new World();
  world.server.isBot = true;
  room = world.server.room("lounge");
  room.durability = durability;
  say("hello");
  room.fields.last = room.log[0]!;
  [requests, news] = [[], []];
  alice = await world.tab({ fetch });
  await pass();
  alice.on("news", ({ entries }) => news.push(...entries.map(({ body }) => body?.["text"])));
  requests.length = world.server.heardFrames.length = 0;
}

const listed = () => alice.room(room.id)!;
const preview = () => listed().last?.body?.["text"];
const cost = () => ({ pages: world.server.of("history").length, requests: requests.length });
const FREE = { pages: 0, requests: 0 };
const ONE_PAGE = { pages: 1, requests: 0 };
const add = (kind: Kind, body: Body, target?: Seq) => world.server.say(room, { from: id("bob"), kind, body, ...(target && { target }) });
const say = (...texts: string[]) => texts.forEach((text) => add("message", { text }));

function tellLatest(after: Seq): void {
  const entries = room.log.slice(after).map(({ writer: _, n: __, ...entry }): Entry => entry);
  world.server.tellAll({ type: "latest", room: room.id, entries });
}

const tellHead = (head = room.head, unread = 0) => world.server.tellAll({ type: "heads", rooms: [{ room: room.id, head, unread }] });

async function announce(after: Seq, head = room.head, unread = 0): Promise<void> {
  tellLatest(after);
  tellHead(head, unread);
  await pass();
}

beforeEach(() => connect());

test("a client without a view asks older servers for the frames that they send only on request", async () => {
  await world.tab();
  expect(world.server.of("identify")).toMatchObject([{ changes: true, drafts: true, receipts: true }]);
});

test("clients of users and bots ask for the frame, and a bare connection does not", async () => {
  const platform = world.platform();
  await world.tab();
  await new Rookery({
    server: "http://test",
    token: alice.auth.session!.access_token,
    platform: {
      ...platform,
      fetch: (url, init) =>
        url.endsWith("/v1/me") ? Promise.resolve(Response.json(alice.auth.session!.user)) : world.server.fetch(url, init),
    },
  }).start();
  await world.clock.until(() => world.server.of("identify").length === 2);
  new Connection(platform as Platform, alice.auth, { url: "ws://test", client: "bare", resume: () => ({}) }).start();
  await world.clock.until(() => world.server.of("identify").length === 3);
  expect(world.server.of("identify").map((frame) => "latest" in frame && frame.latest)).toEqual([true, true, false]);
});

describe.each(["durable", "ephemeral"] as const)("a closed room that is %s makes no request for", (durability) => {
  beforeEach(() => connect(durability));

  test("messages, which are news once and after they are counted", async () => {
    const counts: number[] = [];
    alice.on("news", () => counts.push(listed().unread));
    say("a", "b");
    await announce(1, 3, 2);
    say("c");
    await announce(1, 4, 3);
    expect([preview(), news, counts, cost()]).toEqual(["c", ["a", "b", "c"], [2, 3], FREE]);
  });

  test("an edit and a deletion of its last message", async () => {
    add("edit", { text: "hullo" }, 1);
    await announce(1);
    expect(preview()).toBe("hullo");
    add("deletion", {}, 1);
    await announce(2);
    expect([listed().last?.masked, cost()]).toEqual(["deleted", FREE]);
  });

  test("settings, roles and members", async () => {
    add("room", { name: "Garden" });
    add("membership", { user: id("alice"), change: "role", role: "admin" });
    add("membership", { user: id("eve"), change: "joined" });
    await announce(1);
    expect([listed().name, listed().role, cost()]).toEqual(["Garden", "admin", FREE]);
  });

  test("batches of only reactions or replies in threads", async () => {
    for (let count = 0; count < 20; count++) add("reaction", { emoji: "👍" }, 1);
    await announce(1);
    add("reply", { text: "aside", thread: true }, 1);
    await announce(21);
    expect([preview(), news, cost()]).toEqual(["hello", ["aside"], FREE]);
  });

  test.each([false, true])("a head whose entries came with the one before (sent again: %s)", async (isSentAgain) => {
    say("a", "b");
    await announce(1, 2, 1);
    if (isSentAgain) tellLatest(2);
    tellHead(3, 2);
    await pass();
    say("c");
    await announce(3, 4, 3);
    expect([listed().unread, news, cost()]).toEqual([3, ["a", "b", "c"], FREE]);
  });
});

describe("a page is requested", () => {
  test("without the frame", async () => {
    say("a", "b");
    await announce(1, 2);
    say("c");
    tellHead();
    await pass();
    expect([news, cost()]).toEqual([["a", "b", "c"], ONE_PAGE]);
  });

  test("after a gap, and only once", async () => {
    add("room", { name: "Garden" });
    say("a", "b");
    await announce(3);
    say("c");
    await announce(4);
    expect([listed().name, news, cost()]).toEqual(["Garden", ["a", "b", "c"], ONE_PAGE]);
  });

  test("for messages that only the list has covered, because they are news", async () => {
    say("a");
    await alice.loadRooms();
    say("b");
    await announce(2);
    expect(news).toEqual(["a", "b"]);
  });

  test("if the frame came on an earlier connection", async () => {
    say("a");
    tellLatest(1);
    await pass();
    world.server.closeAll(1006);
    room.log.pop();
    await world.clock.until(() => world.server.of("identify").length > 0);
    await pass();
    say("restored");
    tellHead();
    await pass();
    expect(news).toEqual(["restored"]);
  });
});

test.each(["durable", "ephemeral"] as const)("a %s room is requested if its head goes back", async (durability) => {
  await connect(durability);
  say("a", "b");
  await announce(1);
  room.log = [];
  say("anew");
  room.fields = { read_seq: 0, last: room.log[0]! };
  await announce(0, 1, 1);
  expect([preview(), listed().head, cost()]).toEqual(["anew", 1, { pages: 0, requests: 1 }]);
});

test("a late frame is no restart: no message is told twice", async () => {
  say("a", "b");
  await announce(1);
  world.server.tellAll({ type: "latest", room: room.id, entries: [room.log[1]!] });
  tellHead(2);
  await pass();
  expect([preview(), news]).toEqual(["b", ["a", "b"]]);
});

test("a full batch after a gap costs a request for the room, and no page", async () => {
  room.fields.name = "Garden";
  add("room", { name: "Garden" });
  say(...Array.from({ length: 100 }, (_, at) => String(at)));
  await announce(2);
  expect([listed().name, preview(), news.length, cost()]).toEqual(["Garden", "99", 100, { pages: 0, requests: 1 }]);
});

test("a new conversation costs a request for the room, and its messages are news", async () => {
  room = world.server.room("direct");
  room.fields = { visibility: "direct", read_seq: 0, unread: 2 };
  say("a");
  tellLatest(0);
  tellHead(1, 1);
  say("b");
  await announce(1, 2, 2);
  expect([preview(), news, cost().pages]).toEqual(["b", ["a", "b"], 0]);
});

test("a room that was opened meanwhile counts and tells each message once", async () => {
  say("a");
  tellLatest(1);
  tellHead(2, 1);
  alice.open(room.id);
  await pass();
  say("b");
  await pass();
  expect([listed().unread, news, cost().pages]).toEqual([2, ["a", "b"], 0]);
});

test.each<[string, Kind, Seq | null, number]>([
  ["a message", "message", 1, 0],
  ["a commit", "commit", 1, 1],
  ["a message after a gap", "message", 2, 1],
  ["a head without the frame", "message", null, 1],
])("the keys of a closed encrypted room are checked only if they may have changed: %s", async (_, kind, after, expected) => {
  let checks = 0;
  const encryption = { account: { state: "ready" }, room: () => undefined, sync: async () => void checks++ } as unknown as Encryption;
  alice.learnRoom({ ...listed(), encrypted: true });
  new Scheduler(
    { client: alice, platform: world.platform() } as unknown as Context,
    encryption,
    () => undefined,
    () => {},
  );
  add(kind, {});
  say("a");
  if (after !== null) tellLatest(after);
  tellHead();
  await world.clock.advance(10_000);
  expect(checks).toBe(expected);
});

test("a preview that leaves out messages needs no request", async () => {
  await connect();
  say("one", "two", "three", "four");
  world.server.tellAll({ type: "latest", room: room.id, entries: [room.log[1]!, room.log[4]!] });
  world.server.tellAll({ type: "heads", rooms: [{ room: room.id, head: 5, unread: 4 }] });
  await pass();
  expect([preview(), listed().unread, news, cost()]).toEqual(["four", 4, ["one", "four"], FREE]);
});
