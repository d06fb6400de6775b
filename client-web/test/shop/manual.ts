/** The code blocks of the manual's pages about backends, and the processes that a reader makes of them. */
import { execFileSync, spawn, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { copyFileSync, mkdtempSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { delimiter, join } from "node:path";
import { build } from "esbuild";
import { python } from "../python.js";
import { ADDRESS, blocksOf, root } from "../readmes.js";
import { binary, until, type Server } from "../server.js";

export type Language = "TypeScript" | "Python";

const PAGES = ["docs/start/chat-in-your-product.md", "docs/build/embedding.md", "docs/build/streaming.md"];
export const printed = PAGES.flatMap((page) => blocksOf(page, readFileSync(join(root, page), "utf8")));
const find = (language: string, text: string): string =>
  printed.find((block) => block.language === language && block.code.includes(text))!.code;

export const manual = {
  tutorial: { serve: find("sh", "rookery serve"), shop: find("js", "createServer"), start: find("sh", "npm install") },
  createKey: find("sh", "create-key"),
  backend: { TypeScript: find("ts", "new Backend"), Python: find("python", "Backend(") },
  assistant: { TypeScript: find("ts", "openai"), Python: find("python", "openai") },
  page: find("html", "<rookery-chat"),
  token: { TypeScript: find("ts", "SignJWT"), Python: find("python", "jwt.encode") },
  receiver: find("ts", "verifyWebhook"),
};

/** Runs the manual's command, and returns the key. */
export function createKey({ folder }: Server): string {
  symlinkSync(binary, join(folder, "rookery"));
  const env = { PATH: folder + delimiter + process.env["PATH"], ROOKERY__STORE__FOLDER: join(folder, "data") };
  return execFileSync("sh", ["-ec", `${manual.createKey}printenv ROOKERY_KEY`], { env, encoding: "utf8" }).trim();
}

/** Writes `backend` and `shop` into a project. Only the server's address is replaced. */
export function writeBackend(project: string, language: Language, server: Server, code = manual.backend[language]): void {
  const ending = language === "Python" ? "py" : "ts";
  writeFileSync(join(project, `backend.${ending}`), code.replace(ADDRESS, server.url));
  copyFileSync(join(root, `client-web/test/shop/shop.${ending}`), join(project, `shop.${ending}`));
}

/** A folder with this code as the shop's backend. One file of JavaScript starts faster than a package. */
export async function createProject(server: Server, language: Language, code?: string): Promise<string> {
  const project = mkdtempSync(join(server.folder, "shop-"));
  writeBackend(project, language, server, code);
  if (language === "Python") return project;
  writeFileSync(join(project, "package.json"), '{ "type": "module" }');
  await build({
    entryPoints: [join(project, "backend.ts")],
    outdir: project,
    bundle: true,
    platform: "node",
    format: "esm",
    alias: { "@rookery/sdk/backend": join(root, "client-web/sdk/src/backend/index.ts") },
    nodePaths: [join(root, "client-web/node_modules")],
  });
  return project;
}

/** A process of the shop. One in TypeScript has to be compiled to `backend.js` first. */
export class Shop {
  output = "";
  readonly #child: ChildProcess;
  readonly #closed: Promise<unknown[]>;

  constructor(project: string, language: Language, env: Record<string, string>, isWebApp = true) {
    // Optimising the HTTP parser would take most of the CPU of a short life.
    const [command, ...args] =
      language === "Python"
        ? [python(), "-u", ...(isWebApp ? ["-m", "flask", "--app", "backend", "run", "--port", "0"] : ["backend.py"])]
        : [process.execPath, "--liftoff-only", "backend.js"];
    this.#child = spawn(command!, args, { cwd: project, env, stdio: ["ignore", "pipe", "pipe"] });
    this.#closed = once(this.#child, "close");
    for (const stream of [this.#child.stdout!, this.#child.stderr!])
      stream.on("data", (chunk: Buffer) => void (this.output += chunk.toString()));
  }

  /** Waits until it listens. */
  url(): Promise<string> {
    return until(() => {
      if (this.#child.exitCode !== null) throw new Error(`the shop has exited:\n${this.output}`);
      return /Running on (http:\S+)\s/.exec(this.output)?.[1];
    }, "the shop's URL");
  }

  /** Returns whether it was still running. */
  async kill(): Promise<boolean> {
    this.#child.kill("SIGKILL");
    return (await this.#closed)[1] === "SIGKILL";
  }
}
