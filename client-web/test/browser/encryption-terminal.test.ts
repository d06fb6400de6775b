/**
 * Browsers and terminals in one encrypted room, as one story: each test goes on where the one before has ended.
 * `ROOKERY_MISSED_COMMITS=1000` makes the longest absence.
 */
import { spawn, type ChildProcess } from "node:child_process";
import { randomBytes } from "node:crypto";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { sunrise } from "../../demo/pictures.js";
import { newDevice, registerWithKeys, type KeyDevice } from "../keyusers.js";
import { binary, Server, until, WITHOUT_LIMITS } from "../server.js";
import { PASSWORD } from "../users.js";
import { compareNumbers, confirmDevice, openRoom, setUp, signIn, unlockWithDevice } from "./encrypting.js";
import { Person } from "./person.js";

const COMMITS = Number(process.env["ROOKERY_MISSED_COMMITS"] ?? 20);

let server: Server;
let ada: Terminal, gracesTerminal: Terminal, grace: Person, carol: KeyDevice;
let room: string, adasCode: string, gracesCode: string;
const browsers: Person[] = [];
const processes: ChildProcess[] = [];

/** One sign-in of the terminal client. */
class Terminal {
  private readonly folder = join(server.folder, `terminal-${processes.length}`);

  static async signIn(name: string, ...options: string[]): Promise<Terminal> {
    const terminal = new Terminal();
    await terminal.run(["login", server.url, "--name", name, ...options], PASSWORD);
    return terminal;
  }

  start(command: string[]) {
    const child = spawn(binary, command, { env: { ROOKERY_CLIENT_FOLDER: this.folder } });
    processes.push(child);
    let output = "";
    for (const stream of [child.stdout, child.stderr]) stream.on("data", (text) => (output += text));
    const exit = new Promise((resolve) => child.on("close", resolve));
    return {
      exit,
      type: (line: string) => child.stdin.write(`${line}\n`),
      prints: async (pattern: RegExp) => (await until(() => pattern.exec(output), `${pattern} from ${command.join(" ")}`))[0],
      /** Gives the last answers, and returns all that it has printed. */
      async finish(...answers: string[]) {
        child.stdin.end(answers.map((line) => `${line}\n`).join(""));
        expect(await exit, output).toBe(0);
        return output;
      },
    };
  }

  run(command: string[], ...answers: string[]): Promise<string> {
    return this.start(command).finish(...answers);
  }
}

async function browser(name: string): Promise<Person> {
  browsers.push(await Person.arrive(name, server.page));
  return browsers.at(-1)!;
}

/** Each reads what the other writes. */
async function talk(terminal: Terminal, person: Person, topic: string): Promise<void> {
  await terminal.run(["send", room, `${topic} from the terminal`]);
  await person.hears(`${topic} from the terminal`);
  await person.say(`${topic} from the browser`);
  await person.hears(`${topic} from the browser`);
  expect(await terminal.run(["history", room])).toContain(`${topic} from the browser`);
}

beforeAll(async () => {
  server = await (await new Server(WITHOUT_LIMITS).start()).serveDist();
  [ada, grace, carol] = await Promise.all([Terminal.signIn("ada", "--register"), browser("grace"), newDevice(server)]);
  await Promise.all([grace.register(), registerWithKeys(carol, "carol")]);
});
afterAll(async () => {
  for (const child of processes) child.kill();
  await Promise.all([carol.rookery.close(), ...browsers.map((person) => person.leave())]);
  await server.stop();
});

test("a browser joins the room of a terminal, and both show the same safety number", async () => {
  adasCode = /recovery code:\s+(.+)/.exec(await ada.run(["encrypt", "Plans", "--create"], "yes", "yes"))![1]!;
  room = JSON.parse(await ada.run(["rooms", "--json"])).id;
  await ada.run(["invite", room, "grace"]);
  await openRoom(grace, room, true);
  gracesCode = await setUp(grace);
  await talk(ada, grace, "Hello");
  const shown = await ada.run(["trust", room, "grace"], "yes");
  expect(shown.match(/\d{5}/g)!.join(" ")).toBe(await compareNumbers(grace, "ada"));
});

test("they exchange files", async () => {
  const { page } = grace;
  const path = join(server.folder, "sunrise.png");
  writeFileSync(path, sunrise());
  await ada.run(["send", room, "A picture", "--file", path]);
  await until(
    () =>
      grace
        .stored("A picture")
        .locator("img")
        .evaluateAll((all) => all.some((one) => (one as HTMLImageElement).naturalWidth === 900)),
    "the picture",
  );

  const buffer = randomBytes(200_000);
  await page.locator(".composer input[type=file]").setInputFiles({ name: "plan.bin", mimeType: "application/octet-stream", buffer });
  await page.getByRole("button", { name: "Remove plan.bin" }).waitFor();
  await grace.say("A plan");
  const seq = await grace.stored("A plan").getAttribute("data-seq");
  const saved = await ada.run(["download", room, seq!, "--to", server.folder]);
  expect(readFileSync(saved.trim()).equals(buffer)).toBe(true);
});

test(`both go on after a join, ${COMMITS} missed commits and a removal`, { timeout: 60_000 + COMMITS * 600 }, async () => {
  await ada.run(["invite", room, "carol"]);
  await carol.rookery.rest.join(room);
  await grace.page.goto("about:blank");
  for (let commit = 0; commit < COMMITS; commit++) await carol.keys.renew(room);
  await carol.rookery.rest.leave(room);
  await grace.page.goto(`${grace.url}#/room/${room}`);
  await talk(ada, grace, "Back");
  expect(await ada.run(["trust", room])).not.toContain("carol");
});

test("a browser confirms a new terminal, which then has everything", async () => {
  gracesTerminal = await Terminal.signIn("grace");
  const tail = gracesTerminal.start(["tail", room, "--after", "0"]);
  await tail.prints(/waiting: .*rookery keys/);
  const request = gracesTerminal.start(["keys", "request"]);
  await confirmDevice(grace, () => request.prints(/\d{3} ?\d{3}/));
  await request.finish("yes");
  await tail.prints(/Hello from the terminal[^]*Back from the browser/);
});

test("a terminal confirms a new browser, and signs it out when it is lost", async () => {
  const phone = await browser("ada");
  await signIn(phone);
  await openRoom(phone, room);
  await unlockWithDevice(phone, async (digits) => {
    const approval = ada.start(["keys", "approve"]);
    approval.type("1");
    await approval.finish(await digits());
  });
  await phone.hears("Back from the browser");
  expect(await ada.run(["keys", "sign-out"], "1", adasCode)).toContain("Signed out in 1 of 1 room.");
  await phone.page.getByRole("button", { name: "Sign in" }).first().waitFor();
  await talk(ada, grace, "Without the phone");
});

test("the recovery code of a browser opens a terminal, which signs out a lost one", async () => {
  const spare = await Terminal.signIn("grace");
  await spare.run(["keys", "recover"], gracesCode);
  await spare.start(["tail", room, "--after", "0"]).prints(/Hello from the terminal[^]*Without the phone from the browser/);
  await spare.run(["keys", "sign-out"], "2", gracesCode);
  expect(await gracesTerminal.start(["history", room]).exit).toBe(3);
  gracesTerminal = spare;
  await talk(spare, grace, "Recovered");
  expect(await ada.run(["history", room])).toContain("Recovered from the terminal");
});

test("a terminal with new keys restarts encryption, and another one asks whether to go on with it", async () => {
  await ada.run(["keys", "reset"], "yes", "yes");
  expect(await ada.start(["send", room, "Too early"]).exit).toBe(7);
  expect(await ada.run(["trust", room], "yes")).toMatch(/Who gets the new keys: .*@grace/);
  expect(await gracesTerminal.run(["trust", room], "2", "yes")).toContain("@ada: has new keys");
  await gracesTerminal.run(["send", room, "Without Ada"]);

  await ada.run(["trust", room], "yes");
  expect(await gracesTerminal.run(["trust", room], "1")).toMatch(/has let these people in: @ada[^]*@ada: has the keys/);
  await talk(ada, grace, "Restarted");
  expect(await ada.run(["history", room])).not.toContain("Without Ada");
});
