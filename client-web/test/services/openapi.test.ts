/** `/v1/openapi.json` in the hands of a validator and of two generators, whose clients are in `tests/openapi/`. */
import { execFile } from "node:child_process";
import { cpSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { afterAll, beforeAll, expect, test } from "vitest";
import { Server } from "../server.js";
import { PASSWORD } from "../users.js";

const root = (path: string) => fileURLToPath(new URL(`../../../${path}`, import.meta.url));
let server: Server;
let tools = "";

/** Runs a program in the server's folder, and gives what it prints. */
async function run(program: string, ...options: string[]): Promise<string> {
  const env = { ...process.env, PYTHONPATH: tools && join(tools, "python"), no_proxy: "127.0.0.1" };
  const failed = (error: Error & { stdout: string }) => Promise.reject(new Error(`${error.message}\n${error.stdout}`));
  return (await promisify(execFile)(program, options, { cwd: server.folder, env, timeout: 100_000 }).catch(failed)).stdout.trim();
}

beforeAll(async () => {
  server = await new Server().start();
  tools = (await promisify(execFile)(root("scripts/openapi-tools"))).stdout.trim();
  cpSync(root("tests/openapi"), server.folder, { recursive: true });
  symlinkSync(join(tools, "node_modules"), join(server.folder, "node_modules"));
  writeFileSync(join(server.folder, "openapi.json"), await (await fetch(`${server.url}/v1/openapi.json`)).text());
});
afterAll(async () => server?.stop());

test.concurrent("a validator accepts the document", async () => {
  expect(await run("python3", "-m", "openapi_spec_validator", "openapi.json")).toBe("openapi.json: OK");
});

test.concurrent("a generated TypeScript client compiles and sends a message", async () => {
  await run("node_modules/.bin/openapi-typescript", "openapi.json", "--output", "rookery.ts");
  await run("node_modules/.bin/tsc", "--strict", "--skipLibCheck", "--target", "es2022", "--module", "nodenext", "chat.ts");
  expect(await run("node", "chat.js", server.url, "ida", PASSWORD)).toBe("Hello from TypeScript");
});

test.concurrent("a generated Python client compiles and sends a message with a file", async () => {
  const options = ["--path", "openapi.json", "--config", "python.yml", "--meta", "none", "--fail-on-warning"];
  await run("python3", "-m", "openapi_python_client", "generate", ...options);
  expect(await run("python3", "chat.py", server.url, "joan", PASSWORD)).toBe("Hello from Python\nA plan");
});
