/** Reading messages that are still being written. */
import { beforeEach, expect, test, vi } from "vitest";
import type { Rookery, ServerFrame, StreamedWhole } from "@rookery/sdk";
import { streamMessage } from "@rookery/sdk/bot";
import { streamedMarkOf, streamedMessages, streamsOf } from "@rookery/sdk/streamed";
import { id, settle, type FakeRoom } from "./fake.js";
import { problem, Shop } from "./shop.js";

const [ANSWER, BOT] = [id("answer"), id("bot")];
let shop: Shop;
let room: FakeRoom;
let alice: Rookery;
/** The texts of the list at each event. */
let drawn: string[];

const list = () => streamedMessages(alice, room.id);
const growing = () =>
  streamsOf(alice)
    .unfinished(room.id)
    .map(({ body }) => body["text"]);
const isLive = () => shop.clock.until(() => alice.timeline(room.id).live);

function tell(frame: ServerFrame): Promise<void> {
  shop.server.tellAll(frame);
  return settle();
}
const whole = (text: string, more: Partial<StreamedWhole> = {}) =>
  tell({ type: "streamed", room: room.id, id: ANSWER, version: 1, from: BOT, at: 5, body: { text }, ...more });
const add = (text: string) => tell({ type: "streamed_text", room: room.id, id: ANSWER, text });
const end = (seq?: number) => tell({ type: "streamed_end", room: room.id, id: ANSWER, ...(seq && { seq }) });

function store(text: string, from = BOT): Promise<void> {
  shop.server.say(room, { from, kind: "message", body: { text, streamed: { id: ANSWER, end: "stopped" } } });
  return settle();
}

async function reconnect(): Promise<void> {
  shop.server.closeAll(1006);
  await isLive();
}

beforeEach(async () => {
  shop = new Shop();
  shop.server.name("bot", "Assistant");
  room = shop.order("order", "alice", "carol");
  room.append(id("alice"), "Where?");
  alice = shop.client();
  drawn = [];
  const draw = () =>
    drawn.push(
      list()
        .map(({ text }) => text)
        .join("|"),
    );
  streamsOf(alice).on("unfinished", draw);
  await alice.start();
  alice.open(room.id);
  await isLive();
  for (const event of ["messages", "timeline"] as const) alice.on(event, draw);
});

test("only a client that uses the entry asks for the frames, and a connected one reconnects once", async () => {
  const asked = () => shop.server.of("identify").map((frame) => "streamed" in frame);
  const other = await shop.page();
  expect(asked()).toEqual([true, false]);
  expect(streamsOf(other)).toBe(streamsOf(other));
  await shop.ready(other);
  await shop.clock.advance(5_000);
  expect(asked()).toEqual([true, false, true]);
});

test("a message has a status, grows, and is nowhere else", async () => {
  const before = [alice.rooms, alice.messages(room.id), alice.timeline(room.id)];
  await whole("", { status: "Searching…", target: 1, body: { text: "", thread: true, data: { order: 7 } } });
  await shop.clock.until(() => list()[1]?.from.name === "Assistant");
  expect(list()[1]).toMatchObject({
    state: "unfinished",
    seq: null,
    thread: 1,
    data: { order: 7 },
    replyTo: { text: "Where?" },
    unfinished: { status: "Searching…" },
  });
  await add("On its ");
  await add("way");
  expect(list()[1]).toMatchObject({ text: "On its way", unfinished: { status: "" } });
  expect(list()).toBe(list());
  expect([alice.rooms, alice.messages(room.id), alice.timeline(room.id)]).toEqual(before);
});

test.each(["before", "after"])("the entry replaces it in one step and keeps its key, if the end comes %s the entry", async (order) => {
  await whole("On its");
  const { key } = list()[1]!;
  if (order === "before") await end(2);
  await store("On its way");
  await add(" way");
  await whole("On its way");
  if (order === "after") await end(2);
  expect([...new Set(drawn)]).toEqual(["Where?|On its", "Where?|On its way"]);
  expect(list()[1]).toMatchObject({ key, state: "stored", end: "stopped", edited: false });
  expect(growing()).toEqual([]);
});

test("it stays until the entries before its own are loaded", async () => {
  await whole("On its");
  room.append(id("bob"), "Missed");
  await store("On its way");
  await shop.clock.until(() => list().length === 3);
  expect([...new Set(drawn)]).toEqual(["Where?|On its", "Where?|Missed|On its way"]);
});

test("another author's entry does not replace it, and a repeated id does not repeat a key", async () => {
  await whole("On its");
  await store("Mine", id("bob"));
  await store("Mine again", id("bob"));
  expect(growing()).toEqual(["On its"]);
  expect(new Set(list().map(({ key }) => key)).size).toBe(4);
  expect([null, "yes", { id: 1, end: "stopped" }, { id: ANSWER }].map((streamed) => streamedMarkOf({ streamed }))).toEqual([
    null,
    null,
    null,
    null,
  ]);
});

test("no word is lost or doubled after a failover, and another writer replaces the text", async () => {
  await whole("one two three");
  await reconnect();
  await whole("one");
  await add(" two");
  await add(" three four");
  await shop.clock.advance(20_000);
  await whole("one", { version: 2 });
  await whole("from a server that is cut off");
  await add(" and more");
  expect([...new Set(drawn)]).toEqual(["Where?|one two three", "Where?|one two three four", "Where?|one"]);
  expect(growing()).toEqual(["one"]);
});

test("a message that the server does not repeat disappears after 15 s", async () => {
  await whole("Lost");
  await reconnect();
  await shop.clock.advance(14_000);
  expect(growing()).toEqual(["Lost"]);
  await shop.clock.advance(1_000);
  expect(growing()).toEqual([]);
});

test.each<[string, () => unknown]>([
  ["it is discarded", () => end()],
  ["the room is closed", () => alice.closeRoom(room.id)],
  ["the user leaves", () => alice.forgetRoom(room.id)],
  ["the user is removed", () => tell({ type: "closed", room: room.id, code: "not_a_member" })],
  ["the log restarts", () => tell({ type: "reset", room: room.id, head: 0, incarnation: 2 })],
  ["the client is closed", () => alice.close()],
  ["the user changes", () => ((shop.customer = "carol"), alice.checkUser())],
])("it disappears when %s", async (_, happen) => {
  await whole("Secret");
  const reported: unknown[] = [];
  streamsOf(alice).on("unfinished", ({ unfinished }) => reported.push(unfinished));
  await happen();
  await add(" more");
  expect([growing(), reported]).toEqual([[], [[]]]);
});

test("an encrypted room shows none", async () => {
  await whole("Before");
  room.encrypted = true;
  await alice.loadRooms();
  expect(growing()).toEqual([]);
  await whole("After", { id: id("other") });
  expect(growing()).toEqual([]);
});

test("a bot streams nothing to an encrypted room, whatever the server would answer", async () => {
  async function* secret() {
    yield "Secret";
  }
  room.encrypted = true;
  await alice.loadRooms();
  const request = vi.spyOn(alice.auth, "request");
  await expect(streamMessage(alice, room.id, secret())).rejects.toMatchObject({ code: "encrypted" });
  expect(request).not.toHaveBeenCalled();
});

test("the user who asked and administrators can stop it, and a refusal is reported", async () => {
  const canStop = () =>
    streamsOf(alice)
      .unfinished(room.id)
      .map((one) => one.canStop);
  await whole("Hers", { asked_by: id("alice") });
  await whole("His", { id: id("other"), asked_by: id("bob") });
  expect(canStop()).toEqual([true, false]);
  alice.learnRoom({ ...alice.room(room.id)!, role: "admin" });
  expect(canStop()).toEqual([true, true]);
  shop.intercept = (path) =>
    path === `/v1/rooms/${room.id}/streams/${ANSWER}/stop` ? new Response(null, { status: 204 }) : problem(403, "forbidden");
  await streamsOf(alice).stop(room.id, ANSWER);
  await expect(streamsOf(alice).stop(room.id, id("other"))).rejects.toMatchObject({ code: "forbidden" });
});
