/** Files in encrypted rooms with the SDK in Node, against a real server. */
import { randomBytes } from "node:crypto";
import { MemoryStore, Rookery, type FileInfo, type Id, type Platform, type RookeryOptions, type Seq, type Socket } from "@rookery/sdk";
import { afterAll, afterEach, beforeAll, expect, onTestFinished, test } from "vitest";
import { sunrise } from "../../demo/pictures.js";
import { MemoryFiles } from "../../sdk/test/fakefiles.js";
import { enter, newDevice, registerWithKeys, type KeyDevice } from "../keyusers.js";
import { leaked, LOCATION } from "../secrets.js";
import { Server, until, WITHOUT_LIMITS } from "../server.js";
import { PASSWORD } from "../users.js";

let server: Server;
let ada: Device, grace: Device;
let gracesCode: string;
let users = 0;
const clients: Rookery[] = [];
/** All that clients have sent during this test. */
const traffic: Buffer[] = [];

/** `before` sees each request first, and what it throws is a broken connection. `alter` changes downloads. */
type Device = KeyDevice & { before(method: string, headers: Record<string, string>): unknown; alter(bytes: Buffer): Buffer };

async function device(options: RookeryOptions = {}): Promise<Device> {
  const platform: Partial<Platform> = {
    async fetch(url, init) {
      await made.before(init.method!, (init.headers ?? {}) as Record<string, string>);
      traffic.push(Buffer.from(url + JSON.stringify(init.headers)), await bytesOf(new Response(init.body)));
      const response = await fetch(url, init);
      return url.includes("/v1/files/")
        ? new Response(new Uint8Array(made.alter(await bytesOf(response))), { status: response.status })
        : response;
    },
    socket(url, protocol) {
      const socket = new WebSocket(url, protocol) as Socket;
      const send = socket.send.bind(socket);
      socket.send = (text) => void (traffic.push(Buffer.from(text)), send(text));
      return socket;
    },
  };
  const made: Device = {
    ...(await newDevice(server, { ...options, platform: { ...platform, ...options.platform } })),
    before: () => {},
    alter: (bytes) => bytes,
  };
  clients.push(made.rookery);
  return made;
}

async function newUser(options: RookeryOptions = {}): Promise<Device> {
  const user = await device(options);
  await registerWithKeys(user, `user${++users}`);
  return user;
}

/** A room of this user and Grace. */
async function newRoom(owner: Device, encrypts = true): Promise<Id> {
  const { id: room } = await owner.rookery.rest.createRoom({ name: "Engines", visibility: "private", history: "all" });
  if (encrypts) await owner.keys.encrypt(room, []);
  await owner.rookery.rest.invite(room, grace.rookery.me);
  grace.rookery.learnRoom(await grace.rookery.rest.join(room));
  await Promise.all([enter(owner, room), enter(grace, room)]);
  return room;
}

const bytesOf = async (body: Blob | Response): Promise<Buffer> => Buffer.from(await body.arrayBuffer());
const named = (name: string, bytes: Buffer, type = ""): Blob => Object.assign(new Blob([new Uint8Array(bytes)], { type }), { name });

async function received({ rookery }: Device, room: Id, text: string): Promise<{ place: { room: Id; seq: Seq }; file: FileInfo }> {
  const { seq, files } = await until(() => rookery.messages(room).find((one) => one.seq && one.text === text), text);
  return { place: { room, seq: seq! }, file: files[0]! };
}

async function expectToRead(reader: Device, room: Id, text: string, content: Buffer): Promise<FileInfo> {
  const { place, file } = await received(reader, room, text);
  expect((await bytesOf(await reader.rookery.files.read(place, file))).equals(content)).toBe(true);
  return file;
}

/** Lets the first part of an upload pass, and resolves when the connection breaks for the second and all later ones. */
const interrupt = (sender: Device): Promise<void> =>
  new Promise((resolve) => {
    sender.before = (method, headers) => {
      if (method !== "PATCH" || headers["upload-offset"] === "0") return;
      resolve();
      throw new TypeError("the connection broke");
    };
  });

beforeAll(async () => {
  server = await new Server(WITHOUT_LIMITS).start();
  [ada, grace] = [await newUser(), await device()];
  gracesCode = await registerWithKeys(grace, "grace");
});
afterEach(() => void traffic.splice(0));
afterAll(async () => {
  for (const client of clients) client.close();
  await server.stop();
});

test("the server gets neither the bytes, the name nor the location of a picture, and members get no location", async () => {
  const picture = sunrise();
  // A text chunk after the header. Nobody checks the checksum of what is removed.
  const text = Buffer.from(`\0\0\0\0tEXtComment\0${LOCATION}\0\0\0\0`);
  text.writeUint32BE(text.length - 12);
  const photo = named("hideout at dawn.png", Buffer.concat([picture.subarray(0, 33), text, picture.subarray(33)]));
  const secrets = { bytes: picture.subarray(1_000, 1_048), name: "hideout at dawn", location: LOCATION };

  const room = await newRoom(ada);
  ada.rookery.files.send(room, photo, "Look");
  const file = await expectToRead(grace, room, "Look", picture);
  expect(file).toMatchObject({ name: "hideout at dawn.png", type: "image/png", size: picture.length, width: 900, height: 340 });
  expect(leaked(server, traffic, { ...secrets, key: Buffer.from(file.encrypted!.key, "base64") })).toEqual([]);

  // The search finds them where they are not encrypted, and reading is the same there.
  const plainRoom = await newRoom(ada, false);
  ada.rookery.files.send(plainRoom, photo, "Look");
  await expectToRead(grace, plainRoom, "Look", picture);
  expect([leaked(server, traffic, secrets), leaked(server, [], secrets)]).toEqual([
    ["bytes", "name", "location"],
    expect.arrayContaining(["bytes", "name"]),
  ]);
});

test("a file outlasts an edit of a message that is not loaded", async () => {
  const [room, content] = [await newRoom(ada), randomBytes(1_000)];
  ada.rookery.files.send(room, named("plan.bin", content), "tpyo");
  const { seq } = (await received(ada, room, "tpyo")).place;
  ada.rookery.timelines.set(room, { ...ada.rookery.timeline(room), base: seq, entries: [] });
  ada.rookery.edit(room, seq, "typo");
  expect(ada.rookery.pending(room).at(-1)).toMatchObject({ partial: true });
  await expectToRead(grace, room, "typo", content);
});

test("a file in a thread outlasts an edit, and a new device opens it with the recovery code", async () => {
  const [room, content] = [await newRoom(ada), randomBytes(200_000)];
  ada.rookery.send(room, "root");
  const { place: root } = await received(ada, room, "root");
  ada.rookery.files.send(room, named("plan.bin", content), { text: "tpyo", thread: true }, { target: root.seq });
  ada.rookery.edit(room, (await received(ada, room, "tpyo")).place.seq, "typo");
  await expectToRead(grace, room, "typo", content);

  const phone = await device();
  await phone.rookery.signIn("grace", PASSWORD);
  await phone.keys.recover(gracesCode);
  await enter(phone, room);
  await expectToRead(phone, room, "typo", content);
});

test("a file that the server alters, cuts or reorders is refused", async () => {
  const room = await newRoom(ada);
  ada.rookery.files.send(room, named("plan.bin", randomBytes(200_000)), "Plan");
  const { place, file } = await received(grace, room, "Plan");
  const chunks = (bytes: Buffer, ...order: number[]) =>
    Buffer.concat([bytes.subarray(0, 16), ...order.map((at) => bytes.subarray(16 + at * 65_552, 16 + (at + 1) * 65_552))]);
  onTestFinished(() => void (grace.alter = (bytes) => bytes));
  for (const alter of [
    (bytes: Buffer) => bytes.fill(0, 100, 116),
    (bytes: Buffer) => chunks(bytes, 0, 1, 2),
    (bytes: Buffer) => chunks(bytes, 1, 0, 2, 3),
  ]) {
    grace.alter = alter;
    await expect(grace.rookery.files.read(place, file)).rejects.toMatchObject({ code: "damaged" });
  }
  grace.alter = (bytes) => chunks(bytes, 0, 1, 2, 3);
  expect((await grace.rookery.files.read(place, file)).size).toBe(200_000);
});

test.each([
  ["the same file", false],
  ["a changed file", true],
])("a new process resumes an upload with the same key only for the same bytes: %s", async (_, isChanged) => {
  const stored = new MemoryFiles();
  const platform = { store: new MemoryStore(), files: async () => stored };
  const sender = await newUser({ platform });
  const [room, first] = [await newRoom(sender), randomBytes(600_000)];
  const broken = interrupt(sender);
  sender.rookery.files.send(room, named("plan.bin", first), "Plan");
  await broken;
  const { id, encrypted } = await until(
    async () => (await platform.store.sends(sender.rookery.me))[0]?.uploads?.find((one) => one.encrypted),
    "the stored upload",
  );
  sender.rookery.close();

  const content = isChanged ? randomBytes(first.length) : first;
  stored.kept.get(id)!.blob = named("plan.bin", content);
  const later = await device({ platform, refreshToken: sender.rookery.auth.session!.refresh_token });
  const offsets: (string | undefined)[] = [];
  later.before = (method, headers) => method === "PATCH" && offsets.push(headers["upload-offset"]);
  await later.rookery.start();
  const file = await expectToRead(grace, room, "Plan", content);
  expect([file.encrypted!.key === encrypted!.encryption.key, offsets[0]]).toEqual(isChanged ? [false, "0"] : [true, "262144"]);
});

test("uploads begin anew when their room becomes encrypted while the sender is offline, and no further byte is sent in the clear", async () => {
  const sender = await newUser();
  const [room, content] = [await newRoom(sender, false), randomBytes(600_000)];
  await sender.rookery.rest.setRole(room, grace.rookery.me, "admin");
  const broken = interrupt(sender);
  sender.rookery.files.send(room, [named("long.bin", content), named("short.txt", Buffer.from("short"))], "Plan");
  await Promise.all([broken, until(() => sender.rookery.pending(room)[0]?.uploads?.[1]?.file, "the short file")]);
  sender.rookery.connection.stop();
  await grace.keys.encrypt(room, [sender.rookery.me]);
  // A request that the client has begun before the switch still fails.
  sender.before = (method) => {
    if (method === "PATCH" && !sender.rookery.room(room)?.encrypted) throw new TypeError("the connection broke");
  };
  await until(() => sender.rookery.pending(room)[0]?.uploads?.every(({ file }) => file?.encrypted), "the encrypted uploads");
  sender.rookery.connection.start();
  await expectToRead(grace, room, "Plan", content);
  expect(leaked(server, traffic, { begun: content.subarray(0, 48), rest: content.subarray(300_000, 300_048) })).toEqual(["begun"]);
});

test("a client without encryption tells the server nothing of a file for an encrypted room that it does not know yet", async () => {
  const owner = await newUser();
  const room = await newRoom(owner);
  owner.rookery.close();
  const requests: string[] = [];
  const without = new Rookery({
    server: server.url,
    refreshToken: owner.rookery.auth.session!.refresh_token,
    platform: { fetch: (url, init) => (requests.push(url), fetch(url, init)) },
  });
  clients.push(without);
  await without.restore(owner.rookery.me);
  without.files.send(room, named("plan.bin", randomBytes(10)));
  expect(await without.settled()).toMatchObject([{ code: "encrypted" }]);
  expect(requests.filter((url) => url.includes("uploads"))).toEqual([]);
});

test("keys in a room without encryption don't get a file past the server's checks", async () => {
  const [room, plainRoom] = [await newRoom(ada), await newRoom(ada, false)];
  ada.rookery.files.send(room, named("tool.exe", randomBytes(10)), "Tool");
  const { place, file } = await received(ada, room, "Tool");
  const ciphertext = await bytesOf(await fetch((await ada.rookery.files.link({ ...place, file: file.id }))!.url));
  ada.rookery.files.send(plainRoom, named("tool.exe", ciphertext), "Tool");
  const copy = await received(grace, plainRoom, "Tool");
  await expect(grace.rookery.files.read(copy.place, { ...file, id: copy.file.id })).rejects.toMatchObject({ code: "damaged" });
});

test("a device that is signed out from elsewhere deletes its unsent files", async () => {
  const stored = new MemoryFiles();
  const sender = await newUser({ platform: { store: new MemoryStore(), files: async () => stored } });
  const [room, other] = [await newRoom(sender), await device()];
  await other.rookery.signIn(`user${users}`, PASSWORD);
  const broken = interrupt(sender);
  sender.rookery.files.send(room, named("plan.bin", randomBytes(600_000)));
  await broken;
  expect(stored.kept.size).toBe(1);
  await Promise.all([sender.rookery.once("signed_out"), other.rookery.rest.signOutDevice(sender.rookery.auth.session!.device)]);
  expect(stored.kept.size).toBe(0);
});

test("a server that forbids files in encrypted rooms says so, and later messages go on", async () => {
  const strict = await new Server({ ROOKERY__FILES__IN_ENCRYPTED_ROOMS: "false" }).start();
  onTestFinished(() => strict.stop());
  const user = await newDevice(strict);
  const { rookery, keys } = user;
  onTestFinished(() => rookery.close());
  await registerWithKeys(user, "ada");
  const { id: room } = await rookery.rest.createRoom({ name: "Engines", visibility: "private" });
  await keys.encrypt(room, []);
  await enter(user, room);
  await expect(rookery.rest.encryptedUploadLimits(room)).rejects.toMatchObject({ code: "forbidden" });
  rookery.files.send(room, named("plan.bin", randomBytes(10)));
  rookery.send(room, "later");
  expect(await rookery.settled()).toMatchObject([{ code: "forbidden" }]);
});
