/** The web client's search in encrypted rooms, without a browser. */
import { readdirSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { inThread, withMentions, type Body, type FoundMessage, type Id, type Kind, type Rookery, type Seq } from "@rookery/sdk";
import { afterAll, beforeAll, expect, test } from "vitest";
import { DeviceIndex } from "../../app/src/encryption/search/deviceindex.js";
import { bestFirst, findMessages } from "../../app/src/encryption/search/hits.js";
import { resolveNames } from "../../app/src/encryption/search/names.js";
import { parseQuery, type Query } from "../../app/src/encryption/search/query.js";
import { dayOf } from "../../app/src/lib/search/filters.js";
import { newDevice, registerWithKeys, type KeyDevice } from "../keyusers.js";
import { Server, until, WITHOUT_LIMITS } from "../server.js";
import { fill } from "../users.js";

let server: Server;
let ada: KeyDevice, grace: KeyDevice;
/** Grace's requests and frames. She is the one who searches. */
const sent: string[] = [];

beforeAll(async () => {
  server = await new Server(WITHOUT_LIMITS).start();
  ada = await newDevice(server);
  grace = await newDevice(server, {
    platform: { fetch: async (url, init) => (sent.push(url + (await new Response(init.body).text())), fetch(url, init)) },
  });
  const { connection } = grace.rookery;
  const send = connection.send.bind(connection);
  connection.send = (frame) => (sent.push(JSON.stringify(frame)), send(frame));
  await Promise.all([registerWithKeys(ada, "ada"), registerWithKeys(grace, "grace")]);
  await ada.rookery.rest.changeMe({ display_name: "Chloé Dupont" });
  await Promise.all([ada.rookery.start(), grace.rookery.start()]);
  await until(() => ada.rookery.connection.state === "ready", "the connection");
});
afterAll(async () => {
  for (const { rookery } of [ada, grace]) rookery.close();
  await server.stop();
});

async function createRoom(name: string): Promise<Id> {
  const { id } = await ada.rookery.rest.createRoom({ name, visibility: "private", history: "all" });
  await ada.rookery.rest.invite(id, grace.rookery.me);
  grace.rookery.learnRoom(await grace.rookery.rest.join(id));
  return id;
}

/** Returns when Grace's list of rooms has the entry. */
async function post(room: Id, body: Body, kind: Kind = "message", target?: Seq, author: Rookery = ada.rookery): Promise<Seq> {
  const { seq } = await author.rest.post(room, { kind, body, ...(target && { target }) });
  await until(() => grace.rookery.room(room)!.head >= seq, "the entry");
  return seq;
}

const newIndex = (mostBytes?: number) =>
  new DeviceIndex(grace.rookery, { loaded: () => [], onForget() {}, ...(mostBytes && { mostBytes }) });

async function load(index: DeviceIndex, rooms: Id[], goesBack = false): Promise<void> {
  await index.update(rooms);
  while (await index.extend(rooms, goesBack));
}

function find(index: DeviceIndex, text: string): readonly FoundMessage[] {
  const { me, rooms, people } = grace.rookery;
  const query = resolveNames(parseQuery(text) as Query, {
    me,
    rooms,
    people: [me, ada.rookery.me].flatMap((user) => people.profile(user) ?? []),
  });
  return findMessages(index, query, me, 50).found;
}
const texts = (found: readonly FoundMessage[]) => found.map(({ text }) => text.map((part) => part.text).join(""));

test("the device finds, marks and ranks what the server does", async () => {
  const room = await createRoom("The Yard");
  const messages = [
    "Été à Łódź: re-read ÉTÉ_2026.pdf!",
    "Die Straße, ΟΔΟΣ und İstanbul",
    "新東京都庁 iPhoneの充電",
    "ｶﾞｲﾄﾞ 서울에서",
    "हिन्दी में שָׁלוֹם مَرْحَبًا ภาษาไทยง่าย",
    "🎉 done 👍🏽 ❤️ 5€ #️⃣",
    "un**believ**able [plan](https://docs.example/a)",
    "> see www.example.org",
    "`https://code.example` don’t --force",
    "release notes",
    "notes of the release, release soon",
    "first draft of the release notes",
    `${"é word ".repeat(100)}needle ${"after ".repeat(100)}`,
    "x".repeat(100),
    "soft\u00adware ﬁne",
  ];
  const first = (await fill(ada.rookery, room, messages)) - messages.length + 1;
  await post(room, withMentions("@grace release", { users: [grace.rookery.me] }));
  await post(
    room,
    { text: "Dupont was edited" },
    "edit",
    await post(room, { text: "typo" }, "message", undefined, grace.rookery),
    grace.rookery,
  );
  await post(room, inThread({ text: "the last release" }), "reply", first);
  const index = newIndex();
  await load(index, [room]);
  const search = async (text: string, sort: "newest" | "best" = "newest") =>
    (await grace.rookery.rest.searchMessages(text, { sort, limit: 50 })).items;
  await until(async () => (await search("last")).length && grace.rookery.people.profile(ada.rookery.me), "the server's index");

  const today = dayOf(new Date(find(index, "last")[0]!.at));
  const withHits = [
    "ete lodz",
    "2026.PDF",
    "strasse",
    "οδος",
    "istanbul",
    "京都",
    "都",
    "東京都庁",
    "iphone 充",
    "ガイド",
    "서울",
    "हिन्दी",
    "שלום",
    "مرحبا",
    "ไทย",
    "ง่าย",
    "👍",
    "❤",
    "€",
    "#️⃣",
    "unbelievable",
    "believ ",
    "docs.example",
    "has:link",
    "-has:link example",
    "don't",
    "--force",
    "release notes",
    '"release notes"',
    "„release no",
    "rel* notes ",
    'release -draft -"of the"',
    "release -so*",
    "needle",
    "x".repeat(70),
    "software fine",
    "mentions:me",
    "from:me",
    "from:@ada release",
    "from: chloe dupont notes",
    'from:"grace" dupont',
    "-from:ada",
    "from:ada from:me was",
    "in:the yard draft",
    "IN:“#The Yard” -has:file draft",
    `in:${room} edited`,
    `on:${today} last`,
    "after:2020-1-1 before:2999-01-01 soon",
  ];
  const withoutHits = [
    "rel ",
    "r",
    "京東",
    "हिनदी",
    "งาย",
    "typo",
    "has:file",
    '"notes release"',
    `before:${today} last`,
    `after:${today} last`,
    '-in:"The Yard" notes',
  ];
  const bySeq = (found: readonly FoundMessage[]) => [...found].sort((one, other) => one.seq - other.seq);
  for (const text of [...withHits, ...withoutHits]) {
    const expected = await search(text);
    expect(expected.length > 0, text).toBe(withHits.includes(text));
    expect(bySeq(find(index, text)), text).toEqual(bySeq(expected));
  }
  expect(texts(bestFirst(find(index, "release notes"), 2))).toEqual(texts(await search("release notes", "best")));
});

test("an encrypted room is searched back on request and as it is now, and the server never has the word", async () => {
  const room = await createRoom("Vault");
  await fill(ada.rookery, room, ["ancient", ...Array<string>(150).fill("filler")]);
  await ada.keys.encrypt(room, [grace.rookery.me]);
  const [edited, deleted] = [await post(room, { text: "zanzibar one" }), await post(room, { text: "Zanzibar two" })];
  const index = newIndex();
  await load(index, [room]);
  expect(texts(find(index, "zanzibar"))).toEqual(["Zanzibar two", "zanzibar one"]);
  expect(find(index, "ancient")).toEqual([]);
  expect(index.coverage([room])).toMatchObject({ since: expect.any(Number), unreadable: 0 });

  await post(room, { text: "zanzibar three" }, "edit", edited);
  await post(room, {}, "deletion", deleted);
  await load(index, [room], true);
  expect(texts(find(index, "zanzibar"))).toEqual(["zanzibar three"]);
  expect(texts(find(index, "ancient"))).toEqual(["ancient"]);
  expect(index.coverage([room])).toEqual({ messages: 152, unreadable: 0, since: null, progress: 1 });

  await grace.rookery.rest.leave(room);
  grace.rookery.forgetRoom(room);
  expect(index.room(room)).toBeUndefined();

  const data = join(server.folder, "data");
  const files = readdirSync(data, { recursive: true, encoding: "utf8" })
    .map((name) => join(data, name))
    .filter((path) => statSync(path).isFile());
  const stored = files.map((path) => readFileSync(path, "latin1")).join();
  expect(stored).toContain("ancient");
  expect(sent.join()).toContain(`${room}/entries`);
  for (const [place, text] of Object.entries({ stored, traffic: sent.join(), logs: server.output }))
    expect(/zanzibar/i.test(text), place).toBe(false);
});

test("a full index drops other rooms first, then stops going back, and ends with the session", async () => {
  const [small, large] = [await createRoom("Small"), await createRoom("Large")];
  await post(small, { text: "pebble" });
  await fill(ada.rookery, large, Array<string>(250).fill("boulder"));
  await post(large, { text: "summit" });
  const index = newIndex(50_000);
  await load(index, [small]);
  expect(texts(find(index, "pebble"))).toEqual(["pebble"]);
  await load(index, [large], true);
  expect([index.room(small), index.isFull([large]), index.isFull([small])]).toEqual([undefined, true, false]);
  expect(index.room(large)!.bytes).toBeLessThanOrEqual(50_000);
  expect(texts(find(index, "summit"))).toEqual(["summit"]);

  const signedOut = grace.rookery.once("signed_out");
  await grace.rookery.signOut();
  await signedOut;
  expect(index.room(large)).toBeUndefined();
});
