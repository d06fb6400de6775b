/**
 * Two copies of the example bot are killed at random moments while people send: each message gets exactly one answer.
 * `BOT_KILLS` says how often, and `BOT_SEED` repeats the choices of a run.
 */
import { spawn, type ChildProcess } from "node:child_process";
import { randomInt } from "node:crypto";
import { once } from "node:events";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { build } from "vite";
import { afterAll, beforeAll, expect, test } from "vitest";
import { textOf, type Entry, type Id, type Rookery } from "@rookery/sdk";
import { seeded } from "../seeded.js";
import { Server, until, WITHOUT_LIMITS } from "../server.js";
import { connectUser, fill } from "../users.js";
import { createBot } from "./botaccounts.js";

const KILLS = Number(process.env["BOT_KILLS"] ?? 12);
const SEED = Number(process.env["BOT_SEED"] ?? randomInt(1, 2 ** 31 - 1));
/** Messages that come while no bot runs: at least more than a resume and a page of the history bring. */
const MISSED = Math.max(KILLS, 320);
/** A copy lives for up to so many messages: twice as many as lie between two saves of its position. */
const LIFE_MESSAGES = 40;
/** People send slowly while the bot is this far behind. */
const BACKLOG = 50;

const here = (path: string) => fileURLToPath(new URL(path, import.meta.url));

let server: Server;
const running = new Set<ChildProcess>();
/** How often the handler has run for each key. */
const handled = new Map<string, number>();

beforeAll(async () => {
  server = await new Server({ ...WITHOUT_LIMITS, ROOKERY__PREVIEWS__ENABLED: "false" }).start();
  // One file starts many times faster than sources that are compiled at each start.
  await build({
    configFile: false,
    logLevel: "error",
    resolve: { alias: { "@rookery/sdk/bot": here("../../sdk/src/bot.ts"), "@rookery/sdk": here("../../sdk/src/index.ts") } },
    build: {
      ssr: here("../../../examples/echo-bot.ts"),
      target: "node26",
      outDir: join(server.folder, "bot"),
      rolldownOptions: { output: { entryFileNames: "bot.mjs", codeSplitting: false } },
    },
  });
});
afterAll(async () => {
  for (const child of running) child.kill("SIGKILL");
  await server?.stop();
});

/** One process of the bot. */
class Copy {
  readonly keys: string[] = [];
  errors = "";
  readonly ended: Promise<unknown[]>;
  readonly #child: ChildProcess;
  #heard = () => {};

  constructor(room: Id, token: string) {
    // Optimising the HTTP parser would take most of the CPU of so short a life.
    const args = ["--liftoff-only", join(server.folder, "bot/bot.mjs"), server.url, room];
    this.#child = spawn(process.execPath, args, { env: { ROOKERY_TOKEN: token }, stdio: ["ignore", "pipe", "pipe"] });
    running.add(this.#child);
    this.ended = once(this.#child, "close").finally(() => running.delete(this.#child));
    this.#child.stderr!.on("data", (chunk: Buffer) => void (this.errors += chunk.toString()));
    createInterface(this.#child.stdout!).on("line", (line) => {
      const [, key] = /^handling (.*)/.exec(line) ?? [];
      if (!key) return;
      this.keys.push(key);
      handled.set(key, (handled.get(key) ?? 0) + 1);
      this.#heard();
    });
  }

  /** Waits until `holds`, which is asked whenever the handler has begun. */
  async until(holds: () => boolean): Promise<void> {
    const held = new Promise<void>((resolve) => (this.#heard = () => holds() && resolve())());
    if (await Promise.race([held, this.ended])) throw new Error(`the bot has ended: ${this.errors}`);
  }

  async kill(): Promise<void> {
    this.#child.kill("SIGKILL");
    expect(await this.ended, this.errors).toEqual([null, "SIGKILL"]);
  }
}

async function logOf(reader: Rookery, room: Id): Promise<Entry[]> {
  const log: Entry[] = [];
  for (;;) {
    const { entries } = await reader.rest.entries(room, { after: log.at(-1)?.seq ?? 0 }, 200);
    if (!entries.length) return log;
    log.push(...entries);
  }
}

test(
  `each message has one answer after ${KILLS} kills (BOT_SEED=${SEED})`,
  async () => {
    const [ada, bob] = [await connectUser(server, "ada"), await connectUser(server, "bob")];
    const room = (await ada.rest.createRoom({ name: "Kills", visibility: "public" })).id;
    await bob.rest.join(room);
    const bot = await createBot(ada, room, { room });
    const say = async (person: Rookery, text: string) => (await person.rest.post(room, { kind: "message", body: { text } })).seq;

    let [sent, isSending] = [0, true];
    const sending = Promise.all(
      [ada, bob].map(async (person, index) => {
        const random = seeded(SEED + index + 1);
        while (isSending) {
          await say(person, `message ${++sent}`);
          await sleep(sent - handled.size > BACKLOG ? 250 : random(20));
        }
      }),
    );

    const randoms = [seeded(SEED), seeded(SEED + 3)];
    /** Half of the kills. Two copies run at a time, so each starts while another one is at work. */
    const killCopies = () =>
      Promise.all(
        randoms.map(async (random) => {
          for (let kills = 0; kills < KILLS / 4; kills++) {
            const [copy, messages] = [new Copy(room, bot.token), random(LIFE_MESSAGES) + 1];
            if (random(8) === 0)
              await sleep(random(300)); // while it starts
            else await copy.until(() => copy.keys.length >= messages).then(() => sleep(random(8)));
            await copy.kill();
          }
        }),
      );
    await killCopies();
    await fill(
      ada,
      room,
      Array.from({ length: MISSED }, () => `missed ${++sent}`),
    );
    await killCopies();

    // Only the token ends these two. Each has to see the last message, so that one of them repeats the other's answer.
    const last = [new Copy(room, bot.token), new Copy(room, bot.token)];
    await Promise.all(last.map((copy) => copy.until(() => copy.keys.length > 0)));
    isSending = false;
    await sending;
    const end = await say(ada, "the end");
    await Promise.all(last.map((copy) => copy.until(() => copy.keys.at(-1) === `${bot.id}-${room}-${end}`)));
    await until(async () => (await ada.rest.entries(room, undefined, 1)).entries[0]?.target === end, "the last answer");
    await bot.withdraw();
    for (const copy of last) {
      expect(await copy.ended).toEqual([1, null]);
      expect(copy.errors).toContain("the token is wrong, was withdrawn or has expired");
    }

    const log = await logOf(ada, room);
    const [messages, answers] = ["message", "reply"].map((kind) => log.filter((entry) => entry.kind === kind)) as [Entry[], Entry[]];
    expect(messages).toHaveLength(sent + 1);
    expect(answers.map((answer) => `${answer.target} ${textOf(answer).replace(/^Process \d+ heard: /, "")}`)).toEqual(
      messages.map((message) => `${message.seq} ${textOf(message)}`),
    );
    expect(new Set(handled.keys())).toEqual(new Set(messages.map(({ seq }) => `${bot.id}-${room}-${seq}`)));
    const calls = [...handled.values()].reduce((sum, count) => sum + count);
    const authors = new Set(answers.map((answer) => textOf(answer).split(" ")[1])).size;
    console.log(
      `${KILLS} kills: ${messages.length} messages, ${calls} calls of the handler, ${answers.length} answers from ${authors} processes`,
    );
    ada.close();
    bob.close();
  },
  120_000 + KILLS * 2_000,
);
