/** Messages as people see them, against the fake server. */
import { beforeEach, describe, expect, test } from "vitest";
import { bodyOf, type Message, type Rookery } from "@rookery/sdk";
import { id, settle, World, type FakeRoom } from "./fake.js";

let world: World;
let room: FakeRoom;
let alice: Rookery;

const until = (holds: () => boolean, what: string) => world.clock.until(holds, what);
const messages = () => alice.messages(room.id);
const last = () => messages().at(-1)!;
const people = ({ reactions }: Message) => reactions.map(({ emoji, people }) => [emoji, people.map(({ name }) => name)]);

/** Somebody else sends something. */
function say(from: string, body: Record<string, unknown>, kind = "message", target?: number): number {
  world.server.say(room, { from: id(from), kind, body, ...(target && { target }) });
  return room.head;
}

beforeEach(async () => {
  world = new World();
  room = world.server.room("lounge");
  world.server.name("bob", "Bob");
  world.server.name("carol", "Carol");
  alice = await world.tab();
  alice.open(room.id);
  await until(() => alice.timeline(room.id).live, "the room");
});

describe("what others do", () => {
  test("the messages and reactions of a user go when the profile says that the user was erased", async () => {
    say("bob", { emoji: "👋" }, "reaction", say("carol", { text: "hello" }));
    say("bob", { text: "secret" });
    await until(() => messages()[1]?.from.name === "Bob", "the message with its name");
    alice.people.learn([{ ...alice.people.profile(id("bob"))!, display_name: "(erased)", disabled: true }]);
    await until(() => last().masked === "erased", "the erasure");
    expect(messages()).toMatchObject([{ text: "hello", reactions: [] }, { text: "" }]);
  });

  test("edits, reactions and deletions are part of the message", async () => {
    const seq = say("bob", { text: "helo", mood: "hasty" });
    say("bob", { text: "hello" }, "edit", seq);
    say("carol", { emoji: "👋" }, "reaction", seq);
    say("bob", { emoji: "👋" }, "reaction", seq);
    say("carol", { emoji: "👋", remove: true }, "reaction", seq);
    await until(() => messages()[0]?.from.name === "Bob" && people(last()).length === 1, "the message with names");
    expect(messages()).toHaveLength(1);
    expect(last()).toMatchObject({ seq, text: "hello", edited: true, masked: null, state: "stored", replyTo: null });
    expect(people(last())).toEqual([["👋", ["Bob"]]]);
    say("bob", {}, "deletion", seq);
    await until(() => last().masked === "deleted", "the deletion");
    expect(last()).toMatchObject({ text: "", body: {}, edited: false, reactions: [] });
  });

  test("an emoji with and without the selector for colour is one reaction", async () => {
    const seq = say("bob", { text: "lovely" });
    say("bob", { emoji: "❤️" }, "reaction", seq);
    say("carol", { emoji: "❤" }, "reaction", seq);
    say("bob", { emoji: "❤", remove: true }, "reaction", seq);
    await until(() => alice.timeline(room.id).entries.length === 4 && last().from.name === "Bob", "the reactions");
    expect(people(last())).toEqual([["❤️", ["Carol"]]]);
  });

  test("a deleted message or mention is not unread", async () => {
    say("bob", { text: "stays" });
    const seq = say("bob", { text: "@room", mentions: { room: true } });
    await until(() => alice.room(room.id)!.mentions === 1, "the mention");
    for (let twice = 0; twice < 2; twice++) say("bob", {}, "deletion", seq);
    await until(() => alice.room(room.id)!.head === 4, "the deletions");
    expect(alice.room(room.id)).toMatchObject({ unread: 1, mentions: 0 });
  });

  test("a profile is loaded again when the server says that it has changed", async () => {
    say("bob", { text: "hello" });
    await until(() => last()?.from.name === "Bob", "the name");
    world.server.name("bob", "Robert");
    world.server.tellAll({ type: "changed", profiles: [id("bob")] });
    await until(() => last().from.name === "Robert", "the new name");
  });

  test("a list of members neither hides nor erases that a bot belongs to a room", async () => {
    const listed = { id: id("hook"), name: "hook", display_name: "Alerts", colour: "#000000", bot: true as const };
    world.server.profiles.set(listed.id, { ...listed, room_bot: true });
    alice.people.learn([listed]);
    await until(() => !!alice.people.profile(listed.id)?.room_bot, "the whole profile");
    alice.people.learn([listed]);
    expect(alice.people.profile(listed.id)?.room_bot).toBe(true);
  });

  test("a reply to an entry that is not loaded gets its quote, once", async () => {
    const first = say("bob", { text: "an old question" });
    for (let i = 0; i < 120; i++) room.append(id("bob"), `m${i}`);
    const { fetch } = world.server;
    let requests = 0;
    world.server.fetch = async (url, init) =>
      url.endsWith(`/messages?seqs=${first}`) && ++requests ? new Response(JSON.stringify({ items: [room.log[0]] })) : fetch(url, init);
    const late = await world.tab();
    late.open(room.id);
    await until(() => late.timeline(room.id).live, "the room");
    alice = late;
    for (const text of ["yes", "no"]) say("carol", { text }, "reply", first);
    await until(() => last()?.replyTo?.from?.name === "Bob", "the quote");
    expect(late.timeline(room.id).base).toBeGreaterThan(first);
    expect(last().replyTo).toMatchObject({ seq: first, text: "an old question" });
    expect(requests).toBe(1);
    say("bob", { text: "a new question" }, "edit", first);
    await until(() => last().replyTo!.text === "a new question", "the edited quote");
  });

  test.each([true, false])(
    "people who rename themselves are renamed, in messages and in the list of rooms (announced: %s)",
    async (isAnnounced) => {
      world.server.answersAuthors = isAnnounced;
      say("bob", { text: "I am Bob" });
      await until(() => last()?.from.name === "Bob", "the name");
      alice.learnRoom({ ...alice.room(room.id)!, peer: { id: id("bob"), name: "bob", display_name: "Bob", colour: "#000000" } });
      world.server.name("bob", "Robert");
      if (isAnnounced) world.server.tellAll({ type: "changed", profiles: [id("bob")] });
      else await world.clock.advance(5 * 60_000);
      say("bob", { text: "call me Robert" });
      await until(() => messages().every((message) => message.from.name === "Robert"), "the new name");
      expect(alice.room(room.id)!.peer!.display_name).toBe("Robert");
    },
  );
});

describe("what the user does", () => {
  test("a message keeps its key while it is sent and stored", async () => {
    const seen: string[] = [];
    alice.on("messages", ({ messages }) => seen.push(...messages.map(({ key, state }) => `${key} ${state}`)));
    const local = alice.send(room.id, "hello");
    await until(() => last()?.state === "stored", "the message");
    await until(() => alice.pending(room.id).length === 0, "the acknowledgement");
    await settle();
    expect(last()).toMatchObject({ key: local, seq: 1, from: { id: alice.me, name: "Alice" } });
    expect(seen).toContain(`${local} sent`);
    expect(new Set(seen.map((line) => line.split(" ")[0]))).toEqual(new Set([local]));
  });

  test("changes count at once, and those that fail are undone and listed", async () => {
    const seq = say("bob", { text: "hello" });
    await until(() => messages().length === 1, "the message");
    world.server.decide = () => "ignore";
    alice.react(room.id, seq, "👍");
    await until(() => people(last()).length === 1, "the reaction");
    expect(people(last())).toEqual([["👍", ["Alice"]]]);
    world.server.decide = () => ({ code: "forbidden", definite: true });
    const local = alice.edit(room.id, seq, "goodbye");
    expect(last().text).toBe("goodbye");
    await until(() => last().failed.length > 0, "the refusal");
    expect(last().text).toBe("hello");
    expect(last().failed.map((change) => change.local)).toContain(local);
  });

  test("replies, edits and deletions need only the position of the message", async () => {
    const seq = say("bob", { text: "question" });
    alice.reply(room.id, seq, "answer");
    await until(() => room.head === 2, "the answer");
    alice.edit(room.id, 2, "better answer");
    alice.react(room.id, seq, "👍", true);
    alice.delete(room.id, 2);
    await until(() => room.head === 5, "the others");
    expect(room.log.slice(1).map(({ kind, target, body }) => [kind, target, body])).toEqual([
      ["reply", 1, { text: "answer" }],
      ["edit", 2, { text: "better answer" }],
      ["reaction", 1, { emoji: "👍", remove: true }],
      ["deletion", 2, {}],
    ]);
  });
});

test("a reply in a thread names its first message, and followers hear of new ones", async () => {
  const seq = say("bob", { text: "question" });
  alice.replyInThread(room.id, seq, "answer");
  await until(() => last().state === "stored" && messages().length === 2, "the answer");
  expect(room.log.at(-1)).toMatchObject({ kind: "reply", target: seq, body: { text: "answer", thread: true } });
  expect(messages().map(({ thread }) => thread)).toEqual([null, seq]);
  const [heard, key, thread] = [[] as unknown[], `threads/${room.id}/${seq}`, { room: room.id, root: seq }];
  alice.on("threads", (heads) => heard.push(...heads));
  world.server.tellAll({ type: "view", items: { [key]: { room: room.id, root: { seq }, last: { seq: 3 }, read_seq: 2 } } });
  for (const fields of [{ last: { seq: 4 } }, { read_seq: 4 }]) world.server.tellAll({ type: "view", updates: { [key]: fields } });
  await until(() => heard.length === 3, "the events");
  expect(heard).toEqual([
    { ...thread, head: 3 },
    { ...thread, head: 4 },
    { ...thread, read: 4 },
  ]);
});

test("a room to which the user was invited becomes one of theirs when they are in it", async () => {
  const { id: talk, fields } = world.server.room("talk");
  Object.assign(fields, { role: null, state: "invited" });
  const heads = (head: number) => world.server.tellAll({ type: "heads", rooms: [{ room: talk, head, unread: 1 }] });
  heads(1);
  await until(() => alice.room(talk)?.state === "invited", "the invitation");
  Object.assign(fields, { role: "member", state: "joined" });
  heads(2);
  await until(() => alice.room(talk)?.role === "member", "the membership");
});

test("a known status text stays until an answer says that there is none", () => {
  const profile = { id: id("bob"), name: "bob", display_name: "Bob", colour: "#336699" };
  const status = { text: "On holiday" };
  alice.people.learn([{ ...profile, status }]);
  alice.people.learn([{ ...profile, display_name: "Robert" }]);
  expect(alice.people.profile(profile.id)).toMatchObject({ display_name: "Robert", status });
  alice.people.learn([{ ...profile, status: null }]);
  expect(alice.people.profile(profile.id)!.status).toBeNull();
});

test("messages that have not changed stay the same objects", async () => {
  say("bob", { text: "one" });
  await until(() => last()?.from.name === "Bob", "the first");
  const before = messages();
  expect(messages()).toBe(before);
  say("bob", { text: "two" });
  await until(() => messages().length === 2, "the second");
  expect(messages()[0]).toBe(before[0]);
});

test("`learnRoom` takes what `createRoom` answers", () => {
  const created = {
    id: id("new"),
    name: "Engines",
    visibility: "public",
    durability: "durable",
    history: "all",
    slow_mode_s: 0,
    created_at: 1,
    created_by: alice.me,
  } as const;
  alice.learnRoom(created);
  expect(alice.room(created.id)).toMatchObject({ name: "Engines", role: "owner", unread: 0 });
  alice.learnRoom({ ...created, name: "Looms" });
  expect(alice.room(created.id)).toMatchObject({ name: "Looms", role: "owner" });
  alice.learnRoom({ ...created, id: id("other"), created_by: id("bob") });
  expect(alice.room(id("other"))).toBeUndefined();
});

test("a body has the type of its kind, or is none", () => {
  expect(bodyOf({ kind: "reaction", body: { emoji: "👍" } }, "reaction")?.emoji).toBe("👍");
  expect(bodyOf({ kind: "reaction", body: { emoji: 1 } }, "reaction")).toBeNull();
  expect(bodyOf({ kind: "message", body: { text: "x" } }, "reply")).toBeNull();
  expect(bodyOf({ kind: "message" }, "message")).toBeNull();
});
