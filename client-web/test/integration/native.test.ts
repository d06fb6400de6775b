/** `@rookery/sdk/native` with React Native's globals, against a real server. */
import { randomBytes } from "node:crypto";
import { readFileSync } from "node:fs";
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from "vitest";
import { Rookery, type Durability } from "@rookery/sdk";
import { Backend } from "@rookery/sdk/backend";
import type { NativeOptions, NativeRookery } from "@rookery/sdk/native";
import { pushOf } from "@rookery/sdk/push";
import { contentOf, fileOf, NativeApp } from "../nativeapp.js";
import { Server, until, WITHOUT_LIMITS } from "../server.js";

let server: Server;
let backend: Backend;
let count = 0;

beforeAll(async () => {
  // The server may not call these URLs, and has no credentials for them.
  const fcm = { ROOKERY__PUSH__FCM_URL: "https://127.0.0.1:1", ROOKERY__PUSH__FCM_TOKEN_URL: "https://127.0.0.1:1/token" };
  server = await new Server({ ...WITHOUT_LIMITS, ...fcm }).start();
  backend = new Backend(server.url, String(server.admin(["create-key", "shop"])[0]!["key"]));
});
afterAll(() => server?.stop());

const texts = (rookery: Rookery, room: string) => [...rookery.messages(room)].map(({ text }) => text);
const said = async (room: string) => (await backend.entries(room)).filter(({ type }) => type === "message").map(({ text }) => text);
const storedText = ({ stored }: NativeApp) => [...stored.values()].join();
const chunks = ({ stored }: NativeApp) => [...stored.keys()].filter((key) => key.includes(" file "));

function launch(app: NativeApp, options: Partial<NativeOptions>): NativeRookery {
  const rookery = new app.sdk.NativeRookery({ server: server.url, ...app.modules, ...options });
  onTestFinished(() => (rookery.close(), app.kill()));
  rookery.start().catch(() => {});
  return rookery;
}

/** A new user, whose app shows a message of a seller. The product's ids of the user and the room are both `name`. */
async function chatting() {
  const name = `user-${++count}`;
  const [app, seller, token] = [new NativeApp(), `seller-${count}`, () => backend.token(name, { name: "Ada" })];
  await backend.putUser(seller, { name: "Sam" });
  await backend.putRoom(name, { members: [name, seller] });
  await backend.send(name, "Hello", { from: seller });
  const rookery = launch(app, { token });
  const { id: room } = await rookery.openExternal(name);
  await until(() => rookery.messages(room)[0]?.from.name === "Sam", "the message");
  return { name, seller, token, app, rookery, room };
}

/** Sends the app to the background and kills it there. Returns its next run, without a network. */
async function restart(app: NativeApp): Promise<NativeApp> {
  app.become("background");
  // The imitated storage needs only microtasks, so this outlasts a write that replaces an earlier record.
  await new Promise(setImmediate);
  await until(() => [...app.stored].some(([key, value]) => key.endsWith(" history") && value.includes("Hello")), "the stored history");
  app.kill();
  return new NativeApp(app.stored, false);
}

test("each missing feature is named", async () => {
  const app = new NativeApp(new Map(), true, { WebSocket: undefined, FileReader: undefined });
  const { getRandomValues: _, ...modules } = app.modules;
  expect(() => new app.sdk.NativeRookery({ server: server.url, ...modules })).toThrow(
    /lacks FileReader, WebSocket, crypto.getRandomValues/,
  );
  const plain = new app.sdk.Rookery({ server: server.url, token: () => backend.token("nobody") });
  onTestFinished(() => plain.close());
  await expect(plain.start()).rejects.toMatchObject({ code: "unsupported", message: expect.stringContaining("crypto.getRandomValues") });
});

test("history, unsent messages and their files survive restarts without a network, and each is sent once", async () => {
  const { name, token, app, room } = await chatting();
  const photo = randomBytes(700_000);
  const second = await restart(app);
  const offline = launch(second, { token });
  await offline.openExternal(name);
  expect([...offline.messages(room)]).toMatchObject([{ text: "Hello", from: { name: "Sam" } }]);
  expect([offline.auth.session?.user.display_name, offline.roomTotals.unread]).toEqual(["Ada", 1]);
  offline.markRead(room, offline.room(room)!.head);
  expect(offline.roomTotals.unread).toBe(0);
  offline.send(room, "From a tunnel");
  offline.files.send(room, [fileOf(photo, "photo.bin")], "A photo");
  await until(() => chunks(second).length === 3 && storedText(second).includes("A photo"), "the stored file");

  const third = await restart(second);
  await backend.send(name, "Meanwhile");
  const rookery = launch(third, { token });
  await rookery.openExternal(name);
  await until(() => texts(rookery, room).length === 3, "the unsent messages");
  third.setOnline(true);
  await rookery.settled();
  const all = ["Hello", "Meanwhile", "From a tunnel", "A photo"];
  await expect.poll(() => texts(rookery, room), { timeout: 30_000 }).toEqual(all);
  expect(await said(name)).toEqual(all);
  const { seq, files } = await until(
    () => rookery.messages(room).find(({ state, files }) => state === "stored" && files.length),
    "the file",
  );
  expect(contentOf(await rookery.files.read({ room, seq: seq! }, files[0]!)).equals(photo)).toBe(true);
  await until(() => !chunks(third).length, "the deletion of the stored file");
  expect(storedText(third)).not.toContain(rookery.auth.session!.access_token);
});

test("a read mark that is set without a network survives a restart, and reaches the server", async () => {
  const { name, token, app, room } = await chatting();
  const second = await restart(app);
  const offline = launch(second, { token });
  await offline.openExternal(name);
  offline.markRead(room, offline.room(room)!.head);
  const third = await restart(second);
  const rookery = launch(third, { token });
  await rookery.openExternal(name);
  expect([rookery.roomTotals.unread, (await backend.unread(name)).length]).toEqual([0, 1]);
  third.setOnline(true);
  await until(async () => !(await backend.unread(name)).length, "the read mark");
  await until(() => storedText(third).includes('"reads":{}'), "the record without the mark");
});

test.each([true, false])("a blocked user stays hidden after a restart without a network (`hideBlocked`: %s)", async (hideBlocked) => {
  const { name, seller, token, app, rookery: first, room } = await chatting();
  await backend.send(name, "Order placed");
  await first.rest.block(first.messages(room)[0]!.from.id);
  first.close();
  app.kill();
  const second = new NativeApp(app.stored);
  const online = launch(second, { token, hideBlocked });
  await online.openExternal(name);
  await backend.send(name, "Insult", { from: seller });
  await until(() => storedText(second).includes("Insult"), "the stored entry");
  const offline = launch(await restart(second), { token, hideBlocked });
  await offline.openExternal(name);
  expect([texts(offline, room), offline.roomTotals.unread, offline.room(room)?.last?.body]).toEqual([
    ["Order placed"],
    1,
    { text: "Order placed" },
  ]);
});

test("the newest 100 entries are kept, and older ones can be loaded online", async () => {
  const { name, token, app, rookery: first, room } = await chatting();
  const sent = Array.from({ length: 110 }, (_, at) => `Hello ${at}`);
  for (const text of sent) first.send(room, text);
  await until(() => first.messages(room).filter(({ state }) => state === "stored").length === 111, "the messages");
  app.become("background");
  await until(() => storedText(app).includes("Hello 109") && storedText(app).includes('"sends":[]'), "the records");
  const next = await restart(app);
  const rookery = launch(next, { token });
  await rookery.openExternal(name);
  expect(texts(rookery, room)).toEqual(sent.slice(10));
  next.setOnline(true);
  await rookery.start();
  await rookery.loadOlderMessages(room);
  expect(texts(rookery, room)).toEqual(["Hello", ...sent]);
});

test("a file that storage can't keep is reported and sent, and leaves no chunks", async () => {
  const { name, app, rookery, room } = await chatting();
  const faults: string[] = [];
  rookery.on("fault", ({ what }) => faults.push(what));
  app.quota = 400_000;
  app.setOnline(false);
  rookery.files.send(room, [fileOf(randomBytes(700_000), "film.bin")], "A film");
  await until(() => rookery.pending(room)[0]?.unsaved, "the mark");
  expect([faults, chunks(app)]).toEqual([["storage"], []]);
  app.setOnline(true);
  await rookery.settled();
  expect(await said(name)).toEqual(["Hello", "A film"]);
});

test("waking replaces a silent connection long before the heartbeat would, also directly after a response", async () => {
  const { name, app, rookery, room } = await chatting();
  const states: string[] = [];
  rookery.on("state", ({ state }) => states.push(state));
  const awake = rookery.connection.once("awake");
  app.become("active");
  await awake;
  app.silenceSockets();
  await backend.send(name, "While asleep");
  app.become("active");
  await until(() => texts(rookery, room).includes("While asleep"), "the missed message");
  // After its own time limit, the connection would be `waiting`.
  expect(states).toEqual(["offline", "connecting", "ready"]);
  rookery.close();
  expect(app.listeners).toBe(0);
});

test("what was erased while the app was closed leaves the screen and the storage", async () => {
  const { name, seller, token, app, room } = await chatting();
  const next = await restart(app);
  await backend.eraseUser(seller);
  await until(async () => !(await said(name)).includes("Hello"), "the erasure");
  const rookery = launch(next, { token });
  await rookery.openExternal(name);
  expect(texts(rookery, room)).toEqual(["Hello"]);
  next.setOnline(true);
  await until(() => rookery.messages(room)[0]?.masked === "erased", "the erased message");
  await until(() => (next.become("background"), !/Hello|Sam/.test(storedText(next))), "the new record");
});

test.each(["all", "opened"] as const)(
  "a room that the user has lost leaves the screen and the storage, with the scope %s",
  async (rooms) => {
    const { name, token, app, room } = await chatting();
    const next = await restart(app);
    await backend.removeMember(name, name);
    next.setOnline(true);
    const rookery = launch(next, { token, rooms });
    await rookery.start();
    expect([rookery.rooms.length, texts(rookery, room)]).toEqual([0, []]);
    await until(() => (next.become("background"), !storedText(next).includes("Hello")), "the new record");
  },
);

test.each([
  ["another user", "stranger"],
  ["nobody", null],
])("if the product has %s now, the history is dropped and nothing is sent", async (_, user) => {
  const { name, app, rookery: first, room } = await chatting();
  app.setOnline(false);
  first.send(room, "Unsent");
  await until(() => storedText(app).includes("Unsent"), "the stored message");
  const next = await restart(app);
  next.setOnline(true);
  const rookery = launch(next, { token: () => user && backend.token(user) });
  expect(
    await rookery.start().then(
      () => "started",
      ({ code }) => code,
    ),
  ).toBe(user ? "started" : "signed_out");
  await until(() => !storedText(next).includes("Hello"), "the deletion");
  expect([rookery.rooms.length, texts(rookery, room), await said(name)]).toEqual([0, [], ["Hello"]]);
});

test("signing out without a network deletes everything, also before the start", async () => {
  const { token, app, rookery, room } = await chatting();
  app.setOnline(false);
  rookery.files.send(room, [fileOf(randomBytes(10), "note.txt")], "Unsent");
  await until(() => chunks(app).length, "the stored file");
  const next = await restart(app);
  await new next.sdk.NativeRookery({ server: server.url, ...next.modules, token }).signOut();
  expect([...next.stored.values()].sort()).toEqual(["[]", '{"writers":[],"lanes":[],"sends":[]}']);
});

test("a history older than 30 days is not shown, and damaged records are replaced", async () => {
  const { name, token, app, room } = await chatting();
  const late = await restart(app);
  late.aheadMs = 31 * 86_400_000;
  const old = launch(late, { token });
  await until(() => old.connection.state === "waiting", "the failed attempt");
  expect([old.rooms.length, texts(old, room)]).toEqual([0, []]);
  late.kill();

  const damaged = new NativeApp(new Map([...app.stored.keys()].map((key) => [key, "{"])));
  const rookery = launch(damaged, { token });
  await rookery.start();
  rookery.send(room, "Again");
  await rookery.settled();
  expect([await said(name), storedText(damaged)]).toEqual([["Hello", "Again"], expect.stringContaining("lanes")]);
});

test("a user with a password starts from storage with the refresh token, and connects when the network returns", async () => {
  const app = new NativeApp();
  const first = new app.sdk.NativeRookery({ server: server.url, ...app.modules });
  await first.register({ name: "grace", password: "correct horse battery" });
  await first.start();
  const write = async (durability: Durability, text: string): Promise<string> => {
    const created = await first.rest.createRoom({ name: durability, visibility: "private", durability });
    first.learnRoom(created);
    first.open(created.id);
    await until(() => first.timeline(created.id).live, "the open room");
    first.send(created.id, text);
    await until(() => first.messages(created.id)[0]?.state === "stored", "the message");
    return created.id;
  };
  await write("ephemeral", "Fleeting");
  const room = await write("durable", "Hello");

  const next = await restart(app);
  const rookery = launch(next, { refreshToken: first.auth.session!.refresh_token });
  const started = rookery.start();
  await until(() => rookery.connection.state === "waiting", "the failed attempt");
  expect(texts(rookery, room)).toEqual(["Hello"]);
  expect(storedText(next)).not.toContain("Fleeting");
  rookery.send(room, "Later");
  next.setOnline(true);
  await started;
  await rookery.settled();
  expect((await rookery.rest.entries(room)).entries.at(-1)?.body).toEqual({ text: "Later" });
});

/** The apps that the server notifies for this user. */
async function apps(name: string): Promise<unknown[]> {
  const probe = new Rookery({ server: server.url, token: () => backend.token(name) });
  return (await probe.auth.request<{ apps?: unknown[] }>("GET", "/v1/me/push").finally(() => probe.close())).apps ?? [];
}
const hasApps = (name: string, number: number) => expect.poll(() => apps(name), { timeout: 30_000 }).toHaveLength(number);

test("a new FCM token replaces the old one, and a registered app is away in the background", async () => {
  const { name, app, rookery } = await chatting();
  await rookery.push.register(`${name}-old`);
  const before = await apps(name);
  await rookery.push.register(`${name}-new`);
  await hasApps(name, 1);
  expect(await apps(name)).not.toEqual(before);
  const statuses: string[] = [];
  rookery.on("status", ({ status }) => statuses.push(status));
  app.become("background");
  await until(() => statuses.at(-1) === "away", "the status away");
  app.become("active");
  await until(() => statuses.at(-1) === "online", "the status online");
  await backend.deleteDevices(name);
  expect(await apps(name)).toEqual([]);
});

test("a refused token leaves the registered one, and the last of `register` and `unregister` wins", async () => {
  const { name, rookery } = await chatting();
  await rookery.push.register(name);
  await expect(rookery.push.register("")).rejects.toMatchObject({ code: "invalid" });
  expect(await apps(name)).toHaveLength(1);
  await Promise.all([rookery.push.register(`${name}-late`), rookery.push.unregister()]);
  expect(await apps(name)).toEqual([]);
});

test("an app without a registration is away in the background, too, so that the user's other devices are notified", async () => {
  const { app, rookery } = await chatting();
  const away = new Promise((resolve) => rookery.on("status", ({ status }) => resolve(status)));
  app.become("background");
  expect(await away).toBe("away");
});

test("a sign-out without a network unregisters the app later, also after a restart", async () => {
  const { name, app, rookery } = await chatting();
  await rookery.push.register(name);
  app.setOnline(false);
  await rookery.signOut();
  await until(() => storedText(app).includes('"isOver":true'), "the stored sign-out");
  app.kill();
  const next = new NativeApp(app.stored, false);
  launch(next, { token: () => new Promise(() => {}) });
  expect(await apps(name)).toHaveLength(1);
  next.setOnline(true);
  await hasApps(name, 0);
  await until(() => !storedText(next).includes(name), "the end of the stored registration");
});

test("another user, or none, unregisters the app at its next start", async () => {
  for (const token of [() => backend.token("successor"), async () => null]) {
    const { name, app, rookery } = await chatting();
    await rookery.push.register(name);
    launch(new NativeApp((await restart(app)).stored), { token });
    await hasApps(name, 0);
  }
});

test("a page registers its browser, and a later page without a user unregisters it", async () => {
  const stored = new Map<string, string>();
  vi.stubGlobal("localStorage", {
    getItem: (key: string) => stored.get(key) ?? null,
    setItem: (key: string, text: string) => stored.set(key, text),
  });
  const page = (token: () => Promise<string | null>) => {
    const rookery = new Rookery({ server: server.url, token });
    onTestFinished(() => (rookery.close(), void vi.unstubAllGlobals()));
    return { rookery, push: pushOf(rookery) };
  };
  const { rookery, push } = page(() => backend.token("browsing"));
  const subscription = { endpoint: "https://127.0.0.1:1/browser", keys: { p256dh: `BA${"A".repeat(85)}`, auth: "A".repeat(22) } };
  await push.register({ toJSON: () => subscription });
  expect((await rookery.rest.push()).items).toMatchObject([{ endpoint: subscription.endpoint }]);
  await expect(page(async () => null).rookery.rest.push()).rejects.toMatchObject({ code: "signed_out" });
  await expect.poll(async () => (await rookery.rest.push()).items, { timeout: 30_000 }).toEqual([]);
});

test("a backend sets, reads and deletes its credentials for FCM", async () => {
  const other = new Backend(server.url, String(server.admin(["create-key", "other"])[0]!["key"]));
  const private_key = readFileSync(new URL("../../../tests/fakes/fixtures/service-account.pem", import.meta.url), "utf8");
  const account = { project_id: "shop", client_email: "chat@shop.example" };
  await other.putFcmCredentials({ ...account, private_key });
  expect(await other.getFcmCredentials()).toEqual({ ...account, created_at: expect.any(Number) });
  await other.deleteFcmCredentials();
  await expect(other.getFcmCredentials()).rejects.toMatchObject({ code: "not_found" });
});
