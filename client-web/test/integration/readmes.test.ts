/**
 * Every code block of every README is run by a test. Examples for Node run here, those for pages in `browser/page.test.ts`, those in Rust
 * in `node/tests/black_box/rust_sdk/readme.rs`. `make readme-test` sets `ROOKERY_TEST_LONG`: then the commands that take long run, too.
 */
import { execFile, spawn } from "node:child_process";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { ADDRESS, blocks, blocksOf, examples, isScript, root, type Block, type Example } from "../readmes.js";
import { Server, until } from "../server.js";
import { connectUser } from "../users.js";
import { createBot } from "./botaccounts.js";

/** Longest time of a command that compiles the server. */
const BUILD_MS = 3_600_000;
const INSTALL = "npm install ../rookery/client-web/sdk";

/** Commands that something else runs: its file, and what that has to contain. */
const RUN_ELSEWHERE: Record<string, [file: string, text: string]> = {
  "make test": [".ci/run", "make test\n"],
  "npm ci": ["Makefile", "npm ci"],
  "npm run build": ["Makefile", "npm run build"],
  "npm run build:sdk": ["client-web/package.json", '"test:browser": "npm run build:sdk'],
  "npm run check": ["Makefile", "npm run check"],
  "npm test": ["tests/runner/src/vitest.rs", 'script: "test"'],
  "npm run test:integration": ["tests/runner/src/vitest.rs", '"test:integration"'],
  "npm run test:services": ["tests/runner/src/vitest.rs", '"test:services"'],
  "npm run test:browser": ["tests/runner/src/vitest.rs", '"test:browser"'],
  "npm run test:firefox": ["Makefile", "npm run test:firefox"],
  "npm run test:webkit": ["Makefile", "npm run test:webkit"],
  "npm run bench -- test/measure/list.ts": ["scripts/bench", "$web test/measure/list.ts"],
  "npm install ./rookery-sdk-0.5.0.tgz": ["client-web/test/integration/install.test.ts", "packed@file:"],
  "npm install git+https://git.example.org/rookery.git": ["client-web/test/integration/install.test.ts", "cloned@git+file:"],
};

/** Commands that run until Ctrl C: where, after which other one, and what they print when they are ready. An address has to answer. */
const SERVING: Record<string, { folder: string; after?: string; ready: RegExp }> = {
  "make run": { folder: ".", ready: /http:\/\/127\.0\.0\.1:\d+/ },
  "ROOKERY__LISTEN__ORIGINS=http://127.0.0.1:8000 make run": { folder: ".", ready: /http:\/\/127\.0\.0\.1:(?!8000\b)\d+/ },
  "rookery-0.5.0-linux-x86_64/rookery serve": {
    folder: "target/dist",
    after: "tar xzf rookery-0.5.0-linux-x86_64.tar.gz",
    ready: /http:\/\/127\.0\.0\.1:\d+/,
  },
  "npm run dev": { folder: "client-web", ready: /http:\/\/localhost:\d+/ },
  "python3 -m http.server 8000 --bind 127.0.0.1": { folder: ".", ready: /http:\/\/127\.0\.0\.1:\d+/ },
  [`ROOKERY_TOKEN=TOKEN npm run echo-bot -- ${ADDRESS} ID`]: { folder: "client-web", ready: /Ctrl C stops/ },
  [`ROOKERY_TOKEN=TOKEN cargo run --package rookery-client --example bot -- ${ADDRESS} ID`]: { folder: ".", ready: /Ctrl C stops/ },
};

const read = (path: string) => readFileSync(join(root, path), "utf8");
const commandsOf = ({ code }: Block) =>
  code
    .split("\n")
    .flatMap((line) => line.replace(/\s+#.*/, "").split(" && "))
    .filter((command) => !/^(|cd client-web|cd \.\.)$/.test(command));

/** The README's first message with `curl`. */
const isFirstMessage = ({ readme, code }: Block) => readme === "README.md" && code.startsWith(`api=${ADDRESS}/v1\n`);

/** What no test runs of a block. */
function notRun(block: Block): string[] {
  const { readme, language, code } = block;
  if (isScript(block) || isFirstMessage(block) || language === "rust" || language === "mermaid") return [];
  // The form of a record: prose.
  if (readme === "docs/internals/decisions/README.md" && language === "") return [];
  // The test of the Rust examples builds them with the first manifest of their README.
  const manifest = blocksOf("", read("client/README.md")).find((one) => one.language === "toml")!.code;
  if (language === "toml") return code.split("\n").filter((line) => !manifest.includes(line));
  if (language !== "sh") return [code];
  return commandsOf(block).filter((command) => {
    const [file, text] = RUN_ELSEWHERE[command] ?? [];
    const isRunHere = command === INSTALL || command in SERVING || Object.values(SERVING).some(({ after }) => after === command);
    return !isRunHere && !(file && read(file).includes(text!));
  });
}

const folder = mkdtempSync(join(tmpdir(), "rookery-readmes-"));
const project = join(folder, "hello");
/** A reader has nothing of what npm and Vitest have set. */
const env = {
  ...Object.fromEntries(
    Object.entries(process.env).filter(([name]) => !/^(npm_(?!config_registry)|NODE_(OPTIONS|ENV)$|VITEST|ROOKERY|MAKE)/.test(name)),
  ),
  npm_config_audit: "false",
  npm_config_fund: "false",
  NO_COLOR: "1",
  PYTHONUNBUFFERED: "1",
};
let server: Server;

async function run(cwd: string, command: string, ...args: string[]): Promise<{ stdout: string; stderr: string }> {
  return promisify(execFile)(command, args, { cwd, env, timeout: 100_000 }).catch((error: Error & { stdout: string }) => {
    throw new Error(error.message + error.stdout);
  });
}

beforeAll(async () => {
  symlinkSync(root, join(folder, "rookery"));
  mkdirSync(project);
  // Otherwise npm looks for a project in the folders above.
  writeFileSync(join(project, "package.json"), "{}");
  [server] = await Promise.all([new Server().start(), run(project, "sh", "-c", INSTALL)]);
});
afterAll(async () => {
  await server?.stop();
  rmSync(folder, { recursive: true, force: true });
});

test("no README has a code block that no test runs", () => {
  expect(blocks().length).toBeGreaterThan(15);
  expect(blocks().flatMap((block) => notRun(block).map((what) => `${block.readme}: ${what}`))).toEqual([]);
  const unknown = blocksOf("README.md", "* A list\n  ```sh\n  make run && curl localhost\n  ```\n\n~~~python\nprint()\n~~~\n");
  expect(unknown.flatMap(notRun)).toEqual(["curl localhost", "print()\n"]);
});

test("the first message with curl prints what it says", async () => {
  const { code } = blocks().find(isFirstMessage)!;
  const prints = [...code.matchAll(/# prints: (.*)/g)].map(([, line]) => `${line}\n`);
  // The other examples register "ada" on the same server.
  const script = code.replace(ADDRESS, server.url).replace('"ada"', '"ada-curl"');
  expect(await run(project, "sh", "-ec", script)).toEqual({ stdout: prints.join(""), stderr: "" });
});

test("the examples have strict types", async () => {
  const files = examples(ADDRESS).map(({ program }, at) => {
    writeFileSync(join(project, `example-${at}.mts`), program);
    return `example-${at}.mts`;
  });
  const strict = ["--strict", "--noUncheckedIndexedAccess", "--exactOptionalPropertyTypes", "--skipDefaultLibCheck"];
  await run(
    project,
    join(root, "client-web/node_modules/.bin/tsc"),
    "--noEmit",
    "--module",
    "nodenext",
    "--target",
    "es2022",
    ...strict,
    ...files,
  );
});

describe("in Node", () => {
  const forNode = examples(ADDRESS).filter(({ isForPage }) => !isForPage);
  let runs = 0;
  async function check({ program, prints }: Example): Promise<void> {
    const file = `hello-${++runs}.mjs`;
    writeFileSync(join(project, file), program.replaceAll(ADDRESS, server.url));
    expect(prints.length).toBeGreaterThan(0);
    expect(await run(project, process.execPath, file)).toEqual({ stdout: `${prints.join("\n")}\n`, stderr: "" });
  }
  test("the first example works alone", () => check(forNode[0]!));
  test.concurrent.each(forNode)("$name prints what it says, and ends", check);
});

if (process.env["ROOKERY_TEST_LONG"])
  test.each(Object.entries(SERVING))(
    "%s gets ready",
    async (command, { folder: where, after, ready }) => {
      const owner = await connectUser(server, `owner-${Object.keys(SERVING).indexOf(command)}`);
      const room = await owner.rest.createRoom({ name: "Engines", visibility: "public" });
      const { token } = await createBot(owner, room.id);
      owner.close();
      // Free ports, and data that is removed afterwards.
      const line = command
        .replace(`${ADDRESS} ID`, `${server.url} ${room.id}`)
        .replace("=TOKEN", `=${token}`)
        .replace("http.server 8000", "http.server 0");
      const data = mkdtempSync(join(folder, "data-"));
      const child = spawn("sh", ["-c", after ? `${after} && ${line}` : line], {
        cwd: join(root, where),
        detached: true,
        stdio: ["ignore", "pipe", "pipe"],
        env: { ...env, ROOKERY__LISTEN__ADDRESS: "127.0.0.1:0", ROOKERY__STORE__FOLDER: data, DATA: data },
      });
      const ended = new Promise((resolve) => child.once("close", resolve));
      let [stdout, stderr] = ["", ""];
      child.stdout.on("data", (chunk: Buffer) => void (stdout += chunk.toString()));
      child.stderr.on("data", (chunk: Buffer) => void (stderr += chunk.toString()));
      try {
        await until(() => ready.test(stdout) || child.exitCode !== null, "the output", BUILD_MS);
        expect(child.exitCode, stdout + stderr).toBe(null);
        const [said] = ready.exec(stdout)!;
        if (said.startsWith("http")) expect((await fetch(said)).status).toBe(200);
      } finally {
        if (child.exitCode === null) process.kill(-child.pid!, "SIGINT");
        await ended;
      }
    },
    BUILD_MS + 60_000,
  );
