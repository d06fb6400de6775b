/** A list that has only some of the user's rooms. */
import { Rookery, type MyRoom, type RoomScope } from "@rookery/sdk";
import { beforeEach, expect, test } from "vitest";
import { RoomQuery } from "../../app/src/lib/rooms/roomquery.js";
import { id, World } from "./fake.js";

const TOTALS = { rooms: 350, unread_rooms: 0, unread: 0, mentions: 0 };
let world: World;
let requests: string[];
const room = (at: number) => world.server.room(`room ${at}`);

beforeEach(() => {
  [world, requests] = [new World(), []];
  for (let at = 0; at < TOTALS.rooms; at++) room(at);
});

async function fetch(url: string, init: RequestInit): Promise<Response> {
  const { pathname, searchParams: query } = new URL(url);
  if (pathname.includes("/rooms")) requests.push([pathname, ...query.keys()].filter((key) => key !== "limit").join(" "));
  if (pathname !== "/v1/me/rooms") return world.server.fetch(url, init);
  const { items: all } = (await (await world.server.fetch("/v1/rooms?", init)).json()) as { items: MyRoom[] };
  const [invited, encrypted, unread] = [
    all.filter((one) => !one.role),
    all.filter((one) => one.encrypted),
    all.filter((one) => one.unread),
  ];
  const ids = all.filter((one) => query.get("ids")?.includes(one.id));
  const found = Object.entries({ invited, encrypted, unread, ids }).find(([name]) => query.has(name))?.[1] ?? all;
  const end = Number(query.get("cursor")) + 100;
  const counts = { totals: TOTALS, invitations: invited.length, encrypted: encrypted.length };
  return new Response(JSON.stringify({ items: found.slice(end - 100, end), next: end < found.length ? `${end}` : null, ...counts }));
}

async function connect(rooms: RoomScope = "recent"): Promise<Rookery> {
  const rookery = new Rookery({ server: "http://test", client: "sdk", rooms, platform: world.platform({ fetch }) });
  await rookery.signIn("alice", "password");
  await rookery.start();
  await world.clock.until(() => rookery.connection.state === "ready");
  if (rooms === "opened") world.server.tellAll({ type: "totals", ...TOTALS });
  await world.clock.advance(1_000);
  return rookery;
}

test("by default, the list has all rooms", async () => {
  const rookery = await connect("all");
  expect([rookery.rooms.length, rookery.hasMoreRooms, rookery.roomTotals]).toEqual([350, false, TOTALS]);
  expect(world.server.of("identify")[0]).not.toHaveProperty("totals");
});

test("the recent rooms take one request, and the others follow on demand", async () => {
  const rookery = await connect();
  expect([rookery.rooms.length, rookery.roomTotals, requests]).toEqual([100, TOTALS, ["/v1/me/rooms"]]);
  while (rookery.hasMoreRooms) await rookery.loadMoreRooms();
  expect([rookery.rooms.length, requests.length]).toEqual([350, 4]);
});

test("invitations and encrypted rooms are listed, however old", async () => {
  room(200).fields = { role: null, state: "invited" };
  room(300).encrypted = true;
  const rookery = await connect();
  expect([rookery.rooms.length, rookery.room(room(200).id)?.state, rookery.room(room(300).id)?.encrypted]).toEqual([102, "invited", true]);
});

test("messages in rooms that are not loaded are news, and their rooms cost no request", async () => {
  const [rookery, rooms, news] = [await connect(), [room(200), room(300)], [] as unknown[]];
  rookery.on("news", ({ entries }) => news.push(...entries.map(({ body }) => body?.["text"])));
  for (const one of rooms) {
    for (const text of ["old", "new"]) one.append(id("bob"), text);
    one.fields = { unread: 2, read_seq: 0 };
  }
  world.server.tellAll({ type: "latest", room: room(200).id, entries: room(200).log.slice(1) });
  world.server.tellAll({ type: "heads", rooms: rooms.map((one) => ({ room: one.id, head: 2, unread: 2 })) });
  await world.clock.until(() => news.length >= 2);
  expect([news, requests]).toEqual([["new", "new"], ["/v1/me/rooms"]]);
});

test("the totals are the view's", async () => {
  const [rookery, totals] = [await connect(), { rooms: 350, unread_rooms: 3, unread: 9, mentions: 1 }];
  const changed = rookery.once("rooms");
  world.server.tellAll({ type: "view", items: { totals } });
  await changed;
  expect([rookery.roomTotals, requests]).toEqual([totals, ["/v1/me/rooms"]]);
});

test("a reconnect updates the older rooms that were loaded, and reports their missed messages", async () => {
  const [rookery, left, news] = [await connect(), room(300).id, [] as string[]];
  rookery.on("news", (event) => news.push(event.room));
  await rookery.includeRooms([room(200).id, left, id("unknown")]);
  expect(rookery.rooms.length).toBe(102);
  world.server.closeAll(1006);
  world.server.rooms.delete(left);
  room(200).append(id("bob"), "missed");
  room(200).fields = { unread: 1, read_seq: 0 };
  await world.clock.until(() => news.length > 0);
  expect([news, rookery.room(room(200).id)?.unread, rookery.room(left)]).toEqual([[room(200).id], 1, undefined]);
});

test("a client for opened rooms loads no others", async () => {
  const rookery = await connect("opened");
  world.server.tellAll({ type: "heads", rooms: [{ room: room(1).id, head: 1, unread: 1 }] });
  rookery.open(room(200).id);
  await world.clock.until(() => rookery.rooms.length > 0);
  expect(rookery.rooms.map((one) => one.id)).toEqual([room(200).id]);
  expect(requests.filter((path) => !path.includes(room(200).id))).toEqual(["/v1/me/rooms ids"]);
});

test("a query loads only the pages that are needed, each once", async () => {
  for (let at = 100; at < 350; at++) room(at).fields = { unread: 1 };
  const rookery = await connect();
  const query = new RoomQuery(rookery, { unread: true });
  await query.load(() => rookery.rooms.length > 100);
  expect([rookery.rooms.length, query.isComplete]).toEqual([200, false]);
  await Promise.all([query.load(), query.load()]);
  expect([rookery.rooms.length, query.isComplete, requests.length]).toEqual([350, true, 4]);
});

test("with `opened`, a room can be included that was joined after the last page", async () => {
  const rookery = await connect("opened");
  while (rookery.hasMoreRooms) await rookery.loadMoreRooms();
  const joined = room(TOTALS.rooms);
  await rookery.includeRooms([joined.id]);
  expect(rookery.room(joined.id)).toBeDefined();
});
