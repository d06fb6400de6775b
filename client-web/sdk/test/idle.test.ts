/** An idle client without a view makes no requests, and still keeps its list of rooms current. `view.test.ts` has clients with one. */
import { beforeEach, describe, expect, test, vi } from "vitest";
import { Rookery, type Body, type Kind, type Platform } from "@rookery/sdk";
import { id, World, type FakeRoom } from "./fake.js";

const MINUTE = 60_000;
const LIST = "/v1/rooms";

let world: World;
let room: FakeRoom;
let rookery: Rookery;
/** The paths of all requests since the client has connected, except token refreshes. */
let requests: string[];
/** Changes or delays the response to a request. */
let intercept: (path: string, response: Response) => Response | Promise<Response>;

const fetch: Platform["fetch"] = async (url, init) => {
  const { pathname } = new URL(url);
  if (!pathname.startsWith("/v1/sessions")) requests.push(pathname);
  return intercept(pathname, await world.server.fetch(url, init));
};

/** A second passes, in steps between which requests are answered. */
async function pass(): Promise<void> {
  for (let step = 0; step < 10; step++) await world.clock.advance(100);
}

beforeEach(async () => {
  world = new World();
  world.server.isBot = true;
  room = world.server.room("lounge");
  world.server.say(room, "hello");
  world.server.name("bob", "Bob");
  [requests, intercept] = [[], (_, response) => response];
  rookery = await world.tab({ fetch });
  await pass();
  requests.length = world.server.heardFrames.length = 0;
});

const listed = () => rookery.room(room.id);
const count = (path: string) => requests.filter((one) => one === path).length;
const add = (kind: Kind, body: Body, target?: number) => world.server.say(room, { from: id("bob"), kind, body, ...(target && { target }) });
const say = (messages: number) => Array.from({ length: messages }, () => add("message", { text: "more" }));

function rename(name: string): void {
  room.fields.name = name;
  add("room", { name });
}

async function tellHead(): Promise<void> {
  world.server.tellAll({ type: "heads", rooms: [{ room: room.id, head: room.head, unread: 0 }] });
  await pass();
}

async function reconnect(): Promise<void> {
  world.server.closeAll(1006);
  await world.clock.until(() => world.server.sockets.size === 1 && rookery.connection.state === "ready");
  await pass();
}

/** The next requests for a path fail. */
function fail(path: string, times: number, status = 503, problem: object = { code: "unavailable" }): void {
  intercept = (asked, response) => (asked === path && times-- > 0 ? new Response(JSON.stringify(problem), { status }) : response);
}

/** Holds back the responses for a path until the returned function is called. */
function hold(path: string): () => void {
  let release = () => {};
  const released = new Promise<void>((resolve) => (release = resolve));
  intercept = (asked, response) => (asked === path ? released.then(() => response) : response);
  return release;
}

test("an idle client sends only pings and token refreshes, also if it uses a watched user's profile", async () => {
  rookery.people.watch([id("bob")]);
  await world.clock.until(() => !!rookery.people.profile(id("bob")));
  requests.length = world.server.heardFrames.length = 0;
  await world.clock.advance(60 * MINUTE);
  rookery.people.profile(id("bob"));
  await pass();
  expect(requests).toEqual([]);
  expect(new Set(world.server.heardFrames.map(({ type }) => type))).toEqual(new Set(["ping", "refresh"]));
});

describe("a closed room", () => {
  test.each([0, 9, 10, 99])("that is renamed before %i messages costs one page and no request", async (messages) => {
    rename("Garden");
    say(messages);
    await tellHead();
    expect(listed()).toMatchObject({ name: "Garden" });
    expect([requests, world.server.of("history").length]).toEqual([[], 1]);
  });

  test("is requested once if more entries have arrived than a page covers", async () => {
    rename("Garden");
    room.encrypted = true;
    add("commit", {});
    say(100);
    await tellHead();
    expect(listed()).toMatchObject({ name: "Garden", encrypted: true });
    say(1);
    await tellHead();
    expect(requests).toEqual([`${LIST}/${room.id}`]);
  });

  test("becomes encrypted with its first commit", async () => {
    add("commit", {});
    say(20);
    await tellHead();
    expect(listed()).toMatchObject({ encrypted: true });
  });

  test("is requested if its page fails", async () => {
    world.server.ignores.add("history");
    rename("Garden");
    await tellHead();
    await world.clock.until(() => listed()?.name === "Garden");
  });

  test("is requested if its log has restarted with the change", async () => {
    room.durability = "ephemeral";
    rename("Garden");
    room.log = [];
    await tellHead();
    expect(listed()).toMatchObject({ name: "Garden" });
  });

  test("is renamed when it is opened after the change has left its newest entries", async () => {
    rename("Garden");
    say(150);
    rookery.open(room.id);
    await world.clock.until(() => listed()?.name === "Garden");
  });

  test("without messages is not searched for a last message again after a reconnect", async () => {
    room = world.server.room("empty");
    add("room", { created: true });
    await tellHead();
    world.server.heardFrames.length = 0;
    await reconnect();
    expect(world.server.of("history")).toEqual([]);
  });
});

describe("a reconnect", () => {
  /** The first `heads` arrives before the list. Returns the texts that are news. */
  async function reconnectAfter(change: () => void): Promise<unknown[]> {
    const news: unknown[] = [];
    rookery.on("news", ({ entries }) => news.push(...entries.map(({ body }) => body?.["text"])));
    const release = hold(LIST);
    change();
    await reconnect();
    await tellHead();
    release();
    await pass();
    return news;
  }

  test.each([
    [1, 1, 0],
    [2, 0, 0],
    [2, 2, 1],
  ])("after %i messages, of which %i are unread, costs %i pages", async (messages, unread, pages) => {
    const news = await reconnectAfter(() => {
      say(messages);
      room.fields = { last: room.log.at(-1)!, read_seq: room.head - unread, unread };
    });
    expect([listed()?.last?.seq, news.length, world.server.of("history").length]).toEqual([room.head, unread, pages]);
  });

  test("reads a page if the list fails", async () => {
    const release = hold(LIST);
    const held = intercept;
    intercept = async (path, response) => held(path, path === LIST ? new Response("{}", { status: 503 }) : response);
    say(1);
    await reconnect();
    await tellHead();
    release();
    await world.clock.until(() => listed()?.last?.seq === room.head);
  });

  test("watches users once, and requests only the profiles that the list lacks", async () => {
    world.server.name("eve", "Eve");
    room.fields.peer = world.server.profiles.get(id("bob"))!;
    await rookery.loadRooms();
    rookery.people.watch([id("bob"), id("eve")]);
    await world.clock.until(() => !!rookery.people.profile(id("eve")));
    await world.clock.advance(MINUTE);
    const asked = vi.spyOn(rookery.rest, "users");
    world.server.heardFrames.length = 0;
    await reconnectAfter(() => {});
    expect([asked.mock.calls, world.server.of("watch").length]).toEqual([[[[id("eve")]]], 1]);
  });
});

test("old membership entries in an opened room cause no second `watch`", async () => {
  add("membership", { user: id("bob"), change: "joined" });
  await rookery.loadRooms();
  rookery.people.watch([id("bob")]);
  rookery.open(room.id);
  await pass();
  expect(world.server.of("watch")).toHaveLength(1);
});

describe("a late list", () => {
  test("undoes neither a new name nor a deletion", async () => {
    room.fields.last = room.log[0]!;
    await rookery.loadRooms();
    const release = hold(LIST);
    await reconnect();
    rename("Garden");
    add("deletion", {}, 1);
    await tellHead();
    release();
    await pass();
    expect(listed()).toMatchObject({ name: "Garden", last: { masked: "deleted" } });
  });

  test("does not bring back a room that the user was removed from", async () => {
    const release = hold(LIST);
    await reconnect();
    world.server.tellAll({ type: "closed", room: room.id, code: "not_a_member" });
    await world.clock.until(() => !listed());
    release();
    await pass();
    expect(listed()).toBeUndefined();
  });
});

describe("a failed request", () => {
  test("for the list is retried with backoff until it succeeds", async () => {
    room.fields.name = "Garden";
    fail(LIST, 12);
    await reconnect();
    await world.clock.advance(30_000);
    expect(count(LIST)).toBeLessThan(10);
    await world.clock.until(() => listed()?.name === "Garden");
    await world.clock.advance(10 * MINUTE);
    expect(count(LIST)).toBe(13);
  });

  test("is retried if a proxy has refused it", async () => {
    fail(LIST, 1, 404, {});
    await reconnect();
    await world.clock.until(() => count(LIST) === 2);
  });

  test("waits as long as the server asks", async () => {
    fail(LIST, 1, 429, { code: "rate_limited", retry_after_ms: 20_000 });
    await reconnect();
    await world.clock.advance(18_000);
    expect(count(LIST)).toBe(1);
    await world.clock.until(() => count(LIST) === 2);
  });

  test("is not retried after the client has stopped", async () => {
    fail(LIST, Infinity);
    await reconnect();
    rookery.stop();
    requests.length = 0;
    await world.clock.advance(10 * MINUTE);
    expect(requests).toEqual([]);
  });

  test("for an invitation is retried, and its messages are not requested", async () => {
    room = world.server.room("shed");
    room.fields = { role: null, state: "invited" };
    add("room", { created: true });
    fail(`${LIST}/${room.id}`, 3);
    await tellHead();
    await world.clock.until(() => listed()?.state === "invited");
    await reconnect();
    expect(world.server.of("history")).toEqual([]);
  });

  test("for a room that does not exist is not retried", async () => {
    world.server.tellAll({ type: "heads", rooms: [{ room: id("gone"), head: 1, unread: 0 }] });
    await world.clock.advance(10 * MINUTE);
    expect(requests).toHaveLength(1);
  });

  test("for the changed profile of a watched user is retried", async () => {
    rookery.people.watch([id("bob")]);
    fail("/v1/users/query", 3);
    const loaded: string[] = [];
    rookery.people.on("profiles", (profiles) => loaded.push(...profiles.map(({ name }) => name)));
    world.server.tellAll({ type: "changed", profiles: [id("bob")] });
    await world.clock.until(() => loaded.includes("bob"));
  });
});

describe("waking", () => {
  async function wake(): Promise<void> {
    rookery.connection.wake();
    await pass();
  }

  test("removes an invitation whose end the server has not announced", async () => {
    room = world.server.room("shed");
    room.fields = { role: null, state: "invited" };
    await tellHead();
    fail(`${LIST}/${room.id}`, 1, 404, { code: "not_found" });
    await world.clock.advance(MINUTE);
    expect(listed()?.state).toBe("invited");
    await wake();
    expect([listed(), count(LIST)]).toEqual([undefined, 0]);
  });

  test("with a dead connection loads the list once, after reconnecting", async () => {
    await world.clock.advance(60 * MINUTE);
    // The ping that detects the dead connection must be the one after waking.
    const pings = world.server.of("ping").length;
    await world.clock.until(() => world.server.of("ping").length > pings);
    await world.clock.advance(10_000);
    room.fields.name = "Garden";
    for (const socket of world.server.sockets) socket.tell = () => {};
    await wake();
    await world.clock.until(() => listed()?.name === "Garden");
    await world.clock.advance(MINUTE);
    expect(count(LIST)).toBe(1);
  });
});

test("an invitation that arrives while the first attempts to connect fail is in the list", async () => {
  rookery.close();
  rookery = new Rookery({ server: "http://test", client: "sdk", platform: world.platform() });
  await rookery.signIn("alice", "password");
  await rookery.start();
  world.server.kill();
  await world.clock.until(() => rookery.connection.state === "waiting");
  room = world.server.room("shed");
  world.server.up = true;
  await world.clock.until(() => !!listed());
});
