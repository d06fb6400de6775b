/** Encrypted rooms with the SDK in Node, against a real server. */
import { spawnSync } from "node:child_process";
import { cpSync, existsSync, readdirSync, statSync, writeFileSync } from "node:fs";
import { hostname } from "node:os";
import { join } from "node:path";
import {
  MemoryStore,
  Rookery,
  textOf,
  withMentions,
  type Id,
  type Platform,
  type RookeryOptions,
  type Seq,
  type Socket,
} from "@rookery/sdk";
import { answerMessages } from "@rookery/sdk/bot";
import type { MessageVersion } from "@rookery/sdk/encryption";
import { afterAll, afterEach, beforeAll, expect, test } from "vitest";
import { FolderKeys } from "../../sdk/src/encryption/folder.js";
import { enter, keyFolder, newDevice, registerWithKeys, type KeyDevice } from "../keyusers.js";
import { Server, until, WITHOUT_LIMITS } from "../server.js";
import { PASSWORD } from "../users.js";
import { createBot } from "./botaccounts.js";

let server: Server;
let users = 0;
const clients: Rookery[] = [];
/** All that clients have sent. Texts with the word "secret" must not be in it. */
const sent: string[] = [];

beforeAll(async () => void (server = await new Server(WITHOUT_LIMITS).start()));
afterAll(() => server.stop());
afterEach(() => {
  for (const client of clients.splice(0)) client.close();
  expect(sent.splice(0).filter((text) => text.includes("secret"))).toEqual([]);
});

/** `alter` changes what a device receives; a frame that becomes empty is lost. */
type Device = KeyDevice & { alter(text: string): string };

async function device(options: RookeryOptions = {}): Promise<Device> {
  const platform: Partial<Platform> = {
    async fetch(url, init) {
      sent.push(url + (await new Response(init.body).text()));
      const answer = await fetch(url, init);
      return new Response(made.alter(await answer.text()) || null, answer);
    },
    socket(url, protocol) {
      const inner = new WebSocket(url, protocol);
      const outer: Socket = {
        readyState: 1,
        onopen: null,
        onmessage: null,
        onclose: null,
        onerror: null,
        close: (code) => inner.close(code),
        send: (text) => void (sent.push(text), inner.send(text)),
      };
      inner.onopen = (event) => outer.onopen?.(event);
      inner.onclose = (event) => outer.onclose?.(event);
      inner.onmessage = ({ data }) => outer.onmessage?.({ data: made.alter(String(data)) });
      return outer;
    },
  };
  const made: Device = {
    ...(await newDevice(server, { ...options, platform: { ...platform, ...options.platform } })),
    alter: (text) => text,
  };
  clients.push(made.rookery);
  return made;
}

/** The same sign-in in a new process. */
function restarted({ rookery }: Device, options: RookeryOptions = {}): Promise<Device> {
  rookery.close();
  return device({ refreshToken: rookery.auth.session!.refresh_token, ...options });
}

async function anotherDevice({ rookery }: Device): Promise<Device> {
  const other = await device();
  await other.rookery.signIn(rookery.auth.session!.user.name, PASSWORD);
  return other;
}

/** Ada and Grace in a room. `options` and `code` are Grace's. */
async function pair(options: RookeryOptions = {}, encrypts = true) {
  const [ada, grace] = [await device(), await device(options)];
  const [, code] = await Promise.all([registerWithKeys(ada, `ada${++users}`), registerWithKeys(grace, `grace${users}`)]);
  const { id: room } = await ada.rookery.rest.createRoom({ name: "Engines", visibility: "private", history: "all" });
  if (encrypts) await ada.keys.encrypt(room, []);
  await ada.rookery.rest.invite(room, grace.rookery.me);
  await grace.rookery.rest.join(room);
  await Promise.all([enter(ada, room), enter(grace, room)]);
  return { ada, grace, room, code };
}

const texts = ({ rookery }: Device, room: Id) =>
  rookery
    .messages(room)
    .filter(({ seq }) => seq)
    .map(({ text }) => text);
const reads = ({ rookery }: Device, room: Id, text: string): Promise<Seq> =>
  until(() => rookery.messages(room).find((one) => one.text === text)?.seq, text);
const deviceId = ({ rookery }: Device) => rookery.auth.session!.device;

function say(who: Device, room: Id, text: string): Promise<Seq> {
  who.rookery.send(room, text);
  return reads(who, room, text);
}

test("edits, reactions, threads, pins, deletions, news and the list work as in other rooms", async () => {
  const { ada, grace, room } = await pair();
  const { rest } = grace.rookery;
  const seq = await say(ada, room, "secret plan");
  ada.rookery.edit(room, seq, "secret plan B");
  ada.rookery.react(room, seq, "secret");
  ada.rookery.delete(room, await say(ada, room, "secret slip"));
  await ada.rookery.rest.pin(room, seq);
  await ada.rookery.settled();
  grace.rookery.replyInThread(room, seq, "secret reply");
  await reads(grace, room, "secret reply");
  expect(grace.rookery.messages(room)).toMatchObject([
    { text: "secret plan B", edited: true, encryption: "decrypted", reactions: [{ emoji: "secret" }] },
    { masked: "deleted" },
    { thread: seq },
  ]);
  // Reactions that are not sealed can only be the server's invention.
  const invented = JSON.stringify([{ emoji: "👎", count: 1, users: [{ user: ada.rookery.me, seq: 99, emoji: "👎" }] }]);
  grace.alter = (text) => text.replace('"changes":[', `"reactions":${invented},"changes":[`);
  expect((await grace.rookery.readMessages(room)).messages).toMatchObject([
    { text: "secret plan B", reactions: [{ emoji: "secret" }] },
    { masked: "deleted" },
  ]);
  for (const query of [{ thread: seq }, { replies: true, limit: 1 }]) {
    expect((await grace.rookery.readMessages(room, query)).messages).toMatchObject([
      { text: "secret reply", replyTo: { text: "secret plan B" } },
    ]);
  }
  expect((await rest.pins(room)).items.map(textOf)).toEqual(["secret plan B"]);
  const followed = await until(async () => (await rest.followedThreads()).items[0], "the thread");
  const thread = await rest.thread(room, seq);
  for (const entries of [
    [thread.root, ...thread.entries],
    [followed.root, followed.last],
  ])
    expect(entries.map(textOf)).toEqual(["secret plan B", "secret reply"]);

  grace.rookery.closeRoom(room);
  const news = grace.rookery.once("news");
  const request = { kind: "message", body: withMentions("secret call", { users: [grace.rookery.me] }), writer: "a".repeat(32), n: 1 };
  expect(await ada.rookery.rest.post(room, request)).toEqual(await ada.rookery.rest.post(room, request));
  expect((await news).entries.map(textOf)).toEqual(["secret call"]);
  await until(
    async () => (await rest.inbox()).items.some(({ entry }) => textOf(entry) === "secret call"),
    "the decrypted mention in the inbox",
  );
  const later = await restarted(grace);
  await later.rookery.start();
  await until(() => textOf(later.rookery.room(room)!.last!) === "secret call", "the last message");
  expect(later.rookery.room(room)).toMatchObject({ encrypted: true, mentions: 1 });
});

test("a report proves the versions of one message, and a forged one is refused", async () => {
  const { ada, grace, room } = await pair();
  await ada.rookery.rest.setRole(room, grace.rookery.me, "admin");
  const [seq, other] = [await say(ada, room, "secret insult"), await say(ada, room, "secret aside")];
  ada.rookery.edit(room, seq, "secret apology");
  await reads(grace, room, "secret apology");
  const [versions, [aside]] = [await grace.keys.evidence(room, seq), await grace.keys.evidence(room, other)];
  expect(versions.map(textOf)).toEqual(["secret insult", "secret apology"]);
  const [original, edit] = versions as [MessageVersion, MessageVersion];
  const alteredKey = (original.key!.startsWith("A") ? "B" : "A") + original.key!.slice(1);
  for (const forged of [aside!, { seq, key: aside!.key }, { seq, key: edit.key }, { seq, key: alteredKey }]) {
    await expect(grace.keys.report(room, seq, [forged, edit])).rejects.toMatchObject({ code: "invalid" });
  }
  expect((await grace.rookery.rest.reports(room)).items).toEqual([]);

  ada.rookery.edit(room, seq, "secret afterthought");
  await reads(grace, room, "secret afterthought");
  await grace.keys.report(room, seq, versions, "rude");
  expect((await grace.rookery.rest.reports(room)).items).toMatchObject([
    { seq, verified: true, text: "secret apology", earlier_texts: ["secret insult"], reason: "rude", author: { id: ada.rookery.me } },
  ]);
});

test("unsent messages are stored once and in order over a lost answer, a restart and new keys", async () => {
  const platform = { store: new MemoryStore() };
  const { ada, grace, room } = await pair({ platform });
  grace.alter = (text) => (/"type":"(ack|entries)"/.test(text) ? "" : text);
  grace.rookery.send(room, "secret 1");
  await reads(ada, room, "secret 1");
  grace.rookery.connection.stop();
  for (const text of ["secret 2", "secret 3"]) grace.rookery.send(room, text);
  const third = await device();
  await registerWithKeys(third, "third");
  await ada.rookery.rest.invite(room, third.rookery.me);
  await ada.rookery.rest.kick(room, third.rookery.me);

  const later = await restarted(grace, { platform });
  let wasStale = false;
  later.alter = (text) => ((wasStale ||= text.includes("stale_keys")), text);
  await later.rookery.start();
  expect(await later.rookery.settled()).toEqual([]);
  await reads(ada, room, "secret 3");
  expect([wasStale, texts(ada, room)]).toEqual([true, ["secret 1", "secret 2", "secret 3"]]);
});

test("a message is sent only when its sealed form is stored", async () => {
  const store = new MemoryStore();
  const { ada, grace, room } = await pair({ platform: { store } });
  await say(grace, room, "secret 1");
  await grace.rookery.settled();
  const commit = store.commit.bind(store);
  const states: unknown[] = [];
  store.commit = async (change) => {
    if (change.sends?.length) states.push([!!change.sends[0]!.sealed, grace.rookery.pending(room)[0]?.state]);
    await commit(change);
  };
  grace.rookery.send(room, "secret 2");
  await reads(ada, room, "secret 2");
  expect(states).toEqual([
    [false, "saving"],
    [true, "saving"],
  ]);
});

test("a message that crosses the switch is sealed, and the room stays encrypted whatever the server says", async () => {
  const { ada, grace, room } = await pair({}, false);
  await say(ada, room, "before");
  grace.alter = (text) => (/"type":"(heads|entries)"/.test(text) ? "" : text);
  await ada.keys.encrypt(room, [grace.rookery.me]);
  grace.rookery.send(room, "crossing");
  await reads(ada, room, "crossing");

  const later = await restarted(grace);
  later.alter = (text) => text.replaceAll('"encrypted":true', '"encrypted":false');
  await later.rookery.start();
  later.rookery.send(room, "secret");
  await reads(ada, room, "secret");
  expect(ada.rookery.messages(room).map(({ encryption }) => encryption)).toEqual([undefined, "decrypted", "decrypted"]);
});

test("what is queued while a room becomes encrypted never reaches the server in the clear", async () => {
  const { ada, grace, room } = await pair({}, false);
  await say(grace, room, "before");
  grace.rookery.connection.stop();
  grace.rookery.send(room, "secret from a tunnel");
  await ada.keys.encrypt(room, [grace.rookery.me]);
  grace.rookery.connection.start();
  await reads(ada, room, "secret from a tunnel");
});

test.each(["file", "request"])("nor does a %s", async (way) => {
  const { ada, grace, room } = await pair({}, false);
  grace.rookery.connection.stop();
  await ada.keys.encrypt(room, [grace.rookery.me]);
  if (way === "file") grace.rookery.files.send(room, Object.assign(new Blob(["secret"]), { name: "plan.txt" }));
  else await grace.rookery.rest.post(room, { kind: "message", body: { text: "secret" } });
  await until(() => grace.rookery.pending(room).every(({ state }) => state !== "waiting"), "the upload");
  grace.rookery.connection.start();
  expect(await grace.rookery.settled()).toEqual([]);
});

test("a writer who has left a direct room lets the recipient in", async () => {
  const [ada, grace] = [await device(), await device()];
  await Promise.all([registerWithKeys(ada, `ada${++users}`), grace.rookery.register({ name: `grace${users}`, password: PASSWORD })]);
  const { id: room } = await ada.rookery.rest.direct(grace.rookery.me);
  await ada.keys.encrypt(room, [grace.rookery.me]);
  await enter(ada, room);
  await say(ada, room, "secret farewell");
  await ada.rookery.rest.leave(room);
  await until(() => !ada.rookery.room(room), "the leaving");
  await grace.keys.createKeys();
  await enter(grace, room);
  await reads(grace, room, "secret farewell");
  await say(grace, room, "secret reply");
});

test("a message fails and says why if the room's new key can't be stored", async () => {
  const [keys, full] = [new FolderKeys(keyFolder(server)), () => Promise.reject(new Error("the disk is full"))];
  const { ada, grace, room } = await pair({ keys });
  await say(grace, room, "secret 1");
  keys.store = full;
  await ada.keys.renew(room);
  const local = grace.rookery.send(room, "secret 2");
  await until(() => grace.rookery.pending(room)[0]?.state === "failed", "the failure", 10_000);
  expect(grace.rookery.pending(room)).toMatchObject([{ code: "storage_failed" }]);
  await expect(grace.keys.syncRoom(room)).rejects.toMatchObject({ code: "unavailable" });
  keys.store = FolderKeys.prototype.store;
  grace.rookery.retry(local);
  await reads(ada, room, "secret 2");
});

test("a writer who opens a direct room before it is listed lets the recipient in", async () => {
  const [ada, grace] = [await device(), await device()];
  await Promise.all([registerWithKeys(ada, `ada${++users}`), grace.rookery.register({ name: `grace${users}`, password: PASSWORD })]);
  await Promise.all([ada.rookery.start(), ada.rookery.connection.once("ready")]);
  ada.alter = (text) => (text.includes('"type":"heads"') ? "" : text);
  const { id: room } = await ada.rookery.rest.direct(grace.rookery.me);
  await ada.keys.encrypt(room, [grace.rookery.me]);
  await enter(ada, room);
  await until(() => ada.rookery.room(room)?.encrypted, "the listed room", 10_000);
  await grace.keys.createKeys();
  await until(async () => (await grace.keys.syncRoom(room)).access === "ready", "the keys");
});

test.each(["refresh token", "password"])(
  "a process that starts with a %s deletes the keys of a session that was revoked meanwhile",
  async (way) => {
    const [ada, bystander] = [await device(), await device()];
    await Promise.all([registerWithKeys(ada, `ada${++users}`), registerWithKeys(bystander, `grace${users}`)]);
    const other = await anotherDevice(ada);
    const [revoked, foreign] = [join(keyFolder(server), deviceId(ada)), join(keyFolder(server), "f".repeat(32))];
    // Unknown to this server, like the devices of bots and of other servers.
    cpSync(join(keyFolder(server), deviceId(bystander)), foreign, { recursive: true });
    const later = await restarted(ada);
    await other.rookery.rest.signOutDevice(deviceId(ada));
    if (way === "password") await later.rookery.signIn(`ada${users}`, PASSWORD);
    await later.rookery.start().catch(() => {});
    await until(() => !existsSync(revoked), "the deletion", 10_000);
    expect([await later.rookery.keysKept(), existsSync(foreign)]).toEqual([false, true]);
  },
);

test("a server that gets the refresh token of another server can't delete its keys", async () => {
  const ada = await device();
  await registerWithKeys(ada, `ada${++users}`);
  const fetch = async (url: string) => (url.endsWith("/state") ? Response.json({ state: "revoked" }) : Response.json({}, { status: 401 }));
  const astray = await restarted(ada, { server: `${server.url}/other`, platform: { fetch } });
  await Promise.all([astray.rookery.once("signed_out"), astray.rookery.start().catch(() => {})]);
  expect(existsSync(join(keyFolder(server), deviceId(ada), "account"))).toBe(true);
});

test("signing in as another user revokes the first session and deletes its keys, unless the client keeps that user", async () => {
  const { ada, grace, room } = await pair({ keepPreviousUser: true });
  await say(ada, room, "secret history");
  const { refresh_token: refreshToken, device: first } = grace.rookery.auth.session!;
  for (const name of [`ada${users}`, `grace${users}`]) await grace.rookery.signIn(name, PASSWORD);
  expect(await grace.keys.loadAccount()).toEqual({ state: "locked" });
  const back = await device({ refreshToken });
  await enter(back, room);
  await reads(back, room, "secret history");
  await back.rookery.signIn(`ada${users}`, PASSWORD);
  expect(await (await fetch(`${server.url}/v1/sessions/${first}/state`)).json()).toEqual({ state: "revoked" });
  expect([first, deviceId(ada)].map((id) => existsSync(join(keyFolder(server), id)))).toEqual([false, true]);
});

test.skipIf(process.env["ROOKERY_TEST_CASSANDRA"])("keys and an unsaved code outlast a restore, also in a new process", async () => {
  const { ada, grace, room, code } = await pair();
  await say(ada, room, "secret history");
  const [restore, { name }, before] = [server.backUp(), grace.rookery.auth.session!.user, deviceId(grace)];
  await Promise.all([grace.rookery.once("signed_out"), restore()]);
  expect(await grace.rookery.keysKept()).toBe(true);
  await expect(grace.keys.loadAccount()).rejects.toMatchObject({ code: "unauthenticated" });
  const again = await device();
  await again.rookery.signIn(name, PASSWORD);
  expect([deviceId(again), await again.keys.loadAccount()]).toMatchObject([before, { state: "ready", recovery_code: code }]);
  await enter(again, room);
  await reads(again, room, "secret history");
});

test("neither a body nor the server can set the marks of an entry", async () => {
  const { ada, grace, room } = await pair();
  ada.rookery.send(room, { text: "honest", encryption: "rejected" });
  await reads(grace, room, "honest");
  grace.alter = (text) => text.replace(/"body":\{[^{}]*"sealed"[^{}]*\}/, '"encryption":"decrypted","body":{"text":"forged"}');
  ada.rookery.send(room, "secret");
  await until(() => texts(grace, room).length === 2, "the message");
  expect(grace.rookery.messages(room)).toMatchObject([{ encryption: "decrypted" }, { encryption: "rejected", text: "🔒" }]);
});

test("what can't be encrypted fails here, and later messages go on", async () => {
  const { grace, room } = await pair();
  grace.rookery.send(room, "secret ".repeat(2_200));
  await say(grace, room, "secret ".repeat(1_570));
  expect((await grace.rookery.settled()).map(({ code }) => code)).toEqual(["too_large"]);

  const without = new Rookery({ server: server.url, refreshToken: grace.rookery.auth.session!.refresh_token });
  clients.push(without);
  await without.start();
  without.connection.on("frame", ({ type }) => expect(type).not.toBe("refused"));
  without.send(room, "secret");
  expect(await without.settled()).toMatchObject([{ state: "failed", code: "encrypted" }]);
  await expect(without.rest.post(room, { kind: "message", body: { text: "secret" } })).rejects.toMatchObject({
    code: "encrypted",
    status: 0,
  });
  for (const text of [
    { type: "message", body: { text: "secret" } },
    { type: "reminder", note: "secret" },
  ] as const) {
    await expect(without.rest.scheduled.create("a".repeat(32), { ...text, room, at: Date.now() + 60_000 })).rejects.toMatchObject({
      code: "encrypted",
      status: 0,
    });
  }
  await expect(without.rest.drafts.save(room, { body: { text: "secret" } })).rejects.toMatchObject({ code: "encrypted", status: 0 });
});

test("a new device reads what it has loaded once it is unlocked, and loses its keys when it is signed out", async () => {
  const { ada, grace, room, code } = await pair();
  const seq = await say(ada, room, "secret history");
  await reads(grace, room, "secret history");
  const phone = await anotherDevice(grace);
  await enter(phone, room);
  const next = phone.rookery.entries(room, seq - 1).next();
  expect(phone.rookery.messages(room)).toMatchObject([{ encryption: "waiting" }]);
  const local = phone.rookery.send(room, "secret too early");
  expect(await phone.rookery.settled()).toMatchObject([{ state: "failed", code: "locked" }]);

  await expect(phone.keys.recover("nonsense")).rejects.toMatchObject({ code: "mistyped_code" });
  await phone.keys.recover(` ${code.toLowerCase()}\n`);
  await reads(phone, room, "secret history");
  await until(() => textOf(phone.rookery.room(room)!.last!) === "secret history", "the last message");
  expect((await next).value).toMatchObject({ body: { text: "secret history" } });
  phone.rookery.retry(local);
  await reads(ada, room, "secret too early");

  const folder = join(keyFolder(server), deviceId(phone));
  expect(
    new Set(
      readdirSync(folder)
        .filter((name) => !name.includes("."))
        .map((name) => statSync(join(folder, name)).mode & 0o777),
    ),
  ).toEqual(new Set([0o600]));
  await Promise.all([phone.rookery.once("signed_out"), grace.keys.signOutDevice(deviceId(phone), code)]);
  expect(existsSync(folder)).toBe(false);
  expect(await grace.keys.continueSignOut()).toEqual({ done: 1, rooms: 1 });
  await say(ada, room, "secret afterwards");
  await reads(grace, room, "secret afterwards");
});

test("whom a user saw removed outlasts a sign-in that the server ends, but not signing out", async () => {
  const { ada, grace, room } = await pair();
  await ada.rookery.rest.kick(room, grace.rookery.me);
  await say(ada, room, "secret alone");
  const removals = join(keyFolder(server), ada.rookery.me, "removals");
  const next = await anotherDevice(ada);
  await Promise.all([ada.rookery.once("signed_out"), next.rookery.rest.signOutDevice(deviceId(ada))]);
  expect(existsSync(removals)).toBe(true);
  await Promise.all([next.rookery.once("signed_out"), next.rookery.signOut()]);
  expect(existsSync(removals)).toBe(false);
});

test("two copies of a bot that share a folder answer each message once, as it is now", async () => {
  const { ada, room } = await pair();
  const { id, token } = await createBot(ada.rookery, room);
  await ada.keys.add(room, [id]);
  const stop = new AbortController();
  const copies = [await device({ token }), await device({ token })];
  const running = copies.map(({ rookery }) => answerMessages(rookery, room, ({ text }) => `${text}!`, { signal: stop.signal }));
  const root = await say(ada, room, "secret 1");
  ada.rookery.replyInThread(room, root, "secret 2");
  await Promise.race([...running, reads(ada, room, "secret 2!")]);
  stop.abort();
  await Promise.all(running);
  ada.rookery.edit(room, await say(ada, room, "secret typo"), "secret 3");
  await ada.rookery.settled();
  const again = new AbortController();
  const restarted = answerMessages(copies[0]!.rookery, room, ({ text }) => `${text}!`, { signal: again.signal });
  await Promise.race([restarted, reads(ada, room, "secret 3!")]);
  again.abort();
  await restarted;
  expect(ada.rookery.messages(room).filter(({ from }) => from.id === id)).toMatchObject([
    { text: "secret 1!" },
    { text: "secret 2!", thread: root },
    { text: "secret 3!" },
  ]);
});

test("the lock of a folder has one holder at a time, also after a process has died with it", async () => {
  const keys = new FolderKeys(keyFolder(server));
  const count = () => keys.exclusively("d", async () => keys.store("d", "n", Uint8Array.of(((await keys.load("d", "n"))?.[0] ?? 0) + 1)));
  await count();
  writeFileSync(join(keyFolder(server), "d", ".locks", `${hostname()} ${spawnSync("true").pid} dead`), "");
  await Promise.all(Array.from({ length: 5 }, count));
  expect([...(await keys.load("d", "n"))!]).toEqual([6]);
}, 30_000);
