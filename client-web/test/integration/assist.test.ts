/** `Backend.assist` in the scenarios that the Python package runs, too. Their file explains the steps. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { Rookery } from "@rookery/sdk";
import { Backend, type AssistOptions, type BackendEvent, type HandlerContext, type TextItem } from "@rookery/sdk/backend";
import { root } from "../readmes.js";
import { Server, until, WITHOUT_LIMITS } from "../server.js";

type Item = TextItem | [text: string, times: number];

interface Scenario {
  name: string;
  long?: boolean;
  replies?: Record<string, Item[][]>;
  steps: [string, ...never[]][];
  calls: string[];
  problems?: string[];
}

const file = JSON.parse(readFileSync(join(root, "tests/assistant-scenarios.json"), "utf8")) as { scenarios: Scenario[] };
const scenarios = file.scenarios.filter(({ long }) => !long || process.env["ROOKERY_TEST_LONG"]);
/** Made beforehand, because an admin command blocks the scenarios that run beside it. */
const prepared: Backend[] = [];
const keys = new Map<Backend, string>();

const expanded = (item: Item): TextItem => (Array.isArray(item) ? item[0].repeat(item[1]) : item);

let server: Server;
let mara: Rookery;
let backends = 0;

beforeAll(async () => {
  server = await new Server(WITHOUT_LIMITS).start();
  mara = new Rookery({ server: server.url });
  await mara.register({ name: "mara", password: "correct horse battery" });
  while (prepared.length < scenarios.length) prepared.push(await createBackend());
});
afterAll(() => (mara?.close(), server?.stop()));

const createKey = (...options: string[]) => server.admin(["create-key", `desk${++backends}`, ...options])[0]!["key"] as string;

async function createBackend(): Promise<Backend> {
  const key = createKey();
  const chat = new Backend(server.url, key);
  keys.set(chat, key);
  server.admin(["add-staff", chat.name, "mara"]);
  for (const room of ["help", "other"]) await chat.putRoom(room, { members: ["ada", "bob", "assistant"] });
  return chat;
}

test.concurrent.for(scenarios.map((one) => [one.name, one] as const))("%s", async ([, scenario], { expect, onTestFinished }) => {
  const chat = prepared.pop()!;
  const [calls, problems, copies] = [[] as string[], [] as string[], [] as (() => Promise<void>)[]];
  const [questions, signals] = [new Map<string, [room: string, seq: number]>(), new Map<string, AbortSignal>()];
  const pausedAt = new Set<string>();
  let release = () => {};
  const released = new Promise<void>((resolve) => (release = resolve));

  async function* reply({ room, text }: BackendEvent, { signal }: HandlerContext) {
    const attempt = calls.filter((call) => call === text).length;
    calls.push(text);
    signals.set(text, signal);
    for (const item of scenario.replies?.[text]?.[attempt] ?? [`Re: ${text}`]) {
      if (item === "FAIL" || item === "WAIT") pausedAt.add(text);
      if (item === "FAIL") throw new Error("the model has failed");
      else if (item === "WAIT") await released;
      else if (item === "HAND_OVER") await chat.putStaff(room, "mara");
      else yield expanded(item);
    }
  }

  const answersIn = async (room: string) =>
    (await chat.messages(room)).items.flatMap(({ body }) =>
      body?.["streamed"] ? [[body.text, (body["streamed"] as { end: string }).end, body["data"]]] : [],
    );

  /** Whether the feed has the newest question after this cursor. */
  async function isListed(after: string | null): Promise<boolean> {
    const [[room, seq], { events, cursor }] = [[...questions.values()].at(-1)!, await chat.readFeed(after)];
    return events.some((event) => event.room === room && event.seq === seq) || (events.length > 0 && isListed(cursor));
  }
  const isCaughtUp = async () => (await isListed(null)) && !(await isListed(await chat.getCursor("assistant")));

  const steps: Record<string, (...values: never[]) => unknown> = {
    start(options: AssistOptions = {}) {
      const control = new AbortController();
      const loop = chat.assist("assistant", reply, {
        ...options,
        signal: control.signal,
        onProblem: ({ outcome }) => problems.push(outcome),
      });
      copies.push(() => (control.abort(), loop));
      return until(() => chat.getCursor("assistant"), "the stored cursor");
    },
    stop: () => Promise.all(copies.splice(0).map((stop) => stop())),
    ask: async (room: string, text: string, from = "ada") => questions.set(text, [room, await chat.send(room, text, { from })]),
    fill: (room: string, count: number) => Promise.all(Array.from({ length: count }, () => chat.send(room, "A notice"))),
    edit: (question: string, text: string) => chat.edit(...questions.get(question)!, { text }),
    delete: (question: string) => chat.deleteMessage(...questions.get(question)!),
    async erase(user: string) {
      await chat.eraseUser(user);
      const [room, seq] = questions.get("Erased")!;
      await until(async () => (await chat.entries(room, { after: seq - 1, limit: 1 }))[0]!.masked, "the erasure");
    },
    bot: (user: string) => chat.putUser(user, { bot: true }),
    async acknowledge() {
      const [room, seq] = [...questions.values()].at(-1)!;
      await chat.answer((await chat.entries(room, { after: seq - 1 }))[0]!, "Received");
    },
    add: (room: string, user: string) => chat.putMember(room, user),
    remove: (room: string, user: string) => chat.removeMember(room, user),
    assign: (room: string) => chat.putStaff(room, "mara"),
    unassign: (room: string) => chat.removeStaff(room, "mara"),
    "agent writes": async (room: string) =>
      mara.auth.request("POST", `/v1/rooms/${(await chat.getRoom(room)).room_id}/entries`, {
        kind: "message",
        body: { text: "Mara here." },
      }),
    release: () => release(),
    called: (question: string) => until(() => pausedAt.has(question), `the call for "${question}"`),
    aborted: (question: string) => until(() => signals.get(question)!.aborted, `the abort for "${question}"`),
    listed: () => until(() => isListed(null), "the event"),
    remembered: () =>
      until(async () => {
        const response = await fetch(`${server.url}/v1/backend/cursors/assistant`, {
          headers: { authorization: `Bearer ${keys.get(chat)}` },
        });
        return ((await response.json()) as { finished?: string[] }).finished;
      }, "a finished event beside the cursor"),
    "caught up": () => until(isCaughtUp, "the cursor"),
    async answers(room: string, expected: [Item, string, object?][]) {
      await until(async () => (await answersIn(room)).length >= expected.length, "the answers");
      expect(await answersIn(room)).toEqual(expected.map(([text, end, data]) => [expanded(text), end, data]));
    },
  };
  onTestFinished(async () => void (await steps["stop"]!()));

  for (const [step, ...values] of scenario.steps) await steps[step]!(...values);
  await steps["stop"]!();
  expect({ calls, problems }).toEqual({ calls: scenario.calls, problems: scenario.problems ?? [] });
});

test("`listen` starts from now, and receives what is sent while it skips the past", async () => {
  const [key, control, texts] = [createKey(), new AbortController(), [] as string[]];
  const chat = new Backend(server.url, key);
  await chat.putRoom("help", { members: ["ada"] });
  await chat.send("help", "Old", { from: "ada" });
  const hasEvent = (text: string) => until(async () => (await chat.readFeed()).events.find((event) => event.text === text), text);
  const { at } = await hasEvent("Old");
  await until(() => Date.now() > at, "the next millisecond");
  let sent: Promise<unknown> | undefined;
  const slow: typeof fetch = async (url, init) => {
    if (String(url).includes("/feed")) await (sent ??= chat.send("help", "New", { from: "ada" }).then(() => hasEvent("New")));
    return fetch(url, init);
  };
  const handler = ({ text }: BackendEvent) => void (texts.push(text), control.abort());
  await new Backend(server.url, key, { platform: { fetch: slow } }).listen(handler, { signal: control.signal });
  expect(texts).toEqual(["New"]);
});

test("wrong options and a missing scope stop the assistant", async () => {
  const chat = await createBackend();
  for (const options of [{ attempts: 0 }, { deadlineMs: Infinity }])
    await expect(chat.assist("assistant", () => "Hi", options)).rejects.toThrow(RangeError);
  const key = server.admin(["create-key", chat.name, "--scopes", "read,write"])[0]!["key"] as string;
  const refused = expect(new Backend(server.url, key).assist("assistant", () => "Hi")).rejects.toThrow(/scope/);
  await until(() => chat.getCursor("assistant"), "the stored cursor");
  await chat.send("help", "Hello", { from: "ada" });
  await refused;
});
