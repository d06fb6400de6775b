/** The load generator imitates the web client. `tests/load/web-client.json` lists what both send in each step of this script. */
import { readFileSync } from "node:fs";
import type { Rookery, ViewRequest } from "@rookery/sdk";
import type { Page } from "playwright-core";
import { afterAll, beforeAll, expect, test } from "vitest";
import { Server, until, WITHOUT_LIMITS } from "../server.js";
import { connectUser } from "../users.js";
import { isFirefox, Person } from "./person.js";

const profile = JSON.parse(readFileSync(new URL("../../../tests/load/web-client.json", import.meta.url), "utf8")) as Record<
  string,
  string[]
>;
/** Longer than the delays of read marks and previews, and less than the time for which the page waits for a `pong`. */
const TIMERS_MS = 5_000;
/** The response to this request shows that Playwright has reported everything that the page sent before. */
const MARKER = "/v1/gateway?marker";
/** The frames whose responses a step waits for. */
const RESPONSES: Record<string, string> = {
  identify: "view",
  open: "opened",
  send: "ack",
  read: "read_mark",
  history: "page",
  ping: "pong",
};
/** They name the users that the page has found so far, so their number depends on the order of responses. */
const BATCHED = ["watch", "POST /v1/users/query"];

let server: Server;
let ada: Person;
let bob: Rookery;

beforeAll(async () => {
  server = await (await new Server(WITHOUT_LIMITS).start()).serveDist();
  bob = await connectUser(server, "bob");
  ada = await Person.arrive("ada", server.page);
});

afterAll(async () => {
  bob?.close();
  await ada?.leave();
  await server?.stop();
});

/**
 * Records the page's API requests and frames, in the notation of the profile, and which of them wait for a response. `views` has the
 * fields of the view that each `identify` has asked for.
 */
function record(page: Page): { sent: string[]; running: Set<unknown>; views: string[][] } {
  const [sent, running, views] = [[] as string[], new Set<unknown>(), [] as string[][]];
  page.on("request", (request) => {
    const { pathname, search } = new URL(request.url());
    if (!pathname.startsWith("/v1/") || pathname + search === MARKER) return;
    sent.push(`${request.method()} ${pathname.replace(/[0-9a-f]{32}/, "{room}")}${search}`);
    running.add(request);
  });
  page.on("requestfinished", (request) => running.delete(request));
  page.on("requestfailed", (request) => running.delete(request));
  page.on("websocket", (socket) => {
    const parse = (payload: string | Buffer) => JSON.parse(String(payload)) as { type: string } & Record<string, unknown>;
    socket.on("framesent", ({ payload }) => {
      const frame = parse(payload);
      const features = Object.keys(frame)
        .filter((key) => frame[key] === true || key === "view")
        .sort();
      if (frame.type === "identify") {
        const { known: _, ...fields } = frame["view"] as ViewRequest;
        views.push(Object.entries(fields).map(([name, value]) => `${name}=${value}`));
      }
      if (frame.type !== "ping") sent.push([frame.type, ...features].join(" "));
      if (frame.type in RESPONSES) running.add(RESPONSES[frame.type]);
    });
    socket.on("framereceived", ({ payload }) => running.delete(parse(payload).type));
  });
  return { sent, running, views };
}

// Playwright reports WebSocket frames only in Chromium.
test.skipIf(isFirefox)("the web client sends what the load generator's profile lists", async () => {
  const { page } = ada;
  await page.clock.install();
  await page.addInitScript(() => {
    const { send } = WebSocket.prototype;
    WebSocket.prototype.send = function (data) {
      Object.assign(window, { socket: this });
      send.call(this, data);
    };
  });
  const { sent, running, views } = record(page);
  const post = (room: string, text: string) => bob.rest.post(room, { kind: "message", body: { text } });

  async function isIdle(): Promise<boolean> {
    await page.evaluate(async (path) => void (await fetch(path)), MARKER);
    return running.size === 0;
  }
  /** Lets the page's timers fire, until that causes no further request. */
  async function settle(): Promise<void> {
    await until(async () => {
      if (!(await isIdle())) return false;
      const before = sent.length;
      await page.clock.runFor(TIMERS_MS);
      return (await isIdle()) && sent.length === before;
    }, "the end of the requests");
  }
  const recorded: Record<string, string[]> = {};
  async function step(name: string, act: () => Promise<unknown>): Promise<void> {
    sent.length = 0;
    await act();
    await settle();
    recorded[name] = sent.filter((one, at) => !BATCHED.includes(one) || sent.indexOf(one) === at).sort();
  }

  await ada.register();
  const { id: direct } = await bob.rest.direct((await bob.rest.findUsers("ada")).items[0]!.id);
  await post(direct, "Hello");
  const yard = await ada.createRoom("Yard");
  await bob.rest.join(yard);
  await post(yard, "Good morning");
  await ada.hears("Good morning");
  await settle();

  await step("connect", async () => {
    await page.reload();
    await ada.ready();
    await ada.hears("Good morning");
  });
  await step("message in the open room", async () => {
    await post(yard, "Good evening");
    await ada.hears("Good evening");
  });
  await step("message in a closed room", async () => {
    await post(direct, "Are you there?");
    await page.getByRole("navigation").getByText("Are you there?").waitFor({ state: "attached" });
  });
  await step("type and send", async () => {
    await ada.say("Good night");
    await ada.hears("Good night");
  });
  async function reconnect(): Promise<void> {
    const { length } = views;
    await page.evaluate(() => (window as unknown as { socket: WebSocket }).socket.close());
    await until(() => views.length > length, "the new connection");
    await ada.ready();
  }

  // The inbox is in the view only while it is shown.
  const inbox = page.getByRole("group", { name: "Filters" });
  await page.keyboard.press("Control+j");
  await inbox.waitFor();
  await settle();
  expect(sent.filter((one) => one.startsWith("view"))).toHaveLength(1);
  await reconnect();
  expect(views.at(-1)).toEqual(expect.arrayContaining(["inbox=50", "only_unread_threads=false"]));
  await page.keyboard.press("Control+j");
  await inbox.waitFor({ state: "detached" });
  await settle();

  await step("reconnect", reconnect);
  recorded["view"] = views.at(-1)!.sort();

  const listed = Object.fromEntries(Object.entries(profile).map(([name, list]) => [name, [...list].sort()]));
  expect(recorded, "update tests/load/web-client.json, and the load generator with it").toEqual(listed);
});
