/** The backend's client, against responses that the test decides. */
import { createHmac } from "node:crypto";
import { inspect } from "node:util";
import { beforeEach, describe, expect, test } from "vitest";
import {
  Backend,
  verifyMessageHook,
  verifyWebhook,
  type BackendEvent,
  type ListenProblem,
  type StreamingEventHandler,
} from "@rookery/sdk/backend";
import { FakeClock } from "./fake.js";
import { problem } from "./shop.js";

const KEY = `rkk_my_shop_${"a_".repeat(24)}`;
const json = (body: unknown) => new Response(JSON.stringify(body));
const never = () => new Promise<Response>(() => {});

let clock: FakeClock;
let requests: { line: string; body: unknown }[];
let respond: (line: string) => Response | Promise<Response>;
let backend: Backend;

beforeEach(() => {
  clock = new FakeClock();
  requests = [];
  const fetch = async (url: string, { method, body }: RequestInit) => {
    const line = `${method} ${url.replace("http://test/v1/backend/", "")}`;
    requests.push({ line, body: body instanceof Blob ? await body.text() : body && JSON.parse(String(body)) });
    return respond(line);
  };
  backend = new Backend("ws://test/", `${KEY}\n`, { platform: { clock, fetch, random: () => 0.5 } });
});

/** Responds with these in turn. */
function script(...responses: (Response | Error)[]): void {
  respond = () => {
    const next = responses.shift()!;
    return next instanceof Error ? Promise.reject(next) : next;
  };
}

describe("tokens", () => {
  test("a token is a JWT that is signed with the key", async () => {
    const [header, payload, signature] = (await backend.token(42, { name: "Jürgen ~?>" })).split(".");
    const decode = (part = "") => JSON.parse(Buffer.from(part, "base64url").toString()) as Record<string, number>;
    expect(decode(header)).toEqual({ alg: "HS256", typ: "JWT" });
    expect(decode(payload)).toEqual({
      iss: "my_shop",
      aud: "rookery",
      sub: "42",
      name: "Jürgen ~?>",
      exp: expect.closeTo(Date.now() / 1000 + 600, -2),
    });
    expect(signature).toBe(createHmac("sha256", KEY).update(`${header}.${payload}`).digest("base64url"));
    await expect(backend.token(42, { lifetime: 3_601 })).rejects.toThrow(RangeError);
  });

  test.each([undefined, null, {}, NaN, 1.5, 2 ** 53, "", ".", "..", "ü".repeat(128)])("%s is not an id", async (id) => {
    await expect(backend.token(id as string)).rejects.toThrow(TypeError);
    await expect(backend.removeMember("order-17", id as string)).rejects.toThrow(TypeError);
    expect(requests).toEqual([]);
  });

  test("missing settings are named, and logging the client does not show its key", () => {
    expect(() => new Backend(undefined as never, KEY)).toThrow("the server's URL");
    expect(() => new Backend("http://test", undefined as never)).toThrow("an API key");
    expect(inspect(backend, { depth: 9 })).not.toContain(KEY);
  });
});

describe("calls", () => {
  test("a message is repeated with the same id, no sooner than the server asks", async () => {
    const limited = new Response('{"code":"rate_limited","retry_after_ms":9000}', { status: 429 });
    script(new TypeError("reset"), new Response("", { status: 502 }), limited, json({ seq: 7 }));
    const sent = backend.send("a/b", "Paid", { from: 42n, mentions: [7] });
    await clock.advance(9_000);
    expect(requests).toHaveLength(3);
    await clock.until(() => requests.length === 4);
    expect(await sent).toBe(7);
    const line = requests[0]!.line;
    expect(line).toMatch(/^PUT rooms\/a%2Fb\/messages\/[\w-]{36}$/);
    expect(requests).toEqual(Array(4).fill({ line, body: { text: "Paid", from: "42", mentions: ["7"] } }));
  });

  test("a refusal is not repeated", async () => {
    script(problem(409, "conflict", "the room was deleted"));
    await expect(backend.putRoom(17)).rejects.toMatchObject({ code: "conflict", status: 409, message: "the room was deleted" });
  });

  test.each([
    ["is down", () => Promise.reject(new TypeError("refused"))],
    ["hangs", never],
  ])("a call to a server that %s times out", async (_, how) => {
    respond = how;
    const failed = backend.getUser(1).catch((error: unknown) => error);
    await clock.advance(30_000);
    expect(await failed).toMatchObject({ code: "unreachable", message: "the server cannot be reached at http://test" });
    expect(clock.timers).toBe(0);
  });

  test("lists continue after an empty page", async () => {
    script(json({ items: [], next: "a&b" }), json({ items: [{ room: "1" }], next: null }));
    expect(await backend.unread(1)).toEqual([{ room: "1" }]);
    expect(requests.map(({ line }) => line)).toEqual(["GET users/1/unread", "GET users/1/unread?cursor=a%26b"]);
  });
});

describe("files", () => {
  test("new files are uploaded as the sender, and only once if the message is repeated", async () => {
    script(json({ id: "f1" }), json({ id: "f2" }), problem(503, "unavailable"), json({ seq: 7 }));
    const files = [{ name: "a&b.txt", content: Buffer.from("one") }, "f0", Object.assign(new Blob(["two"]), { name: "c.txt" })];
    const sent = backend.send("r", "Here", { id: "m", from: 42, files, markRead: false });
    await clock.until(() => requests.length === 4);
    expect(await sent).toBe(7);
    const message = {
      line: "PUT rooms/r/messages/m",
      body: { text: "Here", from: "42", mark_read: false, files: [{ id: "f1" }, "f0", { id: "f2" }] },
    };
    expect(requests).toEqual([
      { line: "POST rooms/r/files?name=a%26b.txt&from=42", body: "one" },
      { line: "POST rooms/r/files?name=c.txt&from=42", body: "two" },
      message,
      message,
    ]);
  });

  test("what can't be sent is refused before any request", async () => {
    for (const file of [new Blob(["nameless"]), { name: "a" }, { name: "a", content: {} }, { name: "a", content: null }]) {
      await expect(backend.send("r", "", { files: [file as never] })).rejects.toThrow("expected a File");
    }
    await expect(backend.send("r", (async function* () {})(), { cards: [{}] })).rejects.toThrow("can't have cards");
    expect(requests).toEqual([]);
  });
});

describe("listen", () => {
  const event = (seq: number, more: Partial<BackendEvent> = {}) => ({
    id: `e${seq}`,
    type: "message",
    room: "r",
    seq,
    from: "42",
    system: false,
    body: { text: `text ${seq}` },
    ...more,
  });
  /** The answers, and the saves that move the cursor. */
  const writes = () =>
    requests
      .filter(({ line, body }) => line.startsWith("PUT") && (body as { cursor?: string }).cursor !== "c1")
      .map(({ line, body }) => [line.split("/").at(-1), body]);
  const isIdle = () => writes().some(([name]) => name === "default");
  let problems: ListenProblem[];
  let stop: AbortController;

  function listen(batch: object, handler: StreamingEventHandler, answer: () => Response = () => json({ seq: 99 })): Promise<void> {
    [problems, stop] = [[], new AbortController()];
    respond = (line) => {
      if (line.includes("cursors/default")) return json({ cursor: "c1" });
      if (line.includes("feed")) return line.includes("after=c1") ? json({ ...batch, cursor: "c2" }) : never();
      return answer();
    };
    return backend.listen(handler, { signal: stop.signal, onProblem: (one) => problems.push(one) });
  }

  test("answers have ids from their events, skip the system's entries, and come before the cursor moves", async () => {
    const events = [
      event(1),
      event(2, { system: true }),
      event(3, { type: "reply", target: 1, body: { text: "", thread: true } }),
      event(4, { type: "unread", system: true }),
    ];
    const running = listen({ events }, ({ text }) => `Re: ${text}`);
    await clock.until(isIdle);
    expect(writes()).toEqual([
      ["answer-e1", { text: "Re: text 1", reply_to: 1 }],
      ["answer-e3", { text: "Re: ", reply_to: 1, thread: true }],
      ["answer-e4", { text: "Re: text 4" }],
      ["default", { cursor: "c2" }],
    ]);
    stop.abort();
    await running;
    expect([problems, clock.timers]).toEqual([[], 0]);
  });

  test("reports, blocks and erasures reach the handler, and are never answered", async () => {
    const types = ["report", "block", "unblock", "erasure"] as const;
    const seen: BackendEvent[] = [];
    const streamed = async function* (one: BackendEvent) {
      yield `Answer ${seen.push(one)}`;
    };
    void listen({ events: types.map((type, at) => event(at, { type, system: true })) }, (one) =>
      one.seq % 2 ? streamed(one) : `Answer ${seen.push(one)}`,
    );
    await clock.until(isIdle);
    await expect(backend.answer(seen[0]!, "Thanks")).rejects.toThrow("can't be answered");
    expect([seen.map(({ type }) => type), writes(), problems]).toEqual([types, [["default", { cursor: "c2" }]], []]);
  });

  test("a failing handler is called again while later events wait, and an accidental result is no answer", async () => {
    const seen: number[] = [];
    void listen({ events: [event(1), event(2)], gap: true }, ({ seq }) =>
      seen.push(seq) < 3 ? Promise.reject(new Error("busy")) : (seq as never),
    );
    await clock.until(isIdle);
    expect([seen, writes()]).toEqual([[1, 1, 1, 2], [["default", { cursor: "c2" }]]]);
    expect(problems).toMatchObject([
      { outcome: "skipped", error: { code: "missing" } },
      { outcome: "retrying", event: { seq: 1 } },
      { outcome: "retrying" },
    ]);
  });

  test("an answer outlasts a long outage without another call of the handler", async () => {
    const back = clock.now() + 120_000;
    let calls = 0;
    void listen(
      { events: [event(1)] },
      () => `call ${++calls}`,
      () => (clock.now() < back ? problem(503, "unavailable") : json({ seq: 2 })),
    );
    await clock.advance(120_000);
    await clock.until(isIdle);
    expect(writes().slice(-2)).toEqual([
      ["answer-e1", { text: "call 1", reply_to: 1 }],
      ["default", { cursor: "c2" }],
    ]);
  });

  test("an answer to a deleted room is skipped", async () => {
    void listen(
      { events: [event(1)] },
      () => "Hello",
      () => problem(404, "not_found"),
    );
    await clock.until(isIdle);
    expect(problems).toMatchObject([{ outcome: "skipped", event: { id: "e1" } }]);
  });

  test.each([
    [401, "unauthenticated", "revoked"],
    [403, "forbidden", "the key lacks the scope write"],
    [404, "other", "a proxy"],
  ])("%i %s stops the loop, and the cursor stays", async (status, code, detail) => {
    await expect(
      listen(
        { events: [event(1)] },
        () => "Hello",
        () => problem(status, code, detail),
      ),
    ).rejects.toMatchObject({ status });
    expect(writes().map(([name]) => name)).toEqual(["answer-e1"]);
  });
});

describe("webhooks", () => {
  const SECRET = "whsec_AAECAwQFBgcICQoLDA0ODxAREhMUFRYX";
  const BODY = '{"events":[{"id":"e1","body":{"text":"Grüße"}}],"cursor":"c"}';

  function signed(age = 0): Record<string, string> {
    const time = String(Math.floor(Date.now() / 1000) - age);
    const signature = createHmac("sha256", Buffer.from(SECRET.slice(6), "base64"))
      .update(`m1.${time}.${BODY}`)
      .digest("base64");
    return { "Webhook-Id": "m1", "webhook-timestamp": time, "webhook-signature": `v1,${"A".repeat(43)}= v1,${signature}` };
  }

  test("a signed request gives its events, with each kind of headers and body", async () => {
    for (const body of [BODY, Buffer.from(BODY), await new Blob([BODY]).arrayBuffer()]) {
      for (const headers of [signed(), new Headers(signed())])
        expect(await verifyWebhook(SECRET, headers, body)).toMatchObject({ events: [{ text: "Grüße" }] });
    }
  });

  test.each<[string, () => Record<string, string>, string, string]>([
    ["a changed body", signed, `${BODY} `, "unauthenticated"],
    ["another id", () => ({ ...signed(), "Webhook-Id": "m2" }), BODY, "unauthenticated"],
    ["a malformed signature", () => ({ ...signed(), "webhook-signature": "v1,%%%" }), BODY, "unauthenticated"],
    ["no headers", () => ({}), BODY, "unauthenticated"],
    ["an old time", () => signed(400), BODY, "expired"],
    ["a future time", () => signed(-400), BODY, "expired"],
  ])("a request with %s is refused", async (_, headers, body, code) => {
    for (const verify of [verifyWebhook, verifyMessageHook])
      await expect(verify(SECRET, headers(), body)).rejects.toMatchObject({ code, status: 401 });
  });

  test("mistakes of the developer are named", async () => {
    await expect(verifyWebhook("", signed(), BODY)).rejects.toThrow("whsec_");
    await expect(verifyWebhook(SECRET, signed(), JSON.parse(BODY) as string)).rejects.toThrow("not parsed JSON");
  });
});
