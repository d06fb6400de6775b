/** Projects outside the checkout, with the SDK or the Python package installed from an archive or from a git URL. */
import { execFile } from "node:child_process";
import { cpSync, mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { python } from "../python.js";
import { root } from "../readmes.js";

export type Source = "an archive" | "a git URL";

/** What a git URL has to bring for both packages, from the root of the repository. */
const NEEDED = ["package.json", "README.md", "LICENSE", ".gitignore", "client-web/tsconfig.json", "client-web/sdk", "client-python"];
/** The tools have the build backend, so pip needs no network. */
const OFFLINE = ["--no-index", "--no-build-isolation", "--no-cache-dir", "--disable-pip-version-check"];

export async function run(cwd: string, command: string, ...args: string[]): Promise<string> {
  const env = { ...process.env, npm_config_prefer_offline: "true", npm_config_audit: "false", npm_config_fund: "false" };
  const { stdout } = await promisify(execFile)(command, args, { cwd, env }).catch((error: Error & { stdout: string }) => {
    throw new Error(error.message + error.stdout);
  });
  return stdout;
}

/** Commits the packages' sources, as they are in the checkout, to a new repository in this folder. */
export async function createRepository(folder: string): Promise<void> {
  const isBuilt = (path: string) => /\/(dist|node_modules|\.\w+_cache)$/.test(path);
  for (const path of NEEDED) cpSync(join(root, path), join(folder, path), { recursive: true, filter: (from) => !isBuilt(from) });
  const git = (...args: string[]) => run(folder, "git", "-c", "user.name=test", "-c", "user.email=test@localhost", ...args);
  await git("init", "--quiet");
  await git("add", "--all");
  await git("commit", "--quiet", "--message", "The packages");
}

/** Needs `npm run build:sdk` first. The web framework is that of the checkout. */
export async function installSdk(project: string, source: Source, repository: string): Promise<void> {
  writeFileSync(join(project, "package.json"), '{ "private": true, "type": "module" }');
  const pack = async () => `./${(await run(project, "npm", "pack", "--silent", "--ignore-scripts", join(root, "client-web/sdk"))).trim()}`;
  await run(project, "npm", "install", source === "an archive" ? await pack() : `git+file://${repository}`);
  mkdirSync(join(project, "node_modules/@types"));
  for (const name of ["hono", "@types/node"]) symlinkSync(join(root, "client-web/node_modules", name), join(project, "node_modules", name));
}

/** Into the project's folder itself, where Python looks first. */
export async function installPython(project: string, source: Source, repository: string): Promise<void> {
  const pip = (command: string, ...args: string[]) => run(project, python(), "-m", "pip", command, ...OFFLINE, ...args);
  if (source === "an archive") await pip("wheel", join(repository, "client-python"));
  const url = source === "an archive" ? "./rookery_sdk-0.5.0-py3-none-any.whl" : `git+file://${repository}#subdirectory=client-python`;
  await pip("install", "--target", ".", url);
}
