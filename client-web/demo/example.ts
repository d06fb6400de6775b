/**
 * A product of `examples/`, with a temporary server, an API key and sample accounts. Its `backend.ts` runs in its own folder, reads
 * `ROOKERY_URL`, `ROOKERY_KEY` and `PORT`, and prints `http://127.0.0.1:PORT` when it is ready.
 */
import { spawn, type ChildProcess } from "node:child_process";
import { join } from "node:path";
import { Rookery } from "@rookery/sdk";
import { build } from "esbuild";
import { root } from "../test/readmes.js";
import { freePort, Server, until } from "../test/server.js";
import { DEMO_PASSWORD } from "./team.js";

/** `staff` has display names by user names. The first account is the server's administrator. */
export const EXAMPLES = {
  marketplace: { backend: "market", title: "Marketplace", staff: {} },
  "support-desk": { backend: "desk", title: "Ridgeline", staff: { mara: "Mara Lindqvist", tomas: "Tomás Ferreira" } },
};
export type ExampleName = keyof typeof EXAMPLES;

/** See the top of this file. */
export class Example {
  /** The product's origin. */
  url = "";
  key = "";
  /** What the backend has printed. */
  output = "";
  readonly #settings: Record<string, string> = { ROOKERY__WEBHOOKS__ALLOWED_NETWORKS: "127.0.0.1/32" };
  readonly server = new Server(this.#settings);
  #backend: ChildProcess | undefined;

  constructor(
    private readonly name: ExampleName,
    private readonly print: (text: string) => void = () => {},
  ) {}

  async start(): Promise<this> {
    const { backend, title } = EXAMPLES[this.name];
    this.url = this.#settings["ROOKERY__LISTEN__ORIGINS"] = `http://127.0.0.1:${await freePort()}`;
    await (await this.server.start()).serveDist();
    this.key = String(this.server.admin(["create-key", backend, "--display-name", title])[0]!["key"]);
    await this.#createStaff();
    await this.#startBackend();
    return this;
  }

  async stop(): Promise<void> {
    this.#backend?.kill();
    await this.server.stop();
  }

  async #createStaff(): Promise<void> {
    const { backend, title, staff } = EXAMPLES[this.name];
    for (const [at, [name, display_name]] of Object.entries<string>(staff).entries()) {
      const client = new Rookery({ server: this.server.url });
      await client.register({
        name,
        display_name,
        password: DEMO_PASSWORD,
        ...(at === 0 && { setup_token: await this.server.setupToken() }),
      });
      if (at === 0) await client.auth.request("PATCH", "/v1/admin/settings", { name: title });
      client.close();
      this.server.admin(["add-staff", backend, name]);
    }
  }

  async #startBackend(): Promise<void> {
    const [cwd, outfile] = [join(root, "examples", this.name), join(this.server.folder, "backend.mjs")];
    const alias = { "@rookery/sdk/backend": join(root, "client-web/sdk/src/backend/index.ts") };
    await build({ entryPoints: [join(cwd, "backend.ts")], outfile, alias, bundle: true, platform: "node", format: "esm" });
    const env = { ROOKERY_URL: this.server.page, ROOKERY_KEY: this.key, PORT: new URL(this.url).port };
    const child = (this.#backend = spawn(process.execPath, [outfile], { cwd, env }));
    for (const stream of [child.stdout, child.stderr])
      stream
        .setEncoding("utf8")
        .on("data", this.print)
        .on("data", (text: string) => (this.output += text));
    await until(() => {
      if (child.exitCode !== null) throw new Error(`the backend has exited:\n${this.output}`);
      return this.output.includes(this.url);
    }, "the backend's URL");
  }
}
