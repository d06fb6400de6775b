/** The support chat of `docs/build/embedding.md` as printed: each backend, with its package installed outside the checkout, behind the page. */
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { Backend } from "@rookery/sdk/backend";
import { forward } from "../forward.js";
import { ADDRESS, root } from "../readmes.js";
import { Server, until } from "../server.js";
import { createRepository, installPython, installSdk, run, type Source } from "../shop/installs.js";
import { createKey, manual, Shop, writeBackend, type Language } from "../shop/manual.js";
import { Person } from "./person.js";

/** Of order 17. The stranger is the customer of order 18. */
const [CUSTOMER, AGENT, STRANGER] = [117, 1, 118];

const folder = mkdtempSync(join(tmpdir(), "rookery-embedding-"));
const repository = join(folder, "repository");
let server: Server;
let key: string;
let visitor: Person;
let backend: URL;

/** The shop's domain: signs a user in, serves the page, and passes other requests to the current backend. */
const domain = createServer((request, response) => {
  const { pathname, searchParams } = new URL(request.url!, "http://localhost");
  if (pathname === "/favicon.ico") return void response.writeHead(204).end();
  if (pathname !== "/orders/17") {
    return void forward(request, backend).then(
      ({ status, headers, body }) => response.writeHead(status, headers).end(body),
      () => response.destroy(),
    );
  }
  const headers = { "content-type": "text/html; charset=utf-8", "set-cookie": `user=${searchParams.get("user")}; Path=/` };
  response.writeHead(200, headers).end(manual.page.replace(ADDRESS, server.page));
});

beforeAll(async () => {
  await once(domain.listen(0, "127.0.0.1"), "listening");
  const origin = `http://127.0.0.1:${(domain.address() as AddressInfo).port}`;
  server = await new Server({ ROOKERY__LISTEN__ORIGINS: origin }).start();
  await server.serveDist();
  key = createKey(server);
  await new Backend(server.url, key).putSettings({ unread_after_s: 1 });
  await createRepository(repository);
  visitor = await Person.arrive("visitor", origin);
});
afterAll(async () => {
  await visitor?.leave();
  domain.close();
  await server?.stop();
  rmSync(folder, { recursive: true, force: true });
});

async function startShop(language: Language, source: Source): Promise<Shop> {
  const project = mkdtempSync(join(folder, "shop-"));
  await (language === "Python" ? installPython : installSdk)(project, source, repository);
  writeBackend(project, language, server);
  const options = ["--strict", "--skipLibCheck", "--module", "nodenext", "--target", "es2022", "--types", "node"];
  if (language === "TypeScript") await run(project, join(root, "client-web/node_modules/.bin/tsc"), ...options, "backend.ts");
  const shop = new Shop(project, language, { ROOKERY_KEY: key });
  onTestFinished(async () => void (await shop.kill()));
  backend = new URL(await shop.url());
  return shop;
}

const visitAs = (user: number) => visitor.page.goto(`${visitor.url}/orders/17?user=${user}`);

async function say(text: string): Promise<number> {
  await visitor.ready();
  const field = visitor.page.getByRole("textbox");
  await field.fill(text);
  await field.press("Enter");
  return Number(await visitor.stored(text).first().getAttribute("data-seq"));
}

const ways: [Language, Source][] = [
  ["Python", "a git URL"],
  ["TypeScript", "an archive"],
];
// From a git URL, npm compiles the SDK again, which `integration/install.test.ts` already waits for in each run.
if (process.env["ROOKERY_TEST_LONG"]) ways.push(["Python", "an archive"], ["TypeScript", "a git URL"]);

test.each(ways)(
  "backend and agent answer the customer, and a stranger stays out (%s from %s)",
  async (language, source) => {
    const shop = await startShop(language, source);
    const { page, complaints } = visitor;
    complaints.length = 0;
    await visitAs(CUSTOMER);
    const seq = await say(`What is the status? (${language}, ${source})`);
    await page
      .locator(`article[data-seq="${seq + 1}"]`)
      .getByText("order-17 has been shipped")
      .waitFor();
    await until(() => shop.output.includes(`notified ${AGENT} of order-17`), "the agent's notification");

    await visitAs(AGENT);
    await visitor.hears(`(${language}, ${source})`);
    const reply = `It left us today (${seq})`;
    await say(reply);
    await visitAs(CUSTOMER);
    await visitor.stored(reply).getByText(`User ${AGENT}`, { exact: true }).first().waitFor();
    expect(complaints).toEqual([]);

    const refusedWith = (change: string) =>
      page.evaluate(`new Promise((resolve) => {
    const chat = document.querySelector("rookery-chat");
    chat.addEventListener("rookery-error", ({ detail }) => resolve(detail.code));
    ${change};
  })`);
    await page.evaluate(`document.cookie = "user=${STRANGER}; Path=/"`);
    expect(await refusedWith("chat.restart()")).toBe("signed_out");
    expect(await refusedWith('chat.tokenUrl = "/orders/18/chat-token"')).toBe("no_room");
    expect(await visitor.stored(reply).count()).toBe(0);
    await page.goto("about:blank");
  },
  300_000,
);
