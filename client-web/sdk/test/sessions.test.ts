/** Clients that change their user, and clients that share a page. */
import { Rookery, type RookeryOptions } from "@rookery/sdk";
import { beforeEach, expect, test } from "vitest";
import { id, settle, World } from "./fake.js";

let world: World;

beforeEach(() => void (world = new World()));

const client = (options: RookeryOptions = {}) =>
  new Rookery({ server: "http://test", client: "sdk", platform: world.platform(), ...options });

/** The next sign-in is Bob's, who has only the room that this returns. */
function becomeBob() {
  Object.assign(world.server, { user: id("bob"), device: id("bob's device") });
  world.server.rooms.clear();
  return world.server.room("other");
}

/** The refresh tokens that requests have had from now on. `hasCookie`: responses have none. */
function recordTokens(hasCookie: boolean): unknown[] {
  const [tokens, { fetch }] = [[] as unknown[], world.server];
  world.server.fetch = async (url, init) => {
    tokens.push(JSON.parse(String(init.body)).refresh_token);
    const { refresh_token, ...session } = await (await fetch(url, init)).json();
    return Response.json(hasCookie ? session : { ...session, refresh_token });
  };
  return tokens;
}

test("after a sign-in as another user, nothing of the last one is shown or sent", async () => {
  const secret = world.server.room("secret");
  world.server.say(secret, "for Alice");
  const rookery = await world.tab();
  rookery.open(secret.id);
  world.server.decide = () => "ignore";
  rookery.send(secret.id, "from Alice");
  await world.clock.until(() => rookery.messages(secret.id).length === 2);
  world.server.decide = () => undefined;
  const other = becomeBob();
  await rookery.signIn("bob", "password");
  expect([rookery.rooms, rookery.messages(secret.id), rookery.pending(secret.id), rookery.timelines.isOpen(secret.id)]).toEqual([
    [],
    [],
    [],
    false,
  ]);
  rookery.send(other.id, "from Bob");
  await world.clock.until(() => other.head === 1);
  expect([other.log[0]!.from, rookery.rooms.map((room) => room.id)]).toEqual([id("bob"), [other.id]]);
  expect(await world.store.sends(id("alice"))).toEqual([]);
});

/** The requests that sign a session out, from now on. `respond` may replace their responses. */
function recordSignOuts(respond: () => Response | void = () => {}): RequestInit[] {
  const [requests, { fetch }] = [[] as RequestInit[], world.server];
  world.server.fetch = async (url, init) => (init.method === "DELETE" && requests.push(init) && respond()) || fetch(url, init);
  return requests;
}

test("a sign-in ends the previous session only if it is another user's, and leaves the new user's cookie alone", async () => {
  const [rookery, keeping, requests] = [client({ client: "web" }), client({ keepPreviousUser: true }), recordSignOuts()];
  await rookery.signIn("alice", "password");
  await keeping.signIn("alice", "password");
  const { access_token } = await rookery.signIn("alice", "password");
  becomeBob();
  await keeping.signIn("bob", "password");
  expect(requests).toEqual([]);
  await rookery.signIn("bob", "password");
  expect(requests).toMatchObject([{ headers: { authorization: `Bearer ${access_token}` }, credentials: "omit" }]);
  expect(rookery.me).toBe(id("bob"));
});

test("a sign-in as another user also ends the session of a refresh token that the client has not used yet", async () => {
  const { refresh_token: refreshToken, ...alice } = await client().signIn("alice", "password");
  const [rookery, requests] = [client({ refreshToken }), recordSignOuts()];
  becomeBob();
  world.server.refreshAnswers = () => Response.json({ ...alice, refresh_token: "next" });
  await rookery.signIn("bob", "password");
  expect([rookery.me, requests]).toMatchObject([id("bob"), [{ body: '{"refresh_token":"next"}' }]]);
});

test("a previous session that can't be revoked is a fault, and the new user is signed in", async () => {
  const [rookery, faults] = [client(), [] as string[]];
  rookery.on("fault", ({ what }) => faults.push(what));
  await rookery.signIn("alice", "password");
  const requests = recordSignOuts(() => Response.json({ code: "unavailable" }, { status: 503 }));
  becomeBob();
  await Promise.all([rookery.signIn("bob", "password"), world.clock.until(() => faults.length > 0)]);
  expect([rookery.me, faults, requests.length > 1]).toEqual([id("bob"), ["sign-out"], true]);
});

test("responses for the last user that arrive late change nothing", async () => {
  world.server.room("secret");
  const rookery = await world.tab();
  const { fetch } = world.server;
  let arrive = () => {};
  const arrived = new Promise<void>((resolve) => (arrive = resolve));
  world.server.fetch = (url, init) => fetch(url, init).then((response) => arrived.then(() => response));
  const late = Promise.allSettled([rookery.loadRooms(), rookery.auth.refresh()]);
  for (let turn = 0; turn < 3; turn++) await settle();
  world.server.fetch = fetch;
  becomeBob();
  await rookery.signIn("bob", "password");
  arrive();
  expect((await late)[0]).toMatchObject({ reason: { code: "unauthenticated" } });
  expect([rookery.me, rookery.room(id("secret"))]).toEqual([id("bob"), undefined]);
});

test("a refresh token from a backend is sent once if a cookie has its successor", async () => {
  const tokens = recordTokens(true);
  const { auth } = client({ client: "web", refreshToken: "given" });
  await auth.refresh();
  await Promise.all([auth.refresh(), world.clock.advance(100)]);
  expect(tokens).toEqual(["given", undefined]);
});

test("a tab without a cookie gets the successor of a token that another tab has used", async () => {
  const tokens = recordTokens(false);
  const [first, second] = [client({ refreshToken: "given" }), client({ refreshToken: "given" })];
  const { refresh_token } = await first.auth.refresh();
  await world.clock.advance(100);
  await second.auth.refresh();
  expect(tokens).toEqual(["given", refresh_token]);
});

test.each([
  ["two servers with cookies", true, "http://other"],
  ["two users of one server without cookies", false, "http://test"],
])("%s on one page stay signed in", async (_, hasCookie, server) => {
  recordTokens(hasCookie);
  const [one, other] = [client(), client({ server })];
  await one.signIn("alice", "password");
  becomeBob();
  await other.signIn("bob", "password");
  await settle();
  expect([one.me, other.me]).toEqual([id("alice"), id("bob")]);
});

test("a client that can't encrypt sends nothing to a room that was encrypted while it was offline", async () => {
  const room = world.server.room("vault");
  const rookery = await world.tab();
  world.server.kill();
  await world.clock.until(() => rookery.connection.state === "waiting");
  rookery.send(room.id, "secret");
  [room.encrypted, world.server.up] = [true, true];
  await world.clock.until(() => rookery.pending(room.id)[0]?.state === "failed");
  expect([rookery.pending(room.id)[0]!.code, world.server.of("send")]).toEqual(["encrypted", []]);
});

test.each([0, 1])("a message from an earlier page that can't be encrypted fails, unless the log has it: %i stored", async (stored) => {
  const room = world.server.room("vault");
  const offline = await world.tab();
  world.server.decide = () => (room.head < stored ? "store_silently" : "ignore");
  for (const text of ["one", "two", "three"]) offline.send(room.id, text);
  await world.clock.until(() => world.server.of("send").length === 3);
  offline.close();
  room.encrypted = true;
  const rookery = await world.tab();
  await world.clock.until(() => rookery.pending(room.id).every(({ state }) => state === "failed" || state === "unknown"));
  expect(rookery.pending(room.id).map(({ state, code }) => `${state} ${code}`)).toEqual(Array(3 - stored).fill("failed encrypted"));
});

test("a tab whose cookie now belongs to another user neither becomes that user nor signs them out", async () => {
  recordTokens(true);
  const [first, second] = [client({ client: "web" }), client({ client: "web" })];
  await first.signIn("alice", "password");
  becomeBob();
  await Promise.all([first.once("signed_out"), second.signIn("bob", "password")]);
  await expect(first.auth.refresh()).rejects.toMatchObject({ code: "unauthenticated" });
  const { fetch } = world.server;
  world.server.fetch = () => Promise.reject(new Error("this request would have Bob's cookie"));
  await first.signOut();
  world.server.fetch = fetch;
  expect(first.me).toBe("");
  await first.signIn("bob", "password");
  expect(first.me).toBe(id("bob"));
});

test("a client with a refresh token does not continue another session from the cookie", async () => {
  recordTokens(true);
  const { auth } = client({ client: "web", refreshToken: `${id("old device")}.secret` });
  await expect(auth.refresh()).rejects.toMatchObject({ code: "unauthenticated" });
  expect(auth.session).toBeNull();
});
