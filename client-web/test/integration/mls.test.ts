/** The encryption library (OpenMLS, as WebAssembly) and a device on ts-mls in one room of a real server. */
import { readFileSync } from "node:fs";
import { afterAll, beforeAll, expect, test } from "vitest";
import { createDevice } from "../../sdk/src/encryption/device.js";
import { approvalDigits, binary, newCertificate, newIdentity, RoomKey, safetyNumber, Secret } from "../mls/formats.js";
import { Peer, type SignIn } from "../mls/peer.js";
import { Server, WITHOUT_LIMITS } from "../server.js";
import { PASSWORD } from "../users.js";

const file = (path: string) => readFileSync(new URL(path, import.meta.url));
const known = JSON.parse(file("../../../crates/encryption/fixtures/known-answers.json").toString());
const library = await WebAssembly.compile(file("../../sdk/encryption.wasm"));
/** Commits that each side misses: `make test-encryption` has 1,000. */
const MISSED = Math.min(100, Number(process.env["ROOKERY_MISSED_COMMITS"] ?? 10));

let server: Server;
beforeAll(async () => void (server = await new Server(WITHOUT_LIMITS).start()));
afterAll(() => server.stop());

async function signIn(name: string, isNew = true): Promise<SignIn> {
  const headers: Record<string, string> = { "content-type": "application/json" };
  async function call(method: string, path: string, body?: unknown) {
    const answer = await fetch(new URL(path, server.url), { method, headers, body: body ? JSON.stringify(body) : null });
    const value = JSON.parse((await answer.text()) || "null");
    if (!answer.ok) throw Object.assign(new Error(value.detail), { code: value.code });
    return value;
  }
  if (isNew) await call("POST", "/v1/accounts", { name, password: PASSWORD });
  const session = await call("POST", "/v1/sessions", { name, password: PASSWORD });
  headers["authorization"] = `Bearer ${session.access_token}`;
  return { user: session.user.id, device: session.device, call };
}

/** A device on the library. Each call has an instance of its own, as if it came from another tab. */
function ours({ user, device, call }: SignIn, room: string) {
  const records = new Map<string, Uint8Array>();
  const tab = async () =>
    createDevice(
      library,
      {
        request: async (method, path, body) => JSON.stringify(await call(method, path, body && JSON.parse(body))),
        load: async (name) => records.get(name),
        store: async (name, value) => void records.set(name, value),
        exclusively: (work) => work(),
        cached: () => undefined,
      },
      user,
      device,
    );
  async function say(text: string) {
    const body = await (await tab()).seal(room, { id: text, kind: "message", body: { text } }, true);
    await call("POST", `/v1/rooms/${room}/entries`, { kind: "message", body });
  }
  /** The texts, newest first. */
  async function read() {
    const opened = await (await tab()).open(room, (await call("GET", `/v1/rooms/${room}/entries?limit=200`)).entries.reverse());
    return opened.filter(({ state }) => state !== "unchanged").map((one) => (one.state === "decrypted" ? one.body["text"] : one));
  }
  return { tab, say, read };
}

async function meet(first: string, second: string) {
  const [owner, guest] = [await signIn(first), await signIn(second)];
  const room: string = (await owner.call("POST", "/v1/rooms", { name: "Both", visibility: "private", history: "all" })).id;
  await owner.call("POST", `/v1/rooms/${room}/members/${guest.user}/invite`);
  await guest.call("POST", `/v1/rooms/${room}/join`, {});
  const rust = ours(owner, room);
  const device = await rust.tab();
  await device.createKeys();
  return { owner, guest, room, rust, device, peer: await Peer.create(guest, room, Secret.ofCode(known.code, guest.user)) };
}

test("a second implementation gets the known answers", async () => {
  const { key_box, message } = known;
  const [code, [device]] = [Secret.ofCode(known.code, key_box.identity.user), key_box.devices];
  const boxKey = new Secret(await code.decrypt("key box", binary(key_box.recipients[0])));
  const person = new Secret(boxKey.open("key box", binary(key_box.sealed)).slice(0, 32));
  expect(newCertificate(await newIdentity(key_box.identity.user, code, person), person, device.keys)).toEqual(device);
  expect(safetyNumber(key_box.identity, known.other)).toBe(known.safety_number);
  expect(approvalDigits(device, known.nonce, known.challenge)).toBe(known.digits);
  const key = new RoomKey(known.room, 2, new Secret(binary(known.second_key))).openLast(known.last_key);
  expect([key.id(), key.open(message.sealed, key_box.identity.user)]).toEqual([message.key, "Grüße 👋"]);
});

test("ts-mls is added, reads back, loses a race, catches up, and can't read on once it is removed", async () => {
  const { owner, guest, room, rust, device, peer } = await meet("ada", "bob");
  await device.encrypt(room, []);
  await rust.say("before");
  for (let n = 0; n < MISSED / 2; n++) await device.renew(room);
  await peer.publishPackage();
  await device.add(room, [guest.user]);
  await peer.say("hello");
  expect([await peer.read(), await rust.read()]).toEqual(Array(2).fill(["hello", "before"]));

  for (let n = 0; n < MISSED; n++) await device.renew(room);
  await expect(peer.commit()).rejects.toMatchObject({ code: "conflict" });
  await peer.catchUp();
  for (let n = 0; n < MISSED; n++) await peer.commit();
  await rust.say("again");
  expect((await peer.read())[0]).toBe("again");

  await owner.call("POST", `/v1/rooms/${room}/members/${guest.user}/kick`);
  await rust.say("after");
  const { commits } = await owner.call("GET", `/v1/rooms/${room}/group/commits?from=${peer.epoch + 1}`);
  expect(commits).toHaveLength(1);
  await peer.follow(commits[0].message);
  const {
    entries: [last],
  } = await owner.call("GET", `/v1/rooms/${room}/entries?limit=1`);
  expect(() => peer.key.open(last.body.sealed, last.from)).toThrow("another key");
});

test("ts-mls starts the group; a device with its recovery code joins by itself, and is removed by it", async () => {
  const { owner, guest, room, rust, peer } = await meet("cyd", "dan");
  await owner.call("PUT", `/v1/rooms/${room}/members/${guest.user}/role`, { role: "admin" });
  await peer.start(owner.user);
  await peer.say("first");
  const second = await signIn("dan", false);
  const phone = ours(second, room);
  await (await phone.tab()).recover(known.code);
  await phone.say("second");
  expect([await rust.read(), await peer.read(), await phone.read()]).toEqual(Array(3).fill(["second", "first"]));
  await second.call("DELETE", "/v1/sessions/current");
  await expect(peer.say("too early")).rejects.toMatchObject({ code: "stale_keys" });
  await peer.commit(2);
  await peer.say("third");
  expect(await rust.read()).toEqual(["third", "second", "first"]);
});

test("ts-mls joins by itself", async () => {
  const { guest, room, rust, device, peer } = await meet("eve", "fay");
  await device.encrypt(room, [guest.user]);
  await peer.join();
  await peer.say("here");
  await rust.say("welcome");
  expect([await peer.read(), await rust.read()]).toEqual(Array(2).fill(["welcome", "here"]));
});
