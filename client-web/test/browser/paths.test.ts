/** Servers under paths of one host, behind a proxy that passes the path on or removes it. */
import { afterAll, afterEach, beforeAll, expect, test } from "vitest";
import type { Page } from "playwright-core";
import { PathProxy } from "../paths.js";
import { freePort, Server } from "../server.js";
import { Person } from "./person.js";

/** `/rookery-two` begins like names that the page at the top uses in the browser. */
const PATHS = ["", "/chat", "/rookery-two"];
let servers: Server[] = [];
let proxy: PathProxy;
let ada: Person;

beforeAll(async () => {
  proxy = new PathProxy(PATHS.map((path, at) => ({ path, isPassedOn: path === "/chat", target: () => new URL(servers[at]!.page) })));
  await proxy.listen();
  for (const path of PATHS) servers.push(new Server({ ROOKERY__LISTEN__PUBLIC_URL: proxy.url + path }, await freePort()));
  for (const server of servers) await (await server.start()).serveDist();
});
afterAll(async () => {
  proxy?.close();
  for (const server of servers) await server.stop();
});
afterEach(async ({ task }) => {
  if (task.result?.state === "fail") await ada.shot("failed-paths");
  const { complaints } = ada;
  await ada.leave();
  expect(complaints).toEqual([]);
});

/** Waits for the service worker that keeps this page. */
const kept = (page: Page): Promise<string> =>
  page.evaluate(async () => {
    const { scope, active } = await navigator.serviceWorker.ready;
    while (active?.state !== "activated") await new Promise((resolve) => active!.addEventListener("statechange", resolve, { once: true }));
    return new URL(scope).pathname;
  });

test("pages under different paths share nothing, and each opens offline", async () => {
  ada = await Person.arrive("ada", `${proxy.url}/`);
  const pages = [ada.page, await ada.context.newPage(), await ada.context.newPage()];
  for (const [at, path] of PATHS.entries()) {
    const page = pages[at]!;
    await ada.register(page, `${proxy.url}${path}/`);
    await ada.createRoom(`Room of ${path}/`, "Public", page);
    await ada.say(`under ${path}/`, page);
    await ada.hears(`under ${path}/`, page);
    await page.getByRole("textbox", { name: /^Message to/ }).fill(`draft of ${path}/`);
    expect(await kept(page)).toBe(`${path}/`);
  }
  // Each has kept its own session, and its draft.
  for (const [at, path] of PATHS.entries()) {
    const page = pages[at]!;
    await page.reload();
    await ada.ready(page);
    await ada.hears(`under ${path}/`, page);
    expect(await page.getByRole("textbox", { name: /^Message to/ }).inputValue()).toBe(`draft of ${path}/`);
    expect(
      await page
        .getByRole("navigation", { name: "Rooms" })
        .getByRole("link", { name: /^Room of/ })
        .count(),
    ).toBe(1);
  }
  // Signing out of one leaves the others alone.
  const [top, ...others] = pages as [Page, Page, Page];
  await ada.openSettings("Account", top);
  await top.getByText("(this one)").waitFor();
  await top.getByRole("button", { name: "Sign out", exact: true }).click();
  await top.getByRole("heading", { name: "Welcome back" }).waitFor();
  for (const [at, page] of others.entries()) {
    await page.reload();
    await ada.ready(page);
    await ada.hasCopied(`under ${PATHS[at + 1]}/`, page, `${PATHS[at + 1]}/ rookery.cache`);
    await page.getByRole("textbox", { name: /^Message to/ }).waitFor();
    expect(await page.getByText("new version").count()).toBe(0);
  }

  ada.networkMayFail = true;
  proxy.close();
  for (const [at, page] of others.entries()) {
    await page.reload();
    await ada.hears(`under ${PATHS[at + 1]}/`, page);
  }
  await proxy.listen();
  for (const page of others) await ada.ready(page);
});

test("links lead under the path", async () => {
  ada = await Person.arrive("bea", `${proxy.url}/chat`);
  await ada.register();
  expect(ada.page.url()).toBe(`${proxy.url}/chat/`);
  await ada.createRoom("Hideout", "Private");
  await ada.page.getByRole("button", { name: "Invite people" }).first().click();
  await ada.page.getByRole("button", { name: "Create a link" }).click();
  const link = await ada.page.getByLabel("Invitation link").inputValue();
  expect(link.startsWith(`${proxy.url}/chat/#/invite/`)).toBe(true);
  const { start_url, icon } = await ada.page.evaluate(async () => {
    const { href } = document.querySelector<HTMLLinkElement>('link[rel="manifest"]')!;
    const { start_url, icons } = (await (await fetch(href)).json()) as { start_url: string; icons: { src: string }[] };
    return { start_url: new URL(start_url, href).pathname, icon: (await fetch(new URL(icons[0]!.src, href))).status };
  });
  expect([start_url, icon]).toEqual(["/chat/", 200]);
});
