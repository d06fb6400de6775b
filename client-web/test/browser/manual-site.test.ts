/** The manual's site in Chromium, served under a path as on GitHub Pages. `make docs-test` builds it and sets `ROOKERY_TEST_SITE=1`. */
import { spawn, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Page } from "playwright-core";
import { afterAll, afterEach, beforeAll, describe, expect, test } from "vitest";
import { root } from "../readmes.js";
import { Chromium } from "./chromium.js";

const SITE = join(root, "target/site");
const PATIENCE = { timeout: 30_000 };

describe.runIf(process.env["ROOKERY_TEST_SITE"])("the manual's site", () => {
  let folder: string, url: string, server: ChildProcess, browser: Chromium, page: Page;
  /** Requests that leave the site, and errors, which include violations of the Content Security Policy. */
  const complaints: string[] = [];

  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), "rookery-site-"));
    symlinkSync(SITE, join(folder, "manual"));
    server = spawn("python3", ["-u", "-m", "http.server", "0", "--bind", "127.0.0.1"], {
      cwd: folder,
      stdio: ["ignore", "pipe", "ignore"],
    });
    url = `${/http:\/\/[\d.:]+/.exec(String(await once(server.stdout!, "data")))![0]}/manual/`;
    browser = await Chromium.open(join(folder, "profile"), {});
    browser.context.on("request", (request) => void (request.url().startsWith(url) || complaints.push(request.url())));
    page = await browser.context.newPage();
    page.on("console", (message) => void (message.type() === "error" && complaints.push(message.text())));
    page.on("pageerror", (error) => void complaints.push(error.message));
  });
  afterEach(() => expect(complaints.splice(0)).toEqual([]));
  afterAll(async () => {
    await browser?.close();
    server?.kill();
    rmSync(folder, { recursive: true, force: true });
  });

  test.each([
    ["audit log", "reference/activity-log.html"],
    ["hardware requirements", "operate/install.html#hardware-requirements"],
    ["pagination", "build/protocol.html#load-message-history"],
    ["push notifications ios", "build/push.html"],
    ["max_file_mib", "reference/configuration.html#filesmax_file_mib"],
    ["create-user", "reference/commands.html#rookery-admin-create-user"],
    ["POST /v1/rooms", "reference/rest/rooms.html#create_room"],
  ])("a search for %s has %s among its first results", async (query, path) => {
    await page.goto(url);
    await page.getByRole("button", { name: "Search" }).first().click();
    await page.getByRole("combobox").fill(query);
    const first = () => page.locator("ol a").evaluateAll((links: HTMLAnchorElement[]) => links.slice(0, 3).map((link) => link.href));
    await expect.poll(first, PATIENCE).toContain(url + path);
  });

  test("every diagram is drawn", async () => {
    const files = readdirSync(SITE, { recursive: true, encoding: "utf8" }).filter((file) => file.endsWith(".html"));
    const diagrams = (file: string) => readFileSync(join(SITE, file), "utf8").split('<pre class="mermaid"').length - 1;
    const withDiagrams = files.filter(diagrams);
    expect(withDiagrams).toContain("internals/architecture.html");
    for (const file of withDiagrams) {
      await page.goto(url + file);
      await expect.poll(() => page.locator("div.mermaid").count(), PATIENCE).toBe(diagrams(file));
    }
  });

  test("a path that the program prints leads to its page", async () => {
    await page.goto(`${url}docs/operate/databases.md#several-data-centres`, { waitUntil: "commit" });
    await page.waitForURL(`${url}operate/databases.html#several-data-centres`);
  });

  test("the reader can switch the theme", async () => {
    await page.goto(`${url}internals/benchmarks.html`);
    await page.getByTitle("Switch to the dark theme").click();
    await expect.poll(() => page.evaluate(() => getComputedStyle(document.body).colorScheme), PATIENCE).toBe("dark");
  });

  test("the browser refuses a request to another origin", async () => {
    await page.goto(url);
    await expect(page.evaluate((other) => fetch(other, { mode: "no-cors" }), url.replace("127.0.0.1", "localhost"))).rejects.toThrow();
    expect(complaints.splice(0).join()).toContain("Content Security Policy");
  });
});
