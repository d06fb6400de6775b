/** The list of rooms follows the real server without polling. Bob's client never opens a room, unless a test says so. */
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { Rookery, withMentions, type Id, type Kind, type RoomTotals, type Seq } from "@rookery/sdk";
import { Server, until, WITHOUT_LIMITS } from "../server.js";
import { connectUser, fill, PASSWORD } from "../users.js";

const PIXEL = "iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAYAAAAfFcSJAAAADUlEQVR42mP8z8BQDwAEhQGAhKmMIQAAAABJRU5ErkJggg==";
const picture = new Blob([Buffer.from(PIXEL, "base64")], { type: "image/png" });

let server: Server;
let ada: Rookery;
let bob: Rookery;
const clients: Rookery[] = [];
/** The paths of Bob's requests. */
const requests: string[] = [];

async function user(name: string): Promise<Rookery> {
  clients.push(await connectUser(server, name));
  return clients.at(-1)!;
}

beforeAll(async () => {
  server = await new Server(WITHOUT_LIMITS).start();
  ada = await user("ada");
  bob = new Rookery({
    server: server.url,
    client: "sdk",
    platform: {
      fetch: (url, init) => (requests.push(new URL(url).pathname), fetch(url, init)),
    },
  });
  clients.push(bob);
  await bob.register({ name: "bob", password: PASSWORD });
  await bob.start();
  await until(() => bob.connection.state === "ready", "the connection");
});

afterAll(async () => {
  for (const client of clients) client.close();
  await server?.stop();
});

const shows = (room: Id, fields: object) => expect.poll(() => bob.room(room), { timeout: 30_000 }).toMatchObject(fields);
const isGone = (room: Id) => until(() => !bob.room(room), "the removal of the room");
const requestsFor = (room: Id) => requests.filter((path) => path === `/v1/rooms/${room}`).length;
const lists = () => requests.filter((path) => path === "/v1/rooms").length;
const numbers = (count: number) => Array.from({ length: count }, (_, at) => String(at + 1));

async function post(room: Id, kind: Kind, body: object, target?: Seq, from = ada): Promise<Seq> {
  return (await from.rest.post(room, { kind, body: { ...body }, ...(target && { target }) })).seq!;
}

async function invitation(visibility: "public" | "private" = "private"): Promise<Id> {
  const { id } = await ada.rest.createRoom({ name: "Shed", visibility });
  await ada.rest.invite(id, bob.me);
  await shows(id, { state: "invited", role: null, invited_by: { name: "ada" } });
  return id;
}

/** A room of Ada's that Bob has joined. `rest.join` does not change the list, so it acts like another device. */
async function joined(durability: "durable" | "ephemeral" = "durable"): Promise<Id> {
  const { id } = await ada.rest.createRoom({ name: "Yard", visibility: "public", durability });
  await bob.rest.join(id);
  await shows(id, { role: "member" });
  return id;
}

describe("an invitation", () => {
  test("appears, and becomes a membership when another device accepts it", async () => {
    const room = await invitation();
    await bob.rest.join(room);
    await shows(room, { state: "joined", role: "member" });
  });

  test("gets the new name of its room, and nothing of its messages", async () => {
    const room = await invitation();
    await post(room, "message", { text: "Only for members" });
    await ada.rest.changeRoom(room, { name: "Barn" });
    await shows(room, { state: "invited", name: "Barn", last: null, unread: 0 });
  });

  test.each<[string, "public" | "private", (room: Id) => Promise<void>]>([
    ["withdrawn", "private", (room) => ada.rest.kick(room, bob.me)],
    ["withdrawn from a public room", "public", (room) => ada.rest.kick(room, bob.me)],
    ["ended by a ban", "private", (room) => ada.rest.ban(room, bob.me)],
    ["declined on another device", "private", (room) => bob.rest.leave(room)],
    ["deleted with its room", "private", (room) => ada.rest.deleteRoom(room)],
  ])("that was %s disappears, without a request for the list", async (_, visibility, end) => {
    const [room, before] = [await invitation(visibility), lists()];
    await end(room);
    await isGone(room);
    expect(lists()).toBe(before);
  });
});

describe("a closed room", () => {
  test.each(["durable", "ephemeral"] as const)(
    "that is %s gets its new settings and the user's role from its entries",
    async (durability) => {
      const room = await joined(durability);
      const before = requestsFor(room);
      await ada.rest.changeRoom(room, { name: "Garden", topic: "Roses", visibility: "private" });
      const { avatar } = await ada.rest.setRoomAvatar(room, picture);
      await ada.rest.setRole(room, bob.me, "admin");
      await shows(room, { name: "Garden", topic: "Roses", visibility: "private", avatar, role: "admin" });
      await ada.rest.changeRoom(room, { topic: "" });
      await ada.rest.removeRoomAvatar(room);
      await until(() => !bob.room(room)!.topic && !bob.room(room)!.avatar, "the removal of the topic and the picture");
      expect(requestsFor(room)).toBe(before);
    },
  );

  test.each([30, 250])("gets its new name although %i messages follow", async (count) => {
    const room = await joined();
    await ada.rest.changeRoom(room, { name: "Garden" });
    await fill(ada, room, numbers(count));
    await shows(room, { name: "Garden", last: { body: { text: String(count) } } });
  });

  test.each<[string, (room: Id) => Promise<void>]>([
    ["the user is removed", (room) => ada.rest.kick(room, bob.me)],
    ["the user is banned", (room) => ada.rest.ban(room, bob.me)],
    ["the user leaves on another device", (room) => bob.rest.leave(room)],
    ["it is deleted", (room) => ada.rest.deleteRoom(room)],
  ])("disappears when %s", async (_, end) => {
    const room = await joined();
    await end(room);
    await isGone(room);
  });

  test("gets its number of members when it is opened", async () => {
    const room = await joined();
    await (await user("eve")).rest.join(room);
    await post(room, "message", { text: "welcome" });
    await shows(room, { last: { body: { text: "welcome" } } });
    bob.open(room);
    await shows(room, { member_count: 3 });
    bob.closeRoom(room);
  });
});

describe("a preview", () => {
  /** A room whose preview is the message `seq`. */
  async function previewed(from = ada): Promise<[Id, Seq]> {
    const room = await joined();
    if (from !== ada) await from.rest.join(room);
    await post(room, "message", { text: "earlier" });
    const seq = await post(room, "message", { text: "first" }, undefined, from);
    await shows(room, { last: { seq } });
    return [room, seq];
  }
  const lastText = (room: Id) => bob.room(room)!.last?.body?.["text"];

  test("follows an edit, the deletion of that edit, and the deletion of its message", async () => {
    const [room, seq] = await previewed();
    const edit = await post(room, "edit", { text: "second" }, seq);
    await until(() => lastText(room) === "second", "the edit");
    await post(room, "deletion", {}, edit);
    await until(() => lastText(room) === "first", "the original text");
    await post(room, "deletion", {}, seq);
    await shows(room, { last: { masked: "deleted" } });
  });

  test("follows a deletion that happened while the client was offline", async () => {
    const [room, seq] = await previewed();
    bob.connection.stop();
    await post(room, "deletion", {}, seq);
    for (let at = 0; at < 110; at++) await post(room, "reaction", { emoji: "👍", remove: at % 2 === 1 }, seq - 1);
    bob.connection.start();
    await until(() => lastText(room) !== "first", "the deletion");
  });

  test("of a watched user is erased with the account", async () => {
    const fay = await user("fay");
    const [room] = await previewed(fay);
    const unwatch = bob.people.watch([fay.me]);
    await until(() => bob.people.presence(fay.me), "the subscription");
    server.admin(["erase-user", "fay", "--yes"]);
    await until(() => lastText(room) !== "first", "the erasure");
    unwatch();
  });

  test("of another user is erased with the account", async () => {
    const [room] = await previewed(await user("gus"));
    server.admin(["erase-user", "gus", "--yes"]);
    await until(() => lastText(room) !== "first", "the erasure");
  });
});

describe("a closed conversation", () => {
  test("with a group follows its people", async () => {
    const [cyd, dan] = [await user("cyd"), await user("dan")];
    const { id: room } = await ada.rest.group([bob.me, cyd.me]);
    await Promise.all([bob.rest.join(room), cyd.rest.join(room)]);
    await shows(room, { state: "joined" });
    await ada.rest.invite(room, dan.me);
    await cyd.rest.leave(room);
    await expect
      .poll(
        () =>
          bob
            .room(room)!
            .people!.map(({ name }) => name)
            .sort(),
        { timeout: 30_000 },
      )
      .toEqual(["ada", "dan"]);
  });

  test("with a watched user follows that user's name and picture", async () => {
    const { id: room } = await ada.rest.direct(bob.me);
    await shows(room, { peer: { name: "ada" } });
    bob.people.watch([ada.me]);
    await until(() => bob.people.presence(ada.me), "the subscription");
    await ada.rest.changeMe({ display_name: "Ada L." });
    const { avatar } = await ada.rest.setAvatar(picture);
    await shows(room, { peer: { display_name: "Ada L.", avatar } });
  });
});

test("a return to an unchanged state transfers no item, and a change only its own", async () => {
  const [room, hal] = [await joined(), await user("hal")];
  await hal.rest.join(room);
  async function reconnect(): Promise<string[]> {
    const keys: string[] = [];
    const off = hal.connection.on("frame", (frame) => frame.type === "view" && keys.push(...Object.keys(frame.items ?? {})));
    hal.connection.start();
    await until(() => hal.view.isCurrent, "the snapshot");
    hal.connection.stop();
    off();
    return keys;
  }
  await until(() => hal.room(room) && hal.view.get<RoomTotals>("totals")?.rooms === 1, "the room");
  hal.connection.stop();
  expect(await reconnect()).toEqual([]);
  await ada.rest.changeRoom(room, { name: "Garden" });
  expect([await reconnect(), hal.room(room)?.name]).toEqual([[`rooms/${room}`], "Garden"]);
});

test("reading finishes a mention that is kept new, except in a client that uses the states of items", async () => {
  const kim = await user("kim");
  const { id: room } = await ada.rest.direct(kim.me);
  const plain = new Rookery({ server: server.url, client: "sdk" });
  clients.push(plain);
  await plain.signIn("kim", PASSWORD);
  await plain.start();
  const { seq } = await ada.rest.post(room, { kind: "message", body: withMentions("@kim", { users: [kim.me] }) });
  await until(() => kim.room(room)?.head === seq, "the mention");

  const reported = kim.once("preferences");
  await kim.rest.changeInbox(room, { keep: { after: 0, upto: seq } });
  await reported;
  await until(() => kim.view.shown.keeps, "the view that keeps items");
  kim.markRead(room, seq);
  const { seq: next } = await ada.rest.post(room, { kind: "message", body: { text: "And this" } });
  const counted = (client: Rookery) => expect.poll(() => client.view.get(`rooms/${room}`), { timeout: 30_000 });
  for (const client of [kim, plain]) await counted(client).toMatchObject({ head: next, read_seq: seq, unread: 2, mentions: 1 });

  plain.markRead(room, next);
  await counted(kim).toMatchObject({ read_seq: next, unread: 0, mentions: 0 });
});

test("a client whose view has no drafts receives the frame `draft`", async () => {
  const { id: room } = await ada.rest.direct(bob.me);
  const versions: unknown[] = [];
  onTestFinished(bob.connection.on("frame", (frame) => void (frame.type === "draft" && versions.push(frame.version))));
  const { version } = await bob.rest.drafts.save(room, { body: { text: "Unsent" } });
  await until(() => versions.includes(version), "the frame");
});
