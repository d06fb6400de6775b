/** Whom messages mention, and which messages are news: the functions, and the client against the fake server. */
import { beforeEach, expect, test } from "vitest";
import { isMentioned, mentionsOf, withMentions, type Rookery } from "@rookery/sdk";
import { withCheckedMentions } from "../src/protocol/mentions.js";
import { id, World, type FakeRoom } from "./fake.js";

let world: World;
let room: FakeRoom;
let alice: Rookery;
const until = (holds: () => boolean, what: string) => world.clock.until(holds, what);

beforeEach(async () => {
  world = new World();
  room = world.server.room("lounge");
  alice = await world.tab();
});

test("a body has whom its text mentions, and nothing where that is nobody", () => {
  expect(withMentions("@bob, @bob!", { users: ["b", "b"] })).toEqual({ text: "@bob, @bob!", mentions: { users: ["b"] } });
  expect(withMentions("@room", { room: true })).toEqual({ text: "@room", mentions: { room: true } });
  expect(withMentions("hello", {})).toEqual({ text: "hello" });
});

test("only messages and replies of others mention somebody, and anything may be in a body", () => {
  const entry = (mentions: unknown, kind = "reply", from = "carol") => ({ kind, from, body: { text: "@bob", mentions } });
  expect(mentionsOf(entry({ users: ["bob", 7, null], room: "yes" }))).toEqual({ users: ["bob"], room: false });
  for (const odd of [undefined, null, 1, "bob", [], { users: "bob" }]) expect(mentionsOf(entry(odd))).toEqual({ users: [], room: false });
  expect(isMentioned("bob", entry({ users: ["bob"] }))).toBe(true);
  expect(isMentioned("dora", entry({ room: true }))).toBe(true);
  expect(isMentioned("dora", entry({ users: ["bob"] }))).toBe(false);
  expect(isMentioned("bob", entry({ users: ["bob"] }, "edit"))).toBe(false);
  expect(isMentioned("carol", entry({ room: true }))).toBe(false);
});

test("an encrypted message mentions the room only if the server has seen that", () => {
  const body = withMentions("@room @bob", { users: ["bob"], room: true });
  expect(withCheckedMentions(body, { sealed: "…", mentions: body["mentions"] })).toBe(body);
  expect(mentionsOf({ kind: "message", body: withCheckedMentions(body, { sealed: "…" }) })).toEqual({ users: ["bob"], room: false });
});

test("an edited message still mentions the same people", async () => {
  alice.open(room.id);
  await until(() => alice.timeline(room.id).live, "the room");
  alice.send(room.id, withMentions("@bob helo", { users: [id("bob")] }));
  await until(() => alice.messages(room.id)[0]?.state === "stored", "the message");
  alice.edit(room.id, 1, "@bob hello");
  await until(() => alice.messages(room.id)[0]!.edited, "the edit");
  expect(alice.messages(room.id)[0]).toMatchObject({ text: "@bob hello", mentions: { users: [id("bob")], room: false } });
});

test("a read mark that is older than the newest messages does not hide them", async () => {
  alice.open(room.id);
  await until(() => alice.timeline(room.id).live, "the room");
  world.server.say(room, { from: id("bob"), kind: "message", body: { text: "one" } });
  world.server.say(room, { from: id("bob"), kind: "reply", target: 1, body: { text: "@alice", mentions: { users: [id("alice")] } } });
  world.server.say(room, { from: id("bob"), kind: "reaction", target: 1, body: { emoji: "👍" } });
  await until(() => alice.room(room.id)!.head === 3, "the entries");
  world.server.sockets.forEach((socket) => socket.tell({ type: "read_mark", room: room.id, seq: 1, unread: 0 }));
  await until(() => alice.room(room.id)!.read_seq === 1, "the mark");
  expect(alice.room(room.id)).toMatchObject({ unread: 1, mentions: 1 });
  alice.markRead(room.id, 2);
  expect(alice.room(room.id)).toMatchObject({ unread: 0, mentions: 0 });
});

test("messages of others are news once, in open rooms and in others", async () => {
  const news: string[] = [];
  alice.on("news", ({ entries }) => news.push(...entries.map((entry) => String(entry.body!["text"]))));
  const quiet = world.server.room("quiet");
  quiet.append(id("bob"), "before");
  await alice.loadRooms();
  alice.open(room.id);
  await until(() => alice.timeline(room.id).live, "the room");
  alice.send(room.id, "mine");
  world.server.say(room, { from: id("bob"), kind: "message", body: { text: "one" } });
  world.server.say(room, { from: id("bob"), kind: "edit", target: 1, body: { text: "an edit" } });
  world.server.say(room, { from: id("bob"), kind: "reply", target: 1, body: { text: "two" } });
  await until(() => news.length === 2, "the news of the open room");

  quiet.append(id("bob"), "three");
  const tell = () =>
    world.server.sockets.forEach((socket) => socket.tell({ type: "heads", rooms: [{ room: quiet.id, head: 2, unread: 1, mentions: 1 }] }));
  tell();
  await until(() => news.length === 3, "the news of the other room");
  expect(alice.room(quiet.id)).toMatchObject({ unread: 1, mentions: 1 });
  tell();
  alice.open(quiet.id);
  await until(() => alice.timeline(quiet.id).live, "the other room");
  expect(news).toEqual(["one", "two", "three"]);
});
