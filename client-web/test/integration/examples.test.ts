/** The bots in `examples/`, as a reader would run them, against the real server. */
import { spawn, type ChildProcess } from "node:child_process";
import { existsSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { afterAll, beforeAll, expect, test } from "vitest";
import type { Entry } from "@rookery/sdk";
import { binary, Server, until, WITHOUT_LIMITS } from "../server.js";
import { connectUser, fill } from "../users.js";
import { createBot } from "./botaccounts.js";

const here = (path: string) => fileURLToPath(new URL(path, import.meta.url));
const rustBot = process.env["ROOKERY_EXAMPLE_BOT"] ?? join(dirname(binary), "examples/bot");
const bots: [name: string, command: string, args: string[]][] = [
  ["the bot in Rust", rustBot, []],
  // As `npm run echo-bot` does, but without npm between the test and the bot.
  [
    "the echo bot in TypeScript",
    here("../../node_modules/.bin/vite-node"),
    ["--config", "vitest.config.ts", "../examples/echo-bot.ts", "--"],
  ],
];

let server: Server;
let users = 0;
beforeAll(async () => {
  server = await new Server(WITHOUT_LIMITS).start();
});
afterAll(async () => server?.stop());

/** Starts a bot, and waits until it says that it is ready. */
async function start(command: string, args: string[], token: string): Promise<ChildProcess> {
  const env = { ...process.env, ROOKERY_TOKEN: token };
  const bot = spawn(command, args, { cwd: here("../.."), env, stdio: ["ignore", "pipe", "inherit"], detached: true });
  let output = "";
  bot.stdout!.on("data", (chunk: Buffer) => void (output += chunk.toString()));
  await until(() => output.includes("Ctrl C stops") || bot.exitCode !== null, "the bot");
  expect(bot.exitCode, output).toBe(null);
  return bot;
}

/** Presses Ctrl C, which reaches the whole process group, and returns the exit code or the signal that has ended the bot. */
async function interrupt(bot: ChildProcess): Promise<number | string | null> {
  if (bot.exitCode !== null) return bot.exitCode;
  const exited = new Promise<number | string | null>((resolve) => bot.once("exit", (code, signal) => resolve(code ?? signal)));
  process.kill(-bot.pid!, "SIGINT");
  return exited;
}

const answer = (bot: ChildProcess, text: unknown) => `Process ${bot.pid} heard: ${text}`;

test.each(bots)("%s answers each message once, also after a restart of the server", async (name, command, args) => {
  if (!existsSync(command)) throw new Error(`no bot at ${command}: cargo build --package rookery-client --examples`);
  const user = await connectUser(server, `user-${++users}`);
  const room = (await user.rest.createRoom({ name, visibility: "public" })).id;
  user.open(room);
  user.send(room, "before the bot came");
  await until(() => user.timeline(room).entries.some((entry) => entry.kind === "message"), "the first message");

  const bot = await start(command, [...args, server.url, room], (await createBot(user, room)).token);
  const said = (kind: string): Entry[] => user.timeline(room).entries.filter((entry) => entry.kind === kind);
  const answers = () => said("reply").map((entry) => [entry.target, entry.body?.["text"]]);
  const expected = () =>
    said("message")
      .slice(1)
      .map((entry) => [entry.seq, answer(bot, entry.body?.["text"])]);

  user.send(room, "one");
  await until(() => answers().length === 1, "the first answer");
  await server.kill();
  await server.start();
  user.send(room, "two");
  user.send(room, "three");
  await until(() => answers().length >= 3, "the answers after the restart", 60_000);

  expect(await interrupt(bot)).toBe("SIGINT");
  expect(said("message")).toHaveLength(4);
  expect(answers()).toEqual(expected());
  user.close();
});

test("the echo bot answers 1,000 messages that came while it was away, in order, also if the server restarts meanwhile", async () => {
  const [, command, args] = bots[1]!;
  const user = await connectUser(server, "patient");
  const room = (await user.rest.createRoom({ name: "Backlog", visibility: "public" })).id;
  const after = await fill(user, room, ["before the bot came"]);
  const { token } = await createBot(user, room);
  const texts = Array.from({ length: 1_000 }, (_, n) => `message ${n}`);
  await fill(user, room, texts);

  const bot = await start(command, [...args, server.url, room], token);
  const answers: unknown[] = [];
  try {
    for await (const { kind, body } of user.entries(room, after, { signal: AbortSignal.timeout(90_000) })) {
      if (kind !== "reply") continue;
      if (answers.push(body?.["text"]) === 100) await server.kill().then(() => server.start());
      if (answers.length === texts.length) break;
    }
  } finally {
    expect(await interrupt(bot)).toBe("SIGINT");
  }
  expect(answers).toEqual(texts.map((text) => answer(bot, text)));
  expect((await user.rest.entries(room)).entries.at(-1)).toMatchObject({ kind: "reply", body: { text: answer(bot, texts.at(-1)) } });
  user.close();
});
