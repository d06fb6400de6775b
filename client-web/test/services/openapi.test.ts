/** `/v1/openapi.json` in the hands of a validator and of three generators, whose clients are in `tests/openapi/`. */
import { execFile } from "node:child_process";
import { cpSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { afterAll, beforeAll, expect, test } from "vitest";
import { Rookery } from "@rookery/sdk";
import { Backend } from "@rookery/sdk/backend";
import { Server, until } from "../server.js";
import { PASSWORD } from "../users.js";

const root = (path: string) => fileURLToPath(new URL(`../../../${path}`, import.meta.url));
let server: Server;
let tools = "";
let key = "";

/** Runs a program in the server's folder, and gives what it prints. */
async function run(program: string, ...options: string[]): Promise<string> {
  const env = {
    ...process.env,
    PYTHONPATH: tools && join(tools, "python"),
    no_proxy: "127.0.0.1",
    ROOKERY_URL: server.url,
    ROOKERY_KEY: key,
  };
  const failed = (error: Error & { stdout: string }) => Promise.reject(new Error(`${error.message}\n${error.stdout}`));
  return (await promisify(execFile)(program, options, { cwd: server.folder, env, timeout: 400_000 }).catch(failed)).stdout.trim();
}

beforeAll(async () => {
  server = await new Server({ ROOKERY__WEBHOOKS__ALLOWED_NETWORKS: "127.0.0.1/32" }).start();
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

// Compiling the generator takes over a minute.
test.runIf(process.env["ROOKERY_TEST_LONG"])(
  "the manual's commands generate a Go client for a backend with a hook",
  { timeout: 600_000 },
  async () => {
    key = server.admin(["create-key", "shop"])[0]!["key"] as string;
    await run("sh", "-ec", /```sh\n(.*?)```/s.exec(readFileSync(root("docs/build/generated-clients.md"), "utf8"))![1]!);
    await run("go", "build", "-o", "shop", "shop.go");
    const [printed, chat] = [run("./shop"), new Backend(server.url, key)];
    await until(
      async () => (await chat.entries("order-17").catch(() => [])).some(({ type }) => type === "message"),
      "the backend's message",
    );
    const ada = new Rookery({ server: server.url, token: () => chat.token("ada") });
    await ada.start();
    await ada.rest.post((await chat.getRoom("order-17")).room_id, { kind: "message", body: { text: "Thanks" } }).finally(() => ada.close());
    expect(await printed).toBe("Your order Shipped\nada wrote 6 characters");
  },
);
