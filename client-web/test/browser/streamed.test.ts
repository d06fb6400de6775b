/** Streamed messages, and reconnects that a server asks for, in the application and in the element. They share a server and a browser. */
import { randomBytes } from "node:crypto";
import type { Rookery } from "@rookery/sdk";
import type { Locator, Page } from "playwright-core";
import { afterAll, afterEach, beforeAll, describe, expect, test } from "vitest";
import { createBot } from "../integration/botaccounts.js";
import { Server, until, WITHOUT_LIMITS } from "../server.js";
import { connectUser } from "../users.js";
import { HostPage } from "./hostpage.js";
import { Person } from "./person.js";

/** What the tests add to the page's `window`. */
interface Probes {
  socket: WebSocket;
  /** While this is set, the page's frames wait here. */
  held: string[] | null;
  /** The texts that live regions got, and all texts and labels that appeared anywhere. */
  spoken: string[];
  appeared: string[];
  observer?: MutationObserver;
}
declare const probes: Probes;

/** Longer than the page waits before it reports a lost connection. */
const SLOW_HANDOVER_MS = 1_500;

let shop: HostPage;
let server: Server;
let bob: Rookery;
let ada: Person;
let page: Page;
/** Where the present writer's routes begin, its room and its credentials. */
let writer: { api: string; room: string; token: string };

beforeAll(async () => {
  shop = await new HostPage().listen();
  server = await (await new Server({ ...WITHOUT_LIMITS, ROOKERY__LISTEN__ORIGINS: shop.url }).start()).serveDist();
  bob = await connectUser(server, "bob");
  shop.use(server);
  ada = await Person.arrive("ada", server.page, { reducedMotion: true });
  page = ada.page;
  await page.addInitScript(() => {
    Object.assign(window, { probes: {} });
    const { send } = WebSocket.prototype;
    WebSocket.prototype.send = function (data) {
      probes.socket = this;
      if (probes.held) probes.held.push(data as string);
      else send.call(this, data);
    };
  });
});

afterEach(() => expect(ada.complaints.splice(0)).toEqual([]));

afterAll(async () => {
  bob.close();
  await ada.leave();
  await server.stop();
  shop.close();
});

async function call(method: string, path: string, body: object): Promise<unknown> {
  const headers = { authorization: `Bearer ${writer.token}`, "content-type": "application/json" };
  const response = await fetch(`${server.url}${writer.api}/${path}`, { method, headers, body: JSON.stringify(body) });
  if (!response.ok) throw new Error(`${method} ${path}: ${await response.text()}`);
  return response.json();
}

/** Starts a message. The returned function appends to it, and returns its state. */
async function start(fields: object = {}): Promise<(text: string, more?: object) => Promise<string>> {
  const lease = randomBytes(16).toString("hex");
  const { stream } = (await call("PUT", `rooms/${writer.room}/streams/${lease}`, { lease, ...fields })) as { stream: string };
  let whole = "";
  return (text, more) => {
    whole += text;
    return until(async () => {
      const {
        results: [result],
      } = (await call("POST", "streams", { additions: [{ stream, lease, offset: 0, text: whole, ...more }] })) as {
        results: [{ state: string; code?: string }];
      };
      return result.code === "unavailable" ? null : result.state;
    }, "the addition");
  };
}

const growing = (text: string): Locator => page.locator("article[aria-busy]").filter({ hasText: text });
const stopButton = (): Locator => page.getByRole("button", { name: /^Stop the answer/ });
const topOf = async (text: string): Promise<number> => (await page.getByRole("log").getByText(text, { exact: true }).boundingBox())!.y;
const spoken = (): Promise<string[]> => page.evaluate(() => probes.spoken);

async function ask(text: string): Promise<number> {
  await page.locator("textarea").fill(text);
  await page.keyboard.press("Enter");
  return Number(await ada.stored(text).getAttribute("data-seq"));
}

/** Begins to fill `spoken` and `appeared`. */
function observe(): Promise<void> {
  return page
    .getByRole("log")
    .first()
    .evaluate((log) => {
      probes.observer?.disconnect();
      [probes.spoken, probes.appeared] = [[], []];
      probes.observer = new MutationObserver((records) => {
        for (const { type, target, addedNodes, attributeName } of records) {
          const element = target instanceof Element ? target : target.parentElement;
          const nodes = type === "characterData" ? [target] : [...addedNodes];
          const texts = attributeName
            ? [element!.getAttribute(attributeName) ?? ""]
            : nodes.flatMap((node) => node.textContent?.trim() || []);
          probes.appeared.push(...texts);
          if (element?.closest("[aria-live=polite], [role=status], [role=alert]")) probes.spoken.push(...texts);
        }
      });
      probes.observer.observe(log.getRootNode(), {
        subtree: true,
        childList: true,
        characterData: true,
        attributeFilter: ["aria-label", "title"],
      });
    });
}

/** While the list in `view` follows a long answer, another's message and the user's own come into sight. */
async function showsNewMessages(view: Locator, fields: { reply_to?: number; body?: object }): Promise<void> {
  const sees = (text: string) => until(() => ada.isInSight(view.getByRole("log").getByText(text, { exact: true })), text);
  const follow = () =>
    view
      .getByRole("log")
      .press("End")
      .then(() => sees("Last row"));
  const write = await start(fields);
  await write(`${"- Row\n".repeat(70)}- Last row`);
  await follow();
  if (writer.api === "/v1")
    await call("POST", `rooms/${writer.room}/entries`, {
      kind: fields.reply_to ? "reply" : "message",
      target: fields.reply_to,
      body: { ...fields.body, text: "Look here" },
    });
  else await call("PUT", `rooms/${writer.room}/messages/look`, { text: "Look here" });
  await sees("Look here");
  await follow();
  await view.locator("textarea").fill("My own");
  await page.keyboard.press("Enter");
  await view.locator(ada.stored("My own")).waitFor();
  await write("", { end: "finished" });
  await view.locator(ada.stored("Last row")).waitFor();
  await sees("My own");
  await follow();
}

async function openApplication(): Promise<void> {
  const { id: room } = await bob.rest.createRoom({ name: "Orders", visibility: "public" });
  writer = { api: "/v1", room, token: (await createBot(bob, room)).token };
  await ada.register();
  await ada.joinRoom("Orders");
}

async function openElement(): Promise<void> {
  await shop.call("PUT", "users/ada", { name: "Ada" });
  await shop.call("PUT", "rooms/17", { name: "Order 17", members: ["ada"] });
  writer = { api: "/v1/backend", room: "17", token: shop.key };
  await page.goto(`${shop.url}/?room=17`);
}

describe.each([
  ["application", openApplication],
  ["element", openElement],
])("the %s", (name, open) => {
  beforeAll(open);

  test("shows a status and then the text, which ends in its place and is announced once", async () => {
    const write = await start({ reply_to: await ask("Where is my order?") });
    await observe();
    await write("", { status: "Searching orders…" });
    await growing("Searching orders…").waitFor();
    await write("It has **shipped");
    await growing("It has shipped").locator("strong", { hasText: "shipped" }).waitFor();
    await write("**: https://example.co");
    await growing("example.co").waitFor();
    expect(await growing("shipped").locator(".text a").count()).toBe(0);
    const [element, top] = [await growing("shipped").elementHandle(), await topOf("shipped")];
    expect(await spoken()).toEqual([]);

    await write("m", { end: "finished" });
    await ada.stored("shipped").locator('a[href="https://example.com"]').waitFor();
    expect(await topOf("shipped")).toBeCloseTo(top, 0);
    expect(await element!.evaluate((article) => article.isConnected && article.textContent)).not.toMatch(/edited|Stop|Writing/);
    expect(await spoken()).toEqual([expect.stringMatching(/: It has shipped: https:\/\/example.com$/)]);
  });

  test("stops an answer for the user who asked, and keeps its open code", async () => {
    const write = await start({ question: await ask("How do I track it?") });
    await write("Like this:\n```js\nconst parcel = 17;");
    await growing("parcel").locator("pre .keyword").waitFor();
    if (name === "application") await ada.isAccessible("an unfinished message");
    const top = await topOf("Like this:");
    await stopButton().press("Enter");
    await ada.stored("Stopped").locator("pre .keyword").waitFor();
    expect(await topOf("Like this:")).toBeCloseTo(top, 0);
    expect(await write(" more")).toBe("ended");
    await page.locator("[role=log]:focus").waitFor();
  });

  test("hides a reconnect that the server asks for, and loses nothing", async () => {
    const write = await start();
    await write("one");
    await growing("one").waitFor();
    await observe();
    await page.evaluate(() => {
      probes.held = [];
      probes.socket.dispatchEvent(
        new MessageEvent("message", { data: JSON.stringify({ type: "goodbye", code: 4000, reason: "", reconnect: true, after_ms: 0 }) }),
      );
      probes.socket.close(4000);
    });
    await page.locator('[data-connection="connecting"]').first().waitFor({ state: "attached" });
    await Promise.all([
      write(" two"),
      start().then((other) => other("Meanwhile", { end: "finished" })),
      page.waitForTimeout(SLOW_HANDOVER_MS),
    ]);
    expect(await page.evaluate(() => probes.appeared)).toEqual([]);
    await page.locator("textarea").fill("Still there?");
    await page.keyboard.press("Enter");
    await page.evaluate(() => {
      const frames = probes.held!;
      probes.held = null;
      for (const frame of frames) if (probes.socket.readyState === WebSocket.OPEN) probes.socket.send(frame);
    });

    await growing("one two").waitFor();
    await ada.hears("Still there?");
    expect(await spoken()).toEqual([expect.stringMatching(/: Meanwhile$/)]);
    expect(await page.evaluate(() => probes.appeared.join("\n"))).not.toMatch(/connect|offline|new message|newest/i);
    await write(" three", { end: "finished" });
    await ada.hears("one two three");
  });

  test("follows a long answer only until the user scrolls up, also when it is interrupted", async () => {
    const steps = (from: number) => Array.from({ length: 70 }, (_, at) => `- Step ${from + at}\n`).join("");
    const write = await start();
    await write(steps(0));
    await until(() => ada.isInSight(page.getByText("Step 69", { exact: true })), "the end of the answer");
    expect(await stopButton().count()).toBe(0);
    await page.getByRole("log").evaluate((log) => {
      log.scrollTop -= 300;
      log.dispatchEvent(new Event("scroll"));
    });
    const top = await topOf("Step 50");
    await write(steps(70));
    await growing("Step 139").waitFor();
    expect(Math.abs((await topOf("Step 50")) - top)).toBeLessThan(1);
    await write("", { end: "interrupted" });
    await ada.hears("Interrupted");
    expect(Math.abs((await topOf("Step 50")) - top)).toBeLessThan(1);
  });

  test("shows new messages above a long answer", () => showsNewMessages(page.locator("body"), {}));

  test("keeps a selection while the text grows and ends, and the open code of a continued part", async () => {
    const write = await start();
    await write("Pick these words");
    await ada.doubleClick(growing("Pick").getByText("Pick these"), { position: { x: 10, y: 10 } });
    const selected = () => page.evaluate(() => String(getSelection()).trim());
    for (const more of [" too", "\n\nsecond", "\n```\nopen"]) {
      await write(more);
      await growing(/\w+/.exec(more)![0]).waitFor();
      expect(await selected()).toBe("Pick");
    }
    await write(" code", { end: "continued" });
    await ada.stored("Pick").locator("pre", { hasText: "open code" }).waitFor();
    expect(await selected()).toBe("Pick");
  });

  if (name === "element")
    test("follows the page's colours although motion is reduced", async () => {
      const colour = () => page.getByRole("log").evaluate((log) => getComputedStyle(log).color);
      expect(await colour()).toBe("rgb(43, 38, 32)");
      await page.evaluate(() => document.body.classList.add("dark"));
      await until(async () => (await colour()) === "rgb(232, 234, 240)", "the dark colours");
    });

  if (name === "application")
    test("shows the text so far to a user who opens its thread", async () => {
      const root = await ask("And the invoice?");
      const write = await start({ reply_to: root, body: { thread: true } });
      await write("**It** is in");
      await page.goto(`${server.page}/#/room/${writer.room}/thread/${root}`);
      await page.reload();
      await page.getByRole("complementary", { name: "Thread" }).locator(growing("It is in")).waitFor();
      expect(await growing("It is in").count()).toBe(1);
      const top = await topOf("It");
      await observe();
      await write(" the box.", { end: "finished" });
      await ada.hears("It is in the box.");
      expect(await topOf("It")).toBeCloseTo(top, 0);
      expect(await spoken()).toEqual([expect.stringMatching(/: It is in the box.$/)]);
      await showsNewMessages(page.getByRole("complementary", { name: "Thread" }), { reply_to: root, body: { thread: true } });
    });
});
