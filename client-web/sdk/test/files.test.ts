/** Messages with files, against a fake server in a world whose time the tests move. */
import { readFileSync } from "node:fs";
import { beforeEach, describe, expect, test } from "vitest";
import { filesOf, type Rookery } from "@rookery/sdk";
import { IN_ORDER_BYTES } from "../src/sending/outbox.js";
import { FakeFiles } from "./fakefiles.js";
import { id, World, type FakeRoom } from "./fake.js";

let world: World;
let room: FakeRoom;
let files: FakeFiles;

beforeEach(() => {
  world = new World();
  room = world.server.room("lounge");
  files = new FakeFiles(world);
});

const until = (holds: () => boolean, what: string) => world.clock.until(holds, what);
const file = (name: string, text = `bytes of ${name}`) => Object.assign(new Blob([text], { type: "text/plain" }), { name });
/** What the room has: texts, and the names of files. */
const said = () => room.log.map(({ body }) => [body!["text"], ...filesOf({ body: body! }).map(({ name }) => name)]);

async function arrive(): Promise<Rookery> {
  const rookery = await world.tab(files.platform());
  rookery.open(room.id);
  await until(() => rookery.timeline(room.id).live, "the room");
  return rookery;
}
/** What a promise gives, while the time goes on. */
async function done<T>(promise: Promise<T>): Promise<T> {
  let isDone = false;
  void promise.finally(() => (isDone = true));
  await until(() => isDone, "the answer");
  return promise;
}
const isSent = (rookery: Rookery) => until(() => rookery.pending(room.id).length === 0, "the acknowledgement");

describe("a message with files", () => {
  test("has a HEIC photo without its location, and names a photo whose location stays", async () => {
    const alice = await arrive();
    const photo = new Blob([readFileSync(new URL("../../test/fixtures/located.heic", import.meta.url))]);
    const flagged = new Set<string>();
    alice.on("pending", ({ pending }) => pending[0]?.uploads?.forEach(({ name, mayHaveLocation }) => mayHaveLocation && flagged.add(name)));
    alice.files.send(room.id, [photo, file("home.dng", "II*\0raw")]);
    await isSent(alice);
    expect([await photo.text(), files.text("u1") + files.text("u2")].map((text) => text.includes("Secret Street"))).toEqual([true, false]);
    expect([...flagged]).toEqual(["home.dng"]);
  });

  test("waits for them, and those behind it wait, too", async () => {
    const alice = await arrive();
    alice.files.send(room.id, [file("a.txt"), file("grüße.txt")], "two files");
    alice.send(room.id, "and a text");
    expect(alice.pending(room.id).map(({ state }) => state)).toEqual(["waiting", "waiting"]);
    expect(alice.messages(room.id)[0]!.files.map(({ name }) => name)).toEqual(["a.txt", "grüße.txt"]);
    await isSent(alice);
    expect(said()).toEqual([["two files", "a.txt", "grüße.txt"], ["and a text"]]);
    expect(room.log[0]!.body!["files"]).toEqual(
      ["a.txt", "grüße.txt"].map((name, at) => ({ id: `f${at + 1}`, name, type: "text/plain", size: file(name).size })),
    );
    expect(files.text("u2")).toBe("bytes of grüße.txt");
    expect(files.store.kept.size).toBe(0);
  });

  test("goes on after a broken connection from where it was", async () => {
    const alice = await arrive();
    const text = "0123456789".repeat(100_000);
    files.breakAfter = 100_000;
    alice.files.send(room.id, [file("long.txt", text)]);
    await isSent(alice);
    expect(files.text("u1")).toBe(text);
    expect(files.uploads.size).toBe(1);
    expect(room.head).toBe(1);
  });

  test("written offline survives the closing of its tab, and is sent once and in order", async () => {
    const alice = await arrive();
    world.server.kill();
    await until(() => alice.connection.state === "waiting", "the loss");
    alice.files.send(room.id, [file("a.txt")], "first");
    alice.send(room.id, "second");
    await until(() => files.store.kept.size === 1, "the storage");
    alice.close();
    world.server.up = true;
    const later = await arrive();
    await isSent(later);
    expect(said()).toEqual([["first", "a.txt"], ["second"]]);
    expect(await world.store.sends(id("alice"))).toEqual([]);
  });

  test("is taken over from a closed tab by one that is open", async () => {
    const [alice, other] = [await arrive(), await arrive()];
    files.decide = (method) => {
      if (method === "PATCH") throw new TypeError("no network");
    };
    alice.files.send(room.id, [file("a.txt")]);
    await until(() => files.asked.some((one) => one.startsWith("PATCH")), "the begin of the upload");
    alice.close();
    files.decide = () => {};
    await until(() => room.head === 1, "the message");
    await isSent(other);
    expect(said()).toEqual([["", "a.txt"]]);
    expect(files.uploads.size).toBe(1);
  });

  test("fails when the server refuses one, and goes without it if the user wants", async () => {
    const alice = await arrive();
    files.refuses.set("bad.exe", "unsupported");
    const local = alice.files.send(room.id, [file("good.txt"), file("bad.exe")], "look");
    alice.send(room.id, "next");
    await until(() => alice.pending(room.id)[0]?.state === "failed", "the refusal");
    await until(() => room.head === 1, "the next message");
    const [pending] = alice.pending(room.id);
    expect(pending!.code).toBe("unsupported");
    alice.files.remove(local, pending!.uploads!.find(({ code }) => code)!.id);
    await isSent(alice);
    expect(said()).toEqual([["next"], ["look", "good.txt"]]);
  });

  test("can be discarded while it waits, and leaves nothing behind", async () => {
    const alice = await arrive();
    files.decide = (method) => {
      if (method === "PATCH") throw new TypeError("no network");
    };
    const local = alice.files.send(room.id, [file("a.txt")]);
    alice.send(room.id, "next");
    await until(() => files.asked.some((one) => one.startsWith("PATCH")), "the begin of the upload");
    alice.discard(local);
    await isSent(alice);
    await until(() => files.uploads.size === 0, "the removal");
    expect(said()).toEqual([["next"]]);
    expect(files.store.kept.size).toBe(0);
  });

  test("keeps its place when a file is taken out", async () => {
    const alice = await arrive();
    files.decide = (method) => {
      if (method === "PATCH") throw new TypeError("no network");
    };
    const local = alice.files.send(room.id, [file("a.txt"), file("b.txt")], "first");
    alice.send(room.id, "second");
    alice.files.remove(local, alice.pending(room.id)[0]!.uploads![1]!.id);
    files.decide = () => {};
    await isSent(alice);
    expect(said()).toEqual([["first", "a.txt"], ["second"]]);
  });

  test("holds up neither reactions nor, if it is large, later messages", async () => {
    const alice = await arrive();
    world.server.say(room, "hello");
    files.decide = (method) => {
      if (method === "POST") throw new TypeError("no network");
    };
    alice.files.send(room.id, [file("a.txt")]);
    alice.react(room.id, 1, "👍");
    await until(() => room.head === 2, "the reaction");
    alice.discard(alice.pending(room.id)[0]!.local);
    const large = Object.defineProperty(file("film.mp4"), "size", { value: IN_ORDER_BYTES + 1 });
    alice.files.send(room.id, [large]);
    alice.send(room.id, "did you get it?");
    await until(() => room.head === 3, "the text");
    expect(alice.pending(room.id)).toHaveLength(1);
  });

  test("is uploaded in smaller parts where a proxy takes no large ones", async () => {
    const alice = await arrive();
    files.decide = (_, __, part) => (part > 70_000 ? new Response("too large", { status: 413 }) : undefined);
    const text = "x".repeat(300_000);
    alice.files.send(room.id, [file("long.txt", text)]);
    await isSent(alice);
    expect(files.text("u1")).toBe(text);
  });

  test("is sent again after a refusal without uploading its files twice", async () => {
    const alice = await arrive();
    world.server.decide = () => ({ code: "muted", definite: true });
    const local = alice.files.send(room.id, [file("a.txt")]);
    await until(() => alice.pending(room.id)[0]?.state === "failed", "the refusal");
    world.server.decide = () => undefined;
    alice.retry(local);
    await isSent(alice);
    expect(said()).toEqual([["", "a.txt"]]);
    expect(files.asked.filter((one) => one.startsWith("PATCH"))).toHaveLength(1);
  });

  test("keeps them when its text is edited", async () => {
    const alice = await arrive();
    alice.files.send(room.id, [file("a.txt")], "tpyo");
    await isSent(alice);
    alice.edit(room.id, 1, "typo");
    await isSent(alice);
    expect(said()[1]).toEqual(["typo", "a.txt"]);
    expect(alice.messages(room.id)[0]).toMatchObject({ text: "typo", files: [{ id: "f1" }] });
  });
});

describe("the addresses of files", () => {
  const link = (file: string, seq = 1) => ({ seq, file, url: `/v1/files/token/${file}`, expires_at: world.clock.now() + 300_000 });

  test("are asked for together, and again before they end", async () => {
    const alice = await arrive();
    files.decide = (_, path) => (path.endsWith("/links") ? new Response(JSON.stringify({ links: [link("f1"), link("f2")] })) : undefined);
    const ask = (names: string[]) =>
      done(Promise.all(names.map(async (file) => (await alice.files.link({ room: room.id, seq: 1, file }))?.url ?? null)));
    expect(await ask(["f1", "f2", "f1", "secret"])).toEqual([
      "http://test/v1/files/token/f1",
      "http://test/v1/files/token/f2",
      "http://test/v1/files/token/f1",
      null,
    ]);
    expect(await ask(["f1"])).toHaveLength(1);
    expect(files.asked).toHaveLength(1);
    await world.clock.advance(280_000);
    await ask(["f1"]);
    expect(files.asked).toHaveLength(2);
  });

  test("are asked for again after a failure", async () => {
    const alice = await arrive();
    files.decide = () => {
      throw new TypeError("no network");
    };
    const place = { room: room.id, seq: 1, file: "f1" };
    expect(await done(alice.files.link(place).catch((error: unknown) => error))).toMatchObject({ code: "unreachable" });
    files.decide = () => new Response(JSON.stringify({ links: [link("f1")] }));
    expect(await done(alice.files.link(place))).toMatchObject({ url: "http://test/v1/files/token/f1" });
  });
});

describe("what a body says of files", () => {
  const good = { id: "f1", name: "a.png", type: "image/png", size: 10 };

  test("is checked field by field, since anybody can write it", () => {
    const body = {
      files: [
        good,
        null,
        "x",
        { ...good, id: "../secret" },
        { ...good, id: 7 },
        { ...good, size: -1 },
        { ...good, type: "text/html; x", width: 10, preview: "<b>", duration_ms: 1.5 },
      ],
    };
    expect(filesOf({ body })).toEqual([good, { ...good, type: "application/octet-stream" }]);
    for (const files of [undefined, null, "x", { length: 3 }]) expect(filesOf({ body: { files } })).toEqual([]);
    expect(filesOf({})).toEqual([]);
  });

  test("names no folder, and nothing that turns the direction of the name", () => {
    const names = ["../../etc/passwd", "photo\u202egnp.exe", "a\u0000b", "  ", "x".repeat(300)];
    expect(filesOf({ body: { files: names.map((name) => ({ ...good, name })) } }).map(({ name }) => name)).toEqual([
      ".._.._etc_passwd",
      "photognp.exe",
      "ab",
      "file",
      "x".repeat(255),
    ]);
  });
});

test("files may be a list like that of an input, which is emptied afterwards, a single file, or null", async () => {
  const alice = await arrive();
  const list = { 0: file("one"), 1: file("two"), length: 2 };
  alice.files.send(room.id, list, "list");
  list.length = 0;
  alice.files.send(room.id, file("three"), "single");
  alice.files.send(room.id, null, "none");
  await until(() => room.head === 3, "the messages");
  expect(said()).toEqual([["list", "one", "two"], ["single", "three"], ["none"]]);
});
