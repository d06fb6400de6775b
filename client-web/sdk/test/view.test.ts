/** A user's client takes its list of rooms from the view. */
import { textOf, type Entry, type Platform, type Rookery, type ServerFrame } from "@rookery/sdk";
import { beforeEach, expect, test, vi } from "vitest";
import { id, World, type FakeRoom } from "./fake.js";

let world: World;
let room: FakeRoom;
let alice: Rookery;
/** The paths of the requests about rooms and the user's profile since the client has connected. */
let requests: string[];
let news: string[];

const fetch: Platform["fetch"] = (url, init) => {
  if (url.endsWith("/v1/me")) {
    requests.push("/v1/me");
    return Promise.resolve(Response.json({ ...alice.auth.session!.user, display_name: "Alicia" }));
  }
  if (url.includes("/rooms")) requests.push(new URL(url).pathname);
  return world.server.fetch(url, init);
};
const listed = () => alice.room(room.id);
const cost = () => ({ pages: world.server.of("history").length, requests: requests.length });
const FREE = { pages: 0, requests: 0 };

async function pass(): Promise<void> {
  for (let step = 0; step < 10; step++) await world.clock.advance(100);
}

async function tell(...frames: ServerFrame[]): Promise<void> {
  for (const frame of frames) world.server.tellAll(frame);
  await pass();
}

const update = (fields: Record<string, unknown>): ServerFrame => ({ type: "view", updates: { [`rooms/${room.id}`]: fields } });

async function reconnect(): Promise<void> {
  world.server.closeAll(1006);
  await world.clock.until(() => !alice.view.isCurrent);
  await world.clock.until(() => alice.connection.state === "ready");
  await pass();
}

beforeEach(async () => {
  world = new World();
  room = world.server.room("lounge");
  world.server.say(room, "hello");
  [requests, news] = [[], []];
  alice = await world.tab({ fetch });
  await pass();
  alice.on("news", ({ entries }) => news.push(...entries.map(textOf)));
  requests.length = world.server.heardFrames.length = 0;
});

test("messages in a closed room are news once, after they are counted, and cost no request", async () => {
  const counts: number[] = [];
  alice.on("news", () => counts.push(listed()!.unread));
  for (const text of ["a", "b"]) room.append(id("bob"), text);
  const latest: ServerFrame = { type: "latest", room: room.id, entries: room.log.slice(1) };
  await tell(latest, update({ last: room.log[2] }), update({ head: 3, unread: 2 }), latest, update({ name: "Garden" }));
  expect([listed()!.name, textOf(listed()!.last!), news, counts, cost()]).toEqual(["Garden", "b", ["a", "b"], [2], FREE]);
});

test.each([
  [["a"], 0],
  [["a", "b"], 1],
])("a reconnect requests no list, and reports the missed messages %j with %i pages", async (texts, pages) => {
  for (const text of texts) room.append(id("bob"), text);
  await reconnect();
  expect([listed()!.unread, news, cost()]).toEqual([texts.length, texts, { pages, requests: 0 }]);
});

test("an open room shows a new message and its deletion before its item has them", async () => {
  alice.open(room.id);
  await pass();
  const stream = (entry: Partial<Entry>): ServerFrame => ({
    type: "entries",
    room: room.id,
    incarnation: 1,
    entries: [{ ...room.log[0]!, ...entry }],
  });
  await tell(stream({ seq: 2 }), update({ name: "Garden" }));
  expect(listed()).toMatchObject({ name: "Garden", head: 2, last: { seq: 2 } });
  await tell(stream({ seq: 3, kind: "deletion", target: 2 }), update({ head: 2, last: { ...room.log[0], seq: 2 } }));
  expect(listed()).toMatchObject({ head: 3, last: { masked: "deleted" } });
});

test("a room that the user has lost without a connection leaves the list", async () => {
  world.server.rooms.delete(room.id);
  await reconnect();
  expect(alice.rooms).toEqual([]);
});

test("a response that is older than the view undoes nothing", async () => {
  const old = await alice.rest.room(room.id);
  await tell(update({ head: 2, name: "Garden", unread: 1 }));
  alice.learnRoom(old);
  expect(listed()).toMatchObject({ name: "Garden", unread: 1 });
});

test("a response does not replace the view's counts, which include the items that are kept new", async () => {
  await tell(update({ unread: 1, mentions: 1 }));
  await alice.loadRooms();
  expect(listed()).toMatchObject({ unread: 1, mentions: 1 });
});

test("an invitation that arrives after it was accepted does not end the membership", async () => {
  const shed = world.server.room("shed");
  alice.learnRoom(await alice.rest.room(shed.id));
  shed.fields = { role: null, state: "invited" };
  await tell({ type: "heads", rooms: [{ room: shed.id, head: 0, unread: 0 }] });
  expect(alice.room(shed.id)?.role).toBe("member");
});

test("a snapshot applies when it is complete, and the next connection names the tags of the remaining items", async () => {
  const changed = vi.fn();
  alice.view.on("changed", changed);
  await tell({ type: "view", remove: [""], items: { a: 1, b: 2, c: 3 }, tags: { a: "1", "b#part": "2", c: "3" } });
  expect([alice.view.get("a"), changed.mock.calls.length]).toEqual([undefined, 0]);
  await tell({ type: "view", complete: true }, { type: "view", outdated: ["2"], items: { c: null } });
  expect(alice.view.state).toEqual({ items: new Map([["a", 1]]), tags: new Map([["a", "1"]]) });
  await reconnect();
  expect(world.server.of("identify")[0]!.view!.known).toEqual(["1"]);
});

test("tags that would not fit into `identify` are left out", async () => {
  const tags = Object.fromEntries(Array.from({ length: 5_000 }, (_, at) => [`item/${at}`, String(at).padStart(12, "0")]));
  await tell({ type: "view", items: tags, tags });
  await reconnect();
  expect(world.server.of("identify")[0]!.view!.known).toEqual([]);
});

test("the user's profile is requested only if a snapshot has another one than the client", async () => {
  const snapshot = (display_name: string): ServerFrame => ({
    type: "view",
    remove: [""],
    items: { ...Object.fromEntries(alice.view.state.items), [`users/${alice.me}`]: { id: alice.me, display_name } },
    complete: true,
  });
  await tell({ type: "view", items: { [`users/${alice.me}`]: { id: alice.me, display_name: "Alice" } } }, snapshot("Alice"));
  expect(requests).toEqual([]);
  await tell(snapshot("Alicia"));
  expect([requests, alice.auth.session!.user.display_name]).toEqual([["/v1/me"], "Alicia"]);
});

test("other lists are requested one snapshot at a time, again after a refusal, and by the next connection", async () => {
  const { view } = alice;
  const asked = () => world.server.of("view").map(({ inbox, known }) => ({ inbox, known }));
  view.lists = { inbox: 5 };
  view.ask();
  view.ask();
  await pass();
  expect([asked(), view.shown]).toEqual([[{ inbox: 5, known: [] }], {}]);
  await tell({ type: "error", code: "rate_limited", message: "", retry_after_ms: 100 });
  expect(asked()).toHaveLength(2);
  view.lists = { inbox: 9 };
  await tell({ type: "view", remove: [""], complete: true });
  expect(view.shown).toEqual({ inbox: 5 });
  await reconnect();
  expect([asked().length, view.shown]).toEqual([2, { inbox: 9 }]);
  expect(world.server.of("identify")[0]!.view).toMatchObject({ inbox: 9, threads: 1, only_unread_threads: true });
});

test("the next user's client has nothing of the view", async () => {
  await alice.signOut();
  expect(alice.view.state).toEqual({ items: new Map(), tags: new Map() });
});

test("a server without views is left, and the client tries again", async () => {
  const states = new Set<string>();
  alice.on("state", ({ state }) => states.add(state));
  world.server.hasViews = false;
  world.server.closeAll(1006);
  await world.clock.until(() => world.server.of("identify").length === 3);
  expect(states).toEqual(new Set(["waiting", "connecting"]));
  world.server.hasViews = true;
  await world.clock.until(() => alice.view.isCurrent);
});
