/** `examples/page.html` and the SDK's examples for pages in a browser: on an origin of their own, as the READMEs describe. */
import { randomBytes } from "node:crypto";
import { readFile } from "node:fs/promises";
import { createServer, type Server as FileServer } from "node:http";
import type { AddressInfo } from "node:net";
import { extname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { afterAll, beforeAll, expect, test } from "vitest";
import { examples } from "../readmes.js";
import { Server, until } from "../server.js";
import { connectUser, PASSWORD } from "../users.js";
import { Person } from "./person.js";

const root = fileURLToPath(new URL("../../..", import.meta.url));
const TYPES: Record<string, string> = { ".html": "text/html", ".js": "text/javascript" };

const IMPORT_MAP = '<script type="importmap">{ "imports": { "@rookery/sdk": "/client-web/sdk/dist/index.js" } }</script>';
/** Files that a reader of the SDK's README would have. */
const OWN: Record<string, string> = { "/empty.html": `<!doctype html><link rel="icon" href="data:,">${IMPORT_MAP}<body>`, "/sw.js": "" };

let files: FileServer;
let server: Server;
let origin: string;

beforeAll(async () => {
  files = createServer((request, response) => {
    const path = new URL(request.url!, "http://localhost").pathname;
    Promise.resolve(OWN[path] ?? readFile(join(root, path))).then(
      (content) => response.writeHead(200, { "content-type": TYPES[extname(path)] ?? "text/plain" }).end(content),
      () => response.writeHead(404).end(),
    );
  });
  await new Promise<void>((resolve) => files.listen(0, "127.0.0.1", resolve));
  origin = `http://127.0.0.1:${(files.address() as AddressInfo).port}`;
  server = await new Server({ ROOKERY__LISTEN__ORIGINS: origin }).start();
});
afterAll(async () => {
  files?.close();
  await server?.stop();
});

test("the example page signs in, shows a room, and sends what was written offline once", async () => {
  const ada = await connectUser(server, "ada");
  const room = (await ada.rest.createRoom({ name: "Engines", visibility: "public" })).id;
  ada.open(room);
  ada.send(room, "Welcome");

  const grace = await Person.arrive("grace", origin);
  const { page } = grace;
  await page.goto(`${origin}/examples/page.html?server=${server.url}&room=${room}`);
  await page.getByLabel("Name").fill("grace");
  await page.getByLabel("Password").fill(PASSWORD);
  await page.getByRole("button", { name: "Create account" }).click();
  await page.getByText("ada: Welcome").waitFor();

  grace.networkMayFail = true;
  await server.kill();
  await page.getByRole("status").getByText("waiting").waitFor();
  await page.getByLabel("Message").fill("Hello");
  await page.getByRole("button", { name: "Send" }).click();
  await page.getByText("grace: Hello (queued)").waitFor();
  await server.start();
  const heard = () => ada.timeline(room).entries.filter((entry) => entry.body?.["text"] === "Hello");
  await until(() => heard().length > 0, "the message");
  await page.getByText("grace: Hello", { exact: true }).waitFor();
  // Both origins belong to one site: a cookie keeps the sign-in.
  await page.reload();
  await page.getByText("grace: Hello", { exact: true }).waitFor();
  expect(heard()).toHaveLength(1);
  expect(grace.complaints).toEqual([]);
  await grace.leave();
  ada.close();
});

test("the examples for pages in the SDK's README do what they say", async () => {
  const ada = await Person.arrive("ada", origin);
  // The browser's push service is replaced: tests reach none.
  await ada.context.addInitScript(
    (subscription) => {
      if ("PushManager" in globalThis) Object.assign(PushManager.prototype, { subscribe: async () => ({ toJSON: () => subscription }) });
    },
    {
      endpoint: `${server.url.replace("http:", "https:")}/push`,
      keys: { p256dh: Buffer.concat([Buffer.of(4), randomBytes(64)]).toString("base64url"), auth: randomBytes(16).toString("base64url") },
    },
  );
  const { page } = ada;
  const printed: string[] = [];
  page.on("console", (message) => message.type() === "log" && printed.push(message.text()));
  const inPage = examples(server.url).filter((example) => example.isForPage);
  expect(inPage.length).toBeGreaterThan(1);
  for (const { program, prints } of inPage) {
    printed.length = 0;
    await page.goto(`${origin}/empty.html`);
    await page.addScriptTag({ type: "module", content: program });
    if (program.includes("input.files")) await page.locator("input").setInputFiles(join(root, "docs/images/web-client.png"));
    await until(() => printed.length >= prints.length || ada.complaints.some((one) => !one.includes("401")), "the output");
    expect(printed, ada.complaints.join()).toEqual(prints);
  }
  await ada.leave();
});

test("an origin that the server does not allow is named in the error and in the log, unlike a server that is down", async () => {
  const strict = await new Server().start();
  const visitor = await Person.arrive("visitor", origin);
  try {
    await visitor.page.goto(`${origin}/empty.html`);
    const signIn = () =>
      visitor.page.evaluate<{ code: string; message: string }>(`import("/client-web/sdk/dist/index.js")
      .then(({ Rookery }) => new Rookery({ server: "${strict.url}" }).signIn("ada", "${PASSWORD}"))
      .catch(({ code, message }) => ({ code, message }))`);
    expect(await signIn()).toEqual({
      code: "origin_refused",
      message: expect.stringContaining(`add ${origin} to the server's listen.origins`),
    });
    const logged = () => strict.output.split("\n").filter((line) => line.includes("listen.origins") && line.includes(origin));
    await until(() => logged().length, "the line of the log");
    await strict.kill();
    expect(logged()).toHaveLength(1);
    expect(await signIn()).toMatchObject({ code: "unreachable" });
    expect(server.output).not.toContain("listen.origins");
  } finally {
    await visitor.leave();
    await strict.stop();
  }
});

test("the storage of keys reads large records, which browsers keep in files of their own", async () => {
  const sizes = [100, 100_000, 3_000_000];
  const ada = await Person.arrive("ada", origin);
  await ada.page.goto(`${origin}/empty.html`);
  const read = await ada.page
    .evaluate(
      `(async () => {
    const { IndexedDbKeys } = await import("/client-web/sdk/dist/encryption/indexeddb.js");
    const [writer, reader] = [new IndexedDbKeys("keys", false), new IndexedDbKeys("keys", false)];
    const failed = new Promise((_, reject) => addEventListener("error", ({ error }) => reject(error)));
    return Promise.race([failed, Promise.all(${JSON.stringify(sizes)}.map(async (size) => {
      await writer.store("device", String(size), new Uint8Array(size).map(() => Math.random() * 256));
      return (await reader.load("device", String(size))).length;
    }))]);
  })()`,
    )
    .finally(() => ada.leave());
  expect(read).toEqual(sizes);
});
