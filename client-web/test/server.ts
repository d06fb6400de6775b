/**
 * A real server in a temporary folder, that tests start, kill and start again on the same port. With the address of a
 * database in `ROOKERY_TEST_CASSANDRA` it keeps everything there, in a keyspace of its own.
 */
import { execFileSync, spawn, type ChildProcess } from "node:child_process";
import { randomBytes } from "node:crypto";
import { existsSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { createServer, type AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { Front } from "./front.js";

const here = (path: string) => fileURLToPath(new URL(path, import.meta.url));
export const binary = process.env["ROOKERY_BIN"] ? resolve(process.env["ROOKERY_BIN"]) : here("../../target/debug/rookery");
/** A debug build on a busy machine may take its time. */
const START_MS = 30_000;

/** Settings of a server that takes messages and requests as fast as it can. */
export const WITHOUT_LIMITS = Object.fromEntries(
  ["USER_SENDS", "FRAMES", "REQUESTS_PER_USER", "REQUESTS_PER_ADDRESS"].flatMap((name) =>
    [`${name}_PER_SECOND`, `${name}_BURST`].map((key) => [`ROOKERY__LIMITS__${key}`, "100000"]),
  ),
);

const database = process.env["ROOKERY_TEST_CASSANDRA"];

/** What tells a server where to keep things. */
function store(): Record<string, string> {
  if (!database) return {};
  return {
    ROOKERY__STORE__KIND: "scylla",
    ROOKERY__SCYLLA__CONTACT_POINTS: database,
    ROOKERY__SCYLLA__KEYSPACE: `web_${randomBytes(6).toString("hex")}`,
  };
}

export class Server {
  url = "";
  /** Where browsers find the web client of `dist/`, whichever build the server holds. */
  page = "";
  #front: Front | null = null;
  output = "";
  readonly folder = mkdtempSync(join(tmpdir(), "rookery-web-"));
  #child: ChildProcess | null = null;
  readonly #store = store();

  /** `port`: where it listens. Needed with a public URL, because the server says only that; otherwise any free one. */
  constructor(
    private readonly more: Record<string, string> = {},
    private readonly port = 0,
  ) {
    if (!existsSync(binary)) throw new Error(`no server at ${binary}: build it, or set ROOKERY_BIN`);
  }

  /** Starts it: on any free port first, later on the one that it had. */
  async start(): Promise<this> {
    const address = this.url ? new URL(this.url).host : `127.0.0.1:${this.port}`;
    const env = {
      PATH: process.env["PATH"] ?? "",
      ROOKERY__LISTEN__ADDRESS: address,
      ROOKERY__STORE__FOLDER: join(this.folder, "data"),
      // No link in a test may make the server fetch a page.
      ROOKERY__PREVIEWS__ENABLED: "false",
      ...this.#store,
      ...this.more,
    };
    if (!this.url && database) execFileSync(binary, ["migrate"], { env });
    const child = spawn(binary, ["serve"], { cwd: this.folder, env, stdio: ["ignore", "pipe", "pipe"] });
    this.#child = child;
    let out = "";
    const url = await new Promise<string>((resolve, reject) => {
      const timer = setTimeout(() => reject(new Error(`the server did not say where it listens:\n${this.output}`)), START_MS);
      const read = (chunk: Buffer) => {
        out += chunk.toString();
        this.output += chunk.toString();
        const found = /https?:\/\/127\.0\.0\.1:\d+/.exec(out);
        if (found) resolve(found[0]);
        if (found) clearTimeout(timer);
      };
      child.stdout!.on("data", read);
      child.stderr!.on("data", (chunk: Buffer) => void (this.output += chunk.toString()));
      child.on("exit", (code) => reject(new Error(`the server ended with ${code}:\n${this.output}`)));
    });
    this.url = this.port ? `http://127.0.0.1:${this.port}` : url;
    return this;
  }

  /** The token of the link that a server without accounts prints. Whoever registers with it becomes the administrator. */
  setupToken(): Promise<string> {
    return until(() => [...this.output.matchAll(/\/#\/setup\/(\S+)\n/g)].at(-1)?.[1], "the setup link");
  }

  /** That link, for browsers. Call `serveDist` first. */
  async setupLink(): Promise<string> {
    return `${this.page}/#/setup/${await this.setupToken()}`;
  }

  /** Runs an admin command, and gives the lines that it prints. */
  admin(command: string[], input = ""): Record<string, unknown>[] {
    const env = { ROOKERY__STORE__FOLDER: join(this.folder, "data") };
    const printed = execFileSync(binary, ["admin", ...command], { env, input, encoding: "utf8" });
    return printed
      .trim()
      .split("\n")
      .filter(Boolean)
      .map((line) => JSON.parse(line) as Record<string, unknown>);
  }

  /** Ends it as a loss of power would. */
  async kill(signal: NodeJS.Signals = "SIGKILL"): Promise<void> {
    const child = this.#child;
    if (!child || child.exitCode !== null || child.signalCode !== null) return;
    const gone = new Promise((resolve) => child.once("exit", resolve));
    child.kill(signal);
    await gone;
  }

  /** Makes a backup now. The returned function restores it, and starts the server again. */
  backUp(): () => Promise<void> {
    const file = join(this.folder, `backup-${randomBytes(4).toString("hex")}.db`);
    this.admin(["backup", file]);
    return async () => {
      await this.kill();
      rmSync(join(this.folder, "data"), { recursive: true });
      this.admin(["restore", file]);
      await this.start();
    };
  }

  /** Puts `dist/` in front of the server, if that holds another build. */
  async serveDist(): Promise<this> {
    this.page = this.url;
    const built = readFileSync(here("../dist/index.html"), "utf8");
    if ((await (await fetch(this.url)).text()) === built) return this;
    this.#front = await new Front(() => new URL(this.url), this.#path()).listen();
    await this.#front.learn();
    this.page = this.#front.url;
    return this;
  }

  /** As `serveDist`, for providers and passkeys, which work only at the public URL. Needs a `port`. */
  async serveDistAtPublicUrl(): Promise<this> {
    await this.serveDist();
    if (!this.#front) return this;
    this.more["ROOKERY__LISTEN__PUBLIC_URL"] = this.page;
    await this.kill();
    // The next start replaces the setup link.
    this.output = "";
    return this.start();
  }

  /** The path of its public URL. */
  #path(): string {
    return new URL(this.more["ROOKERY__LISTEN__PUBLIC_URL"] ?? this.url).pathname.replace(/\/$/, "");
  }

  async stop(): Promise<void> {
    this.#front?.close();
    await this.kill();
    rmSync(this.folder, { recursive: true, force: true });
  }
}

/** A port of this machine on which nothing listens. */
export async function freePort(): Promise<number> {
  const server = createServer();
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const { port } = server.address() as AddressInfo;
  await new Promise((resolve) => server.close(resolve));
  return port;
}

/** Waits until `holds`. The deadline is for a failure only. */
export async function until<T>(holds: () => T | Promise<T>, what: string, ms = 30_000): Promise<NonNullable<T>> {
  const end = Date.now() + ms;
  for (;;) {
    const value = await holds();
    if (value) return value;
    if (Date.now() > end) throw new Error(`${what} did not come`);
    await new Promise((resolve) => setTimeout(resolve, 20));
  }
}
