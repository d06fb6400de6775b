/** Tokens of bots and `answerMessages`, against the real server. */
import { cpSync, renameSync, rmSync } from "node:fs";
import { join } from "node:path";
import { afterAll, afterEach, beforeAll, beforeEach, expect, onTestFinished, test, vi } from "vitest";
import { inThread, Rookery, textOf, threadOf, type Body, type Entry, type Id, type Kind, type Platform, type Seq } from "@rookery/sdk";
import {
  answerMessages,
  streamMessage,
  type BotHandler,
  type BotOptions,
  type BotProblem,
  type StreamingBotHandler,
} from "@rookery/sdk/bot";
import { Server, until, WITHOUT_LIMITS } from "../server.js";
import { connectUser, fill } from "../users.js";
import { createBot, type TestBot } from "./botaccounts.js";

const SETTINGS = { ...WITHOUT_LIMITS, ROOKERY__PREVIEWS__ENABLED: "false" };
const REFUSED = { code: "unauthenticated", message: "the token is wrong, was withdrawn or has expired" };

let server: Server;
let ada: Rookery;
let room: Id;
const clients: Rookery[] = [];

beforeAll(async () => {
  server = await new Server(SETTINGS).start();
  ada = await connectUser(server, "ada");
});
afterAll(async () => {
  ada?.close();
  await server?.stop();
});
beforeEach(async () => {
  room = (await ada.rest.createRoom({ name: "Desk", visibility: "public" })).id;
});
afterEach(() => clients.splice(0).forEach((client) => client.close()));

const post = async (kind: Kind, body: Body, target?: Seq) => (await ada.rest.post(room, { kind, body, ...(target && { target }) })).seq;
const say = (text: string) => post("message", { text });
const echo: BotHandler = ({ text }) => text;

function clientOf(token: string, platform: Partial<Platform> = {}, url = server.url): Rookery {
  const client = new Rookery({ server: url, token, platform });
  clients.push(client);
  return client;
}

/** Runs a bot. `ended` is its error. */
function run({ token }: Pick<TestBot, "token">, handler: StreamingBotHandler, options: BotOptions = {}, client = clientOf(token)) {
  const problems: BotProblem[] = [];
  const ended = answerMessages(client, room, handler, { onProblem: (problem) => problems.push(problem), ...options }).catch(
    (error: unknown) => error,
  );
  return { client, problems, ended };
}

/** All entries of a bot, as soon as one has this text. */
function answersUpTo(text: string, { id }: TestBot): Promise<Entry[]> {
  return until(async () => {
    const answers = (await ada.rest.entries(room, { after: 0 }, 200)).entries.filter(
      ({ from, kind }) => from === id && kind !== "membership",
    );
    return answers.some((answer) => textOf(answer) === text) ? answers : null;
  }, `the answer ${text}`);
}

test("a client with a token for one room sends and receives, refreshes nothing, and sets no timer that overflows", async () => {
  const bot = await createBot(ada, room, { room });
  const [paths, waits] = [new Set<string>(), [0]];
  const client = clientOf(bot.token, {
    fetch: (url, init) => (paths.add(new URL(url).pathname), fetch(url, init)),
    clock: {
      now: () => performance.now(),
      setTimeout: (run, ms) => (waits.push(ms), setTimeout(run, ms)),
      clearTimeout: (timer) => clearTimeout(timer as number),
    },
  });
  await client.start();
  expect(client.auth.session?.user).toMatchObject({ id: bot.id, bot: true });
  client.open(room);
  client.send(room, "beep");
  await client.once("messages", ({ messages }) => messages[0]?.state === "stored");
  expect([...paths].filter((path) => /sessions|tickets/.test(path))).toEqual([]);
  expect(Math.max(...waits)).toBeLessThan(2 ** 31);

  const ended = client.once("signed_out");
  await bot.withdraw();
  expect(await ended).toEqual({ reason: "ended" });
  expect(client.connection.state).toBe("offline");
});

test("the profile of a bot keeps its owner when an answer without one comes", async () => {
  const { id } = await createBot(ada, room);
  await ada.people.refresh(id);
  ada.people.learn((await ada.rest.users([id])).items);
  expect(ada.people.profile(id)).toMatchObject({ bot: true, owner: ada.me });
});

test("a token that may only write posts, and can't start", async () => {
  const client = clientOf((await createBot(ada, room, { scopes: ["write"] })).token);
  await expect(client.start()).rejects.toMatchObject({ code: "forbidden" });
  expect((await client.rest.post(room, { kind: "message", body: { text: "beep" } })).seq).toBeGreaterThan(0);
});

test("a bot that may not write ends, and leaves the message to the next start", async () => {
  const bot = await createBot(ada, room, { scopes: ["read"] });
  const seq = await say("one");
  const { client, ended } = run(bot, echo);
  expect(await ended).toMatchObject({ code: "forbidden" });
  expect((await client.auth.request<{ after: Seq }>("GET", `/v1/rooms/${room}/position`)).after).toBeLessThan(seq);
});

test("a bot ends when its token is wrong, expires, or is withdrawn while the handler hangs", async () => {
  expect(await run({ token: "rkb_wrong" }, echo).ended).toMatchObject(REFUSED);
  const bot = await createBot(ada, room);
  await say("one");
  expect(await run(bot, () => bot.withdraw().then(() => new Promise(() => {}))).ended).toMatchObject(REFUSED);

  let error: unknown;
  void run(await createBot(ada, room, { expires_in_s: 1 }), echo).ended.then((ended) => (error = ended));
  // The socket of an idle bot would outlast the token by half a minute.
  expect(await until(() => say("more").then(() => error), "the end")).toMatchObject(REFUSED);
});

test("a bot skips what is deleted, its own, or of other bots, and answers in threads", async () => {
  const [bot, other] = [await createBot(ada, room), await createBot(ada, room)];
  await post("deletion", {}, await say("deleted"));
  const root = await say("root");
  await post("reply", inThread({ text: "in the thread" }), root);
  await post("reply", inThread({ text: "again" }), root);
  await say("quiet");
  const liked = await say("like");
  const heard: string[] = [];
  run(other, ({ text, entry }) => (entry.from === ada.me ? null : `the other: ${text}`), { includeBots: true });
  run(bot, ({ text }) => {
    heard.push(text);
    return text === "quiet" ? null : text === "like" ? { kind: "reaction", body: { emoji: "👍" } } : text;
  });
  await answersUpTo("the other: again", other);
  const end = await say("end");
  const answers = await answersUpTo("end", bot);
  expect(heard).toEqual(["root", "in the thread", "again", "quiet", "like", "end"]);
  expect(answers.map((answer) => [answer.kind, answer.target, threadOf(answer)])).toEqual([
    ["reply", root, null],
    ["reply", root, root],
    ["reply", root, root],
    ["reaction", liked, null],
    ["reply", end, null],
  ]);
});

test("a handler that throws is called again with the same key, until it succeeds, the message is deleted or the bot gives up", async () => {
  const bot = await createBot(ada, room);
  const [flaky, , poison] = [await say("flaky"), await say("gone"), await say("poison"), await say("end")];
  const keys: string[] = [];
  const { problems } = run(
    bot,
    async ({ text, key, entry }) => {
      if (text === "gone") await post("deletion", {}, entry.seq);
      if (text === "flaky" ? keys.push(key) < 2 : text !== "end") throw new Error(text);
      return text;
    },
    { attempts: 2 },
  );
  expect((await answersUpTo("end", bot)).map(textOf)).toEqual(["flaky", "Sorry, I can't answer right now.", "end"]);
  expect(keys).toEqual(Array(2).fill(`${bot.id}-${room}-${flaky}`));
  expect(problems.map(({ outcome }) => outcome)).toEqual(["retrying", "retrying", "retrying", "skipped"]);
  expect(problems[3]).toEqual({ room, seq: poison, outcome: "skipped", error: new Error("poison") });
});

test("a streamed answer that is given up ends with the failure text, and a message arrives with its edit", async () => {
  const bot = await createBot(ada, room);
  await post("edit", { text: "Order 71" }, await say("Order 17"));
  async function* failing({ text }: { text: string }) {
    yield text;
    throw new Error("no model");
  }
  run(bot, failing, { attempts: 1, failureText: "Sorry" });
  expect(await answersUpTo("Order 71\n\nSorry", bot)).toMatchObject([{ body: { streamed: { end: "interrupted" } } }]);
});

test("only the first start leaves out old messages, and not if it asks for them", async () => {
  const [bot, asking] = [await createBot(ada, room), await createBot(ada, room)];
  await say("old");
  // An hour later.
  const { now } = Date;
  const clock = vi.spyOn(Date, "now").mockImplementation(() => now() + 3_600_000);
  onTestFinished(() => clock.mockRestore());
  const stop = new AbortController();
  const first = run(bot, echo, { signal: stop.signal });
  await until(() => first.problems.length, "the report");
  stop.abort();
  await first.ended;
  await say("missed");
  run(bot, echo);
  run(asking, echo, { start: "oldest" });
  expect((await answersUpTo("missed", bot)).map(textOf)).toEqual(["missed"]);
  expect((await answersUpTo("missed", asking)).map(textOf)).toEqual(["old", "missed"]);
});

test("an answer that is refused for good is reported and skipped", async () => {
  const bot = await createBot(ada, room);
  const [large, gone] = [await say("large"), await say("gone"), await say("half"), await say("end")];
  const { problems } = run(bot, async ({ text, entry }) => {
    if (text !== "gone") return { large: "x".repeat(1_000_000), half: "👍".slice(0, 1) }[text] ?? text;
    await post("deletion", {}, entry.seq);
    return { kind: "reaction", body: { emoji: "👍" } };
  });
  expect((await answersUpTo("end", bot)).map(textOf)).toEqual(["\ufffd", "end"]);
  expect(problems).toMatchObject([
    { seq: large, outcome: "skipped", error: { code: "too_large" } },
    { seq: gone, outcome: "skipped", error: { code: "invalid" } },
  ]);
});

test("a bot that is muted answers afterwards, and one that is removed ends", async () => {
  const bot = await createBot(ada, room);
  await ada.rest.mute(room, bot.id);
  await say("one");
  const { problems, ended } = run(bot, echo);
  await until(() => problems.length, "the report");
  await ada.rest.unmute(room, bot.id);
  await answersUpTo("one", bot);
  await ada.rest.kick(room, bot.id);
  expect(await ended).toMatchObject({ code: "not_a_member" });
});

test("an answer whose response is lost is stored once, and a bot that was stopped handles nothing again", async () => {
  const bot = await createBot(ada, room);
  await say("one");
  await say("two");
  let answers = 0;
  const lossy = clientOf(bot.token, {
    fetch: async (url, init) => {
      const response = await fetch(url, init);
      if (url.endsWith("/answer") && ++answers === 1) throw new TypeError("lost");
      return response;
    },
  });
  const stop = new AbortController();
  expect(await run(bot, ({ text }) => (text === "two" ? (stop.abort() ?? "too late") : text), { signal: stop.signal }, lossy).ended).toBe(
    undefined,
  );
  const heard: string[] = [];
  run(bot, ({ text }) => (heard.push(text), text));
  expect((await answersUpTo("two", bot)).map(textOf)).toEqual(["one", "two"]);
  expect([answers, heard]).toEqual([2, ["two"]]);
});

test("a bot goes on from the position of a backup that the server is restored from", async () => {
  const bot = await createBot(ada, room);
  const [data, backup] = [join(server.folder, "data"), join(server.folder, "backup")];
  await server.kill();
  cpSync(data, backup, { recursive: true, filter: (path) => !path.endsWith(".sock") });
  await server.start();
  const { client } = run(bot, echo);
  await say("lost");
  const { seq } = (await answersUpTo("lost", bot))[0]!;
  await until(async () => (await client.auth.request<{ after: Seq }>("GET", `/v1/rooms/${room}/position`)).after === seq, "the position");
  await server.kill();
  rmSync(data, { recursive: true });
  renameSync(backup, data);
  await server.start();
  await say("new");
  expect((await answersUpTo("new", bot)).map(textOf)).toEqual(["new"]);
});

test("a bot catches up under a rate limit: it waits as told, and rarely saves its position", async () => {
  const limits = { ROOKERY__LIMITS__REQUESTS_PER_USER_PER_SECOND: "20", ROOKERY__LIMITS__REQUESTS_PER_USER_BURST: "10" };
  const limited = await new Server({ ...SETTINGS, ...limits }).start();
  try {
    const owner = await connectUser(limited, "owner");
    clients.push(owner);
    room = (await owner.rest.createRoom({ name: "Backlog", visibility: "public" })).id;
    const bot = await createBot(owner, room);
    const texts = Array.from({ length: 40 }, (_, n) => `message ${n}`);
    await fill(owner, room, texts);
    const passed: string[] = [];
    let refused = 0;
    const counting = async (url: string, init: RequestInit) => {
      const response = await fetch(url, init);
      if (response.status === 429) refused++;
      else passed.push(`${init.method} ${url.split("/").at(-1)}`);
      return response;
    };
    const count = (request: string) => passed.filter((one) => one === request).length;
    const begun = performance.now();
    const { problems } = run(bot, echo, {}, clientOf(bot.token, { fetch: counting }, limited.url));
    await until(() => count("PUT answer") === texts.length, "the answers");
    expect(count("PUT position")).toBeLessThanOrEqual(2 + (performance.now() - begun) / 1_000);
    expect(refused).toBeLessThan(4 * passed.length);
    expect(problems).toEqual([]);
  } finally {
    await limited.stop();
  }
});

test("a bot streams a message and its answers, also in a thread, in several parts and after a failure", async () => {
  async function* pieces(...texts: string[]) {
    yield* texts;
  }
  async function* failing() {
    yield { status: "Thinking…" };
    throw new Error("no model");
  }
  const bot = await createBot(ada, room);
  const root = (await streamMessage(clientOf(bot.token), room, pieces("Ask ", "me")))!;
  const long = "x".repeat(16_000) + "\n";
  const results = [
    failing(),
    pieces(long, "The rest"),
    failing(),
    "Sorry",
    { text: pieces("Bye"), kind: "message" as const, body: { mood: "glad" } },
  ];
  await post("reply", inThread({ text: "One" }), root);
  const second = await say("Two");
  await say("Three");
  const { problems } = run(bot, () => results.shift());
  const answers = await answersUpTo("Bye", bot);
  expect(answers.map((entry) => [textOf(entry), entry.target, threadOf(entry)])).toEqual([
    ["Ask me", undefined, null],
    [long, root, root],
    ["The rest", root, root],
    ["Sorry", second, null],
    ["Bye", undefined, null],
  ]);
  expect(answers.at(-1)!.body).toMatchObject({ mood: "glad", streamed: { end: "finished" } });
  expect(problems).toMatchObject(Array(2).fill({ outcome: "retrying", error: { message: "no model" } }));
});

test("a streamed answer waits for slow mode, and a question that is deleted behind it is skipped", async () => {
  const [bot, heard] = [await createBot(ada, room), [] as string[]];
  const [, secret] = [await say("First"), await say("Secret"), await say("Last")];
  await ada.auth.request("PATCH", `/v1/rooms/${room}`, { slow_mode_s: 1 });
  async function* long() {
    await post("deletion", {}, secret);
    yield `${"x".repeat(16_000)}\nThe rest`;
  }
  run(bot, ({ text }) => (heard.push(text) === 1 ? long() : null));
  await answersUpTo("The rest", bot);
  await until(() => heard.includes("Last"), "the last question");
  expect(heard).toEqual(["First", "Last"]);
});
