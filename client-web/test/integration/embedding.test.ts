/**
 * The blocks of `docs/build/embedding.md` and its tutorial that need no browser, and the two backends while they are killed. `SHOP_KILLS`
 * says how often, and `SHOP_SEED` repeats the choices of a run.
 */
import { execFile } from "node:child_process";
import { randomBytes, randomInt } from "node:crypto";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { Backend, type BackendEvent } from "@rookery/sdk/backend";
import { python } from "../python.js";
import { blocks, root } from "../readmes.js";
import { seeded } from "../seeded.js";
import { Server, until, WITHOUT_LIMITS } from "../server.js";
import { createKey, createProject, manual, printed, Shop, type Language } from "../shop/manual.js";

const KILLS = Number(process.env["SHOP_KILLS"] ?? 20);
const SEED = Number(process.env["SHOP_SEED"] ?? randomInt(1, 2 ** 31 - 1));
const LANGUAGES: Language[] = ["TypeScript", "Python"];
/** A backend is killed within so many milliseconds after customers have begun to use it: about the time that it needs for their requests. */
const LIFE_MS = 250;

let server: Server;
let key: string;

beforeAll(async () => {
  server = await new Server({ ...WITHOUT_LIMITS, ROOKERY__WEBHOOKS__ALLOWED_NETWORKS: "127.0.0.1/32" }).start();
  key = createKey(server);
});
afterAll(() => server?.stop());

const environment = (ROOKERY_KEY = key) => ({ ROOKERY_KEY, PYTHONPATH: join(root, "client-python/src") });

async function request<T>(method: string, path: string, access: string, body?: object): Promise<T> {
  const headers = { "content-type": "application/json", ...(access && { authorization: `Bearer ${access}` }) };
  const response = await fetch(`${server.url}/v1/${path}`, { method, headers, body: body ? JSON.stringify(body) : null });
  if (!response.ok) throw new Error(`${method} ${path}: ${await response.text()}`);
  return (await response.json()) as T;
}

const signIn = (token: string) => request<{ user: { id: string }; access_token: string }>("POST", "sessions/external", "", { token });

test("the manual has at most 15 lines of backend and 10 of page, and no block that no test runs", () => {
  const lines = (code: string) => code.trimEnd().split("\n").length;
  for (const code of [manual.backend, manual.assistant].flatMap(Object.values)) expect(lines(code)).toBeLessThanOrEqual(15);
  expect(lines(manual.page)).toBeLessThanOrEqual(10);
  const run = Object.values(manual).flatMap((code) => (typeof code === "string" ? [code] : Object.values(code)));
  expect(printed.filter(({ code }) => !run.includes(code))).toEqual([]);
});

test("the tutorial's shop lets both users into its room, and answers what it has missed", async () => {
  const { serve, shop: code, start } = manual.tutorial;
  const port = /^ROOKERY__LISTEN__ORIGINS=http:\/\/127\.0\.0\.1:(\d+) /.exec(serve)![1]!;
  expect(code).toContain(`listen(${port},`);
  // `readmes.test.ts` runs this installation, which compiles the SDK.
  expect(
    blocks()
      .map((block) => block.code)
      .join(""),
  ).toContain(/^npm install .*/m.exec(start)![0]);

  const ROOKERY_KEY = server.admin(["create-key", "tutorial"])[0]!["key"] as string;
  const project = await createProject(server, "TypeScript", code.replace(`listen(${port},`, "listen(0,"));
  let shop = new Shop(project, "TypeScript", { ROOKERY_KEY });
  onTestFinished(async () => void (await shop.kill()));
  const get = async (path: string) => (await fetch((await shop.url()) + path)).text();
  const visit = async (path: string) => {
    const [, name, tokenUrl] = /<rookery-chat room="(.+?)" token-url="(.+?)"/.exec(await get(path))!;
    const { user, access_token: access } = await signIn(await get(tokenUrl!));
    return { user: user.id, access, room: (await request<{ id: string }>("GET", `external-rooms/${name}`, access)).id };
  };
  const [customer, agent] = [await visit("/customer"), await visit("/agent")];
  expect(agent.room).toBe(customer.room);
  expect(agent.user).not.toBe(customer.user);

  await until(() => new Backend(server.url, ROOKERY_KEY).getCursor("default"), "the first start");
  await shop.kill();
  const question = { kind: "message", body: { text: "What is the status?" } };
  const { seq } = await request<{ seq: number }>("POST", `rooms/${customer.room}/entries`, customer.access, question);
  shop = new Shop(project, "TypeScript", { ROOKERY_KEY });
  const chat = new Backend(server.url, ROOKERY_KEY);
  const answer = await until(async () => (await chat.entries("order-17", { after: seq }))[0], "the answer");
  expect(answer).toMatchObject({ target: seq, text: "Your order has shipped." });
});

test.each([
  ["jose", "TypeScript"],
  ["PyJWT", "Python"],
] as const)("a token from %s signs its user in", async (_, language) => {
  const cwd = await createProject(server, language, manual.token[language]);
  const [command, file] = language === "Python" ? [python(), "backend.py"] : [process.execPath, "backend.js"];
  const { stdout } = await promisify(execFile)(command, [file], { cwd, env: { ROOKERY_KEY: key } });
  const { user } = await signIn(stdout.trim());
  expect(await new Backend(server.url, key).getUser(42)).toMatchObject({ user_id: user.id, name: "Ada" });
});

test("the receiver of the webhook answers the server's events, and refuses those with another secret", async () => {
  const own = server.admin(["create-key", "hooked"])[0]!["key"] as string;
  const chat = new Backend(server.url, own);
  const [secret, wrong] = [1, 2].map(() => `whsec_${randomBytes(24).toString("base64")}`) as [string, string];
  const code = manual.backend.TypeScript.replace(/^await chat\.listen[^]*/m, manual.receiver);
  const shop = new Shop(await createProject(server, "TypeScript", code), "TypeScript", { ROOKERY_KEY: own, WEBHOOK_SECRET: secret });
  onTestFinished(async () => void (await shop.kill()));
  const url = `${await shop.url()}/chat-events`;
  await chat.putRoom("order-17", { name: "Order 17", members: [117] });
  const { cursor } = await chat.readFeed();

  await chat.putWebhook(url, { secret: wrong });
  const seq = await chat.send("order-17", "Status?", { from: 117 });
  await until(async () => (await chat.getWebhook()).failures, "a failed delivery");
  expect(await chat.entries("order-17", { after: seq })).toEqual([]);
  await chat.putWebhook(url, { secret, after: cursor });
  const answer = await until(async () => (await chat.entries("order-17", { after: seq }))[0], "the answer");
  expect(answer).toMatchObject({ system: true, target: seq, text: "order-17 has been shipped" });
  await chat.deleteWebhook();
});

/** Somebody with one order. */
class Customer {
  /** The positions of the questions that the server has acknowledged. */
  readonly questions: number[] = [];
  /** What the page would have opened after each token. */
  readonly rooms = new Set<string>();
  access = "";

  constructor(readonly order: number) {}

  /** Does nothing if the shop is killed before it has responded. */
  async visit(shop: string): Promise<void> {
    const response = await fetch(`${shop}/orders/${this.order}/chat-token`, { headers: { cookie: `user=${100 + this.order}` } }).catch(
      () => null,
    );
    const body = await response?.text().catch(() => "");
    if (!body) return;
    expect(response!.status, body).toBe(200);
    const { access_token } = await signIn(body.startsWith("{") ? (JSON.parse(body) as { token: string }).token : body);
    this.rooms.add((await request<{ id: string }>("GET", `external-rooms/order-${this.order}`, access_token)).id);
    this.access = access_token;
  }

  async ask(): Promise<void> {
    const entry = { kind: "message", body: { text: "Status?" } };
    if (this.access)
      this.questions.push((await request<{ seq: number }>("POST", `rooms/${[...this.rooms][0]}/entries`, this.access, entry)).seq);
  }
}

test(
  `after ${KILLS} kills, each order has one room and each question one answer (SHOP_SEED=${SEED})`,
  async () => {
    const chat = new Backend(server.url, key);
    const projects = await Promise.all(LANGUAGES.map((language) => createProject(server, language)));
    const [random, customers, shops] = [seeded(SEED), [] as Customer[], [] as Shop[]];
    onTestFinished(async () => void (await Promise.all(shops.map((shop) => shop.kill()))));
    const start = () => LANGUAGES.map((language, at) => (shops[at] = new Shop(projects[at]!, language, environment())));
    const some = () => Array.from({ length: 3 }, () => customers[random(customers.length)]!);

    while (customers.length < KILLS / 2) {
      const newest = new Customer(customers.length + 1);
      customers.push(newest);
      // These questions arrive while no backend runs.
      await Promise.all(some().map((customer) => customer.ask()));
      const urls = await Promise.all(start().map((shop) => shop.url()));
      await until(() => chat.getCursor("default"), "the first start");
      // Both backends create the same room at once, and repeat what the killed ones have begun.
      const unserved = customers.filter(({ access }) => !access).slice(-2);
      await Promise.all([
        ...urls.flatMap((url) => unserved.map((customer) => customer.visit(url))),
        ...some().map((customer) => customer.ask()),
        ...shops.map(async (shop) => expect(await sleep(random(LIFE_MS)).then(() => shop.kill()), shop.output).toBe(true)),
      ]);
    }

    const answersOf = async ({ order }: Customer): Promise<BackendEvent[]> =>
      (await chat.entries(`order-${order}`)).filter(({ type, system }) => system && ["message", "reply"].includes(type));
    const urls = await Promise.all(start().map((shop) => shop.url()));
    for (const customer of customers) {
      await Promise.all(urls.map((url) => customer.visit(url)));
      await customer.ask();
    }
    for (const customer of customers)
      await until(async () => (await answersOf(customer)).length >= customer.questions.length, "an answer", 120_000);
    // Both backends have to come to the end: until then, the slower one might still repeat an answer.
    await chat.putSettings({ unread_after_s: 1 });
    await chat.putRoom("end", { name: "End", members: ["last"] });
    await chat.send("end", "The end");
    await until(() => shops.every(({ output }) => output.includes("notified last of end")), "the last event", 120_000);

    for (const customer of customers) {
      const { items } = await request<{ items: { id: string }[] }>("GET", "rooms", customer.access);
      expect(items.map(({ id }) => id)).toEqual([...customer.rooms]);
      expect(items).toHaveLength(1);
      expect((await answersOf(customer)).map(({ target }) => target)).toEqual(customer.questions.sort((one, other) => one - other));
    }
  },
  240_000 + KILLS * 3_000,
);
