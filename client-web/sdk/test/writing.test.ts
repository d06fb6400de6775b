/** How a backend streams messages, and handles several rooms at once. */
import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import { Backend, Refusal, type ListenProblem, type StreamingEventHandler, type TextItem } from "@rookery/sdk/backend";
import { pause } from "../src/runtime/retries.js";
import { Splitter } from "../src/writing/splitter.js";
import { FakeClock } from "./fake.js";
import { FakeStreams } from "./fakestreams.js";
import { problem } from "./shop.js";

let clock: FakeClock;
let server: FakeStreams;
let backend: Backend;
let problems: ListenProblem[];
let stop: AbortController;

beforeEach(() => {
  [clock, problems, stop] = [new FakeClock(), [], new AbortController()];
  server = new FakeStreams(clock);
  backend = new Backend("http://test", `rkk_shop_${"a".repeat(48)}`, { platform: { clock, fetch: server.fetch, random: () => 0.5 } });
});
afterEach(async () => {
  stop.abort();
  await clock.advance(3_000);
  expect(clock.timers).toBe(0);
});

const never = () => new Promise<never>(() => {});

/** Waits for a number of milliseconds, throws an error, and yields other steps. */
async function* script(...steps: (TextItem | number | Error)[]): AsyncGenerator<TextItem> {
  for (const step of steps) {
    if (step instanceof Error) throw step;
    if (typeof step === "number") await (step === Infinity ? never() : pause(clock, step));
    else yield step;
  }
}

/** Moves the clock until the promise has a result or an error, and returns that. */
async function outcome(promise: Promise<unknown>): Promise<unknown> {
  let isSettled = false;
  const result = promise.catch((error: unknown) => error).finally(() => (isSettled = true));
  await clock.until(() => isSettled);
  return result;
}

const listen = (handler: StreamingEventHandler, concurrency = 1) =>
  backend.listen(handler, { concurrency, signal: stop.signal, onProblem: (one) => problems.push(one) });
const allHandled = () => clock.until(() => server.saved === server.events.length);

describe("send", () => {
  test("the first item goes out at once, a status lasts until the next text, and the text is well-formed", async () => {
    const sent = backend.send(
      "r",
      script({ status: "😀".repeat(300) }, "", null, undefined, 2_000, "\ufeffHi \ud83d", 100, "\ude00\ude00\ud83d"),
      { id: "m" },
    );
    for (const ms of [0, 1_900]) {
      await clock.advance(ms);
      expect(server.messages.get("m")!.status).toBe(`${"😀".repeat(199)}…`);
    }
    expect(await outcome(sent)).toBe(1);
    expect(server.messages.get("m")).toMatchObject({ text: "\ufeffHi 😀\ufffd\ufffd", status: undefined, end: "finished" });
    expect(await outcome(backend.send("r", script()))).toBeNull();
  });

  test.each([
    ["hangs", never],
    ["is down", () => problem(502, "other")],
    ["lacks the room", () => new Response('{"results":[{"state":"refused","code":"unavailable"}]}')],
  ])("lost text is repeated soon after the server %s, but not for ever", async (_, failure) => {
    const sent = backend.send("r", script("Grüße", 1_000, " aus Köln", Infinity), { id: "m" });
    await clock.advance(100);
    server.intercept = failure;
    await clock.advance(5_000);
    [server.intercept, server.messages.get("m")!.text] = [() => false, "Grü"];
    await clock.advance(2_500);
    expect(server.stored).toEqual([["Grüße aus Köln", undefined]]);
    server.intercept = failure;
    expect(await outcome(sent)).toBeInstanceOf(Refusal);
  });

  test.each([1, 300])("300 messages with items of %i bytes share requests within the limits, and none starves", async (bytes) => {
    const steps = Array.from({ length: 3 }, () => ["x".repeat(bytes), 50]).flat();
    await outcome(Promise.all(Array.from({ length: 300 }, (_, id) => backend.send("r", script(...steps), { id }))));
    expect(server.stored).toEqual(Array(300).fill(["x".repeat(3 * bytes), "finished"]));
    expect(
      server.posts.filter(
        ({ bytes, additions }) => bytes > 65_536 || additions.length > 256 || new Set(additions.map(({ end }) => end)).size > 1,
      ),
    ).toEqual([]);
    const texts = server.posts.filter(({ additions }) => !additions[0]!.end);
    expect(texts.slice(1).filter(({ at }, before) => at - texts[before]!.at < 50)).toEqual([]);
    const turns = texts.flatMap(({ additions }) => additions.map(({ stream }) => stream));
    // The first message has had its first turn before the others were started.
    expect(new Set(turns.slice(0, 301)).size).toBe(300);
  });

  test.each([
    [new RangeError("no model"), RangeError],
    [{ choices: [] } as never, TypeError],
  ])("%s interrupts the message", async (step, type) => {
    expect(await outcome(backend.send("r", script("Hello", step)))).toBeInstanceOf(type);
    expect(server.stored).toEqual([["Hello", "interrupted"]]);
  });

  test("an abort interrupts the message, and a discarded message is an error", async () => {
    const sent = [{ signal: stop.signal }, { id: "m" }].map((options) => backend.send("r", script("Hello", Infinity), options));
    await clock.advance(100);
    stop.abort();
    server.messages.get("m")!.end = "discarded";
    expect(await outcome(Promise.allSettled(sent))).toMatchObject([{ reason: { name: "AbortError" } }, { reason: { code: "not_found" } }]);
    expect(server.stored[0]).toEqual(["Hello", "interrupted"]);
  });

  test("an endless text is read only as far as 20 messages hold, and mentions once", async () => {
    let read = 0;
    function* endless() {
      while (++read) yield 'ü"';
    }
    server.capacity = 4;
    expect(await outcome(backend.send("r", endless(), { id: "m", mentions: [7] }))).toMatchObject({ code: "too_large" });
    expect(server.stored).toEqual([...Array(19).fill(['ü"', "continued"]), ['ü"', "interrupted"]]);
    expect([read, server.messages.get("m")!.fields, server.messages.get("m.20")!.fields]).toEqual([21, { mentions: ["7"] }, {}]);
  });

  test.each([
    [850, "\n```\na\n\nb\n```\n\n"],
    [950, " a\n"],
    [990, " "],
  ])("after %i of 1,000 bytes, a message ends with %j", (bytes, ending) => {
    const [splitter, first] = [new Splitter(), "x".repeat(bytes) + ending];
    splitter.begin(1_000);
    expect(splitter.take(`${first}Next`)).toBe(first);
  });

  test.each([5_000, 60_000])("the next part waits for a slow mode of %i ms", async (ms) => {
    const end = clock.now() + ms;
    const refusal = () => new Response(JSON.stringify({ code: "rate_limited", retry_after_ms: end - clock.now() }), { status: 429 });
    [server.capacity, server.intercept] = [4, (path) => path.endsWith("m.2") && clock.now() < end && refusal()];
    const sent = backend.send("r", script("One two"), { id: "m" });
    await clock.advance(ms - 1);
    expect(server.stored).toHaveLength(1);
    expect([await outcome(sent), server.stored[1]]).toEqual([1, ["two", "finished"]]);
  });

  test.each([0, 1, 2])("each part of a code block has its opening line, also after a takeover of %i parts", async (count) => {
    const parts = ["```js\nfirst();\n", "```js\nagain();\n", "```js\nz\n```\nOk", "ay"];
    server.capacity = 17;
    parts
      .slice(0, count)
      .forEach((text, at) => server.messages.set(at ? "m.2" : "m", { lease: "dead", heardAt: 0, text, end: "continued" }));
    await outcome(backend.send("r", script(..."```js\nfirst();\nagain();\nz\n```\nOkay"), { id: "m" }));
    expect([...server.messages.values()].map(({ text }) => text)).toEqual(parts);
  });

  test("another text does not continue a stored code block", async () => {
    server.messages.set("m", { lease: "dead", heardAt: 0, text: "```js\na\n", end: "continued" });
    await outcome(backend.send("r", script("Prose"), { id: "m" }));
    expect(server.stored[1]).toEqual(["Prose", "finished"]);
  });

  test("options in place of the text are explained", () =>
    expect(backend.send("r", { text: "Hi" } as never)).rejects.toThrow("send(room, text"));
});

describe("a streamed answer", () => {
  beforeEach(() => server.ask());

  test("a stop aborts the signal and closes a hanging iterator within a second, and only then the cursor moves", async () => {
    const [text, signals] = [script("Hello", Infinity), [] as AbortSignal[]];
    const close = vi.spyOn(text, "return");
    void listen((_, { signal }) => (signals.push(signal), { text, from: "assistant" }));
    await clock.advance(20_000);
    const message = server.messages.get("answer-e1")!;
    expect([server.saved, signals[0]!.aborted, message.fields]).toEqual([0, false, { from: "assistant", reply_to: 1, question: 1 }]);
    message.end = "stopped";
    await clock.advance(600);
    expect([server.saved, signals[0]!.aborted, close.mock.calls.length, problems]).toEqual([1, true, 1, []]);
  });

  test("a waiting copy follows all parts without reading its iterable", async () => {
    server.capacity = 4;
    const [unused, signals] = [script("Other"), [] as AbortSignal[]];
    const next = vi.spyOn(unused, "next");
    void listen(() => script("One ", 3_000, "two", 15_000));
    void listen((_, { signal }) => (signals.push(signal), unused));
    await clock.advance(17_000);
    expect(server.saved).toBe(0);
    await clock.until(() => signals[0]!.aborted);
    expect([server.stored, next.mock.calls]).toEqual([
      [
        ["One ", "continued"],
        ["two", "finished"],
      ],
      [],
    ]);
    expect(server.posts.filter(({ additions }) => new Set(additions.map(({ stream }) => stream)).size < additions.length)).toEqual([]);
  });

  test.each([
    ["One two", "two"],
    ["Once more", "Once more"],
    ["On", "On"],
  ])("a copy with the text %j continues `One ` with %j", async (own, rest) => {
    const dead = { lease: "dead", heardAt: clock.now() };
    server.messages.set("answer-e1", { ...dead, text: "One ", end: "continued" }).set("answer-e1.2", { ...dead, text: "t" });
    void listen(() => script(...own));
    await allHandled();
    expect(server.stored[1]).toEqual([rest, "finished"]);
  });

  test("a replaced handler is aborted, and called again when the message is vacant", async () => {
    const signals: AbortSignal[] = [];
    void listen((_, { signal }) => (signals.push(signal) === 1 ? script("First", Infinity) : script("Second")));
    await clock.advance(100);
    server.messages.get("answer-e1")!.lease = "other";
    await clock.advance(9_000);
    expect(signals.map(({ aborted }) => aborted)).toEqual([true]);
    await clock.advance(3_000);
    expect([server.stored, server.saved, signals[1]!.aborted, problems]).toEqual([[["Second", "finished"]], 1, false, []]);
  });

  test.each([
    ["", "Second", 1_000, ["Second", "finished"]],
    ["First", "Second", 12_000, ["Second", "finished"]],
    ["First", null, 1_000, ["First", "interrupted"]],
  ])("a handler that fails after %j and then answers %j is done within %i ms", async (first, second, ms, stored) => {
    const error = new Refusal("not_found", "of another call", 404);
    void listen(() => (problems.length ? second && script(second) : script(first, error)));
    await clock.advance(ms);
    expect([server.stored, server.saved, problems]).toMatchObject([[stored], 1, [{ outcome: "retrying", error }]]);
  });

  test.each([
    ["", 16_000, "Sorry, I can't answer right now."],
    ["Well,", 16_000, "Well,\n\nSorry, I can't answer right now."],
    ["Well,", 20, "Well,"],
  ])("a text that always fails after %j, with space for %i bytes, ends as %j after 3 attempts", async (first, capacity, text) => {
    server.capacity = capacity;
    server.ask("r", { type: "reaction" });
    void listen(({ seq }) => (seq === 1 ? script(first, new Error("no model")) : "Next"));
    await clock.advance(25_000);
    expect(server.stored).toEqual([
      [text, "interrupted"],
      ["Next", "ordinary"],
    ]);
    expect([server.saved, problems.map(({ outcome }) => outcome)]).toEqual([2, ["retrying", "retrying", "skipped"]]);
  });

  test("an encrypted room is reported", async () => {
    server.intercept = (path) => path.includes("streams") && problem(409, "encrypted");
    void listen(() => script("Hello"));
    await allHandled();
    expect([server.stored, problems]).toMatchObject([[], [{ outcome: "skipped", error: { code: "encrypted" } }]]);
  });

  test.each(["stopped", "revoked"])("a loop that is %s leaves its answers and the cursor to another copy", async (how) => {
    const signals: AbortSignal[] = [];
    server.ask("other");
    const running = listen((_, { signal }) => (signals.push(signal), script("Hello", Infinity)), 2);
    await clock.advance(200);
    if (how === "stopped") stop.abort();
    else server.intercept = () => problem(401, "unauthenticated");
    expect(await outcome(running)).toEqual(how === "stopped" ? undefined : expect.objectContaining({ status: 401 }));
    expect([server.stored, server.saved, signals.map(({ aborted }) => aborted)]).toEqual([
      Array(2).fill(["Hello", undefined]),
      0,
      [true, true],
    ]);
  });
});

describe("listen", () => {
  test.each([
    [1, [1, 2]],
    [2, [1, 2, 4, 5]],
    [3, [1, 2, 4, 5, 6]],
  ])("with concurrency %i, the events %j begin while rooms are slow", async (concurrency, begun) => {
    for (const room of ["quick", "slow", "slow", "quick", "slow too", "quick"]) server.ask(room);
    const seen: number[] = [];
    void listen(({ seq, room }) => (seen.push(seq), script("Yes", room === "quick" ? 0 : 3_000)), concurrency);
    await clock.advance(2_000);
    expect([seen, server.saved]).toEqual([begun, 1]);
    await allHandled();
    expect(server.stored).toEqual(Array(6).fill(["Yes", "finished"]));
  });

  test.each([
    [1, 2_000, "erased"],
    [2, 2_000, "erased"],
    [2, 2_000, "deleted"],
    [1, 100, undefined],
  ])("with concurrency %i, a question behind an answer of %i ms is masked as %s", async (concurrency, ms, masked) => {
    server.batchSize = 2;
    for (const text of ["First", "Secret"]) server.ask("r", { body: { text } });
    const page = masked === "deleted" ? problem(404, "not_found") : new Response('{"items":[{"seq":2,"masked":"erased"}]}');
    server.intercept = (path) => path.includes("timeline") && page;
    const seen: unknown[] = [];
    void listen(({ text, body, masked }) => seen.push([text, body, masked]) === 1 && script("Yes", ms), concurrency);
    await allHandled();
    expect(seen[1]).toEqual(masked ? ["", undefined, masked] : ["Secret", { text: "Secret" }, undefined]);
  });

  test("a failing handler is called without a limit, and leaves its place to other rooms", async () => {
    for (const room of ["bad", "bad", "good"]) server.ask(room, { type: "reaction" });
    void listen(({ seq }) => (seq === 1 && problems.length < 6 ? Promise.reject(new Error("down")) : `Re ${seq}`), 1);
    await clock.advance(1_000);
    expect([server.stored, server.saved]).toEqual([[["Re 3", "ordinary"]], 0]);
    await clock.advance(15_000);
    expect([server.messages.size, server.saved, problems]).toMatchObject([3, 3, Array(6).fill({ outcome: "retrying" })]);
  });

  test("a restart skips more than 200 finished events although another room hangs, but not new ones with their numbers", async () => {
    const ask = (room: string, seq: number, at = seq) => server.ask(room, { id: `${room.repeat(32)}_${seq}_${at}` });
    server.batchSize = 100;
    ask("a", 1);
    for (let seq = 1; seq <= 300; seq++) ask("b", seq);
    const seen: string[] = [];
    const options = { signal: stop.signal, onProblem() {} };
    const first = backend.listen(({ room, id }) => (room === "a" ? script("Hm", Infinity) : void seen.push(id)), options);
    await clock.until(() => seen.length === 300);
    stop.abort();
    await outcome(first);
    // As after a restore.
    ask("b", 7, 301);
    [seen.length, stop] = [0, new AbortController()];
    void listen(({ id }) => void seen.push(id.slice(31)));
    await allHandled();
    expect([seen, server.finished]).toEqual([["a_1_1", "b_7_301"], []]);
  });

  test("an old message has the edit from a later batch, and only that message is read again", async () => {
    for (const text of ["Order 17", "Hello"]) server.ask("r", { at: 1, body: { text } });
    server.ask("r", { at: 1, type: "edit", target: 1, body: { text: "Order 71" } });
    const page = vi.fn(() => Response.json({ items: [{ seq: 1, at: 1, edit_seq: 3, body: { text: "Order 71" } }] }));
    server.intercept = (path) => path.includes("timeline") && page();
    const texts: string[] = [];
    void listen(({ text }) => void texts.push(text));
    await allHandled();
    expect([texts, page.mock.calls.length]).toEqual([["Order 71", "Hello", "Order 71"], 1]);
  });

  test("the feed pauses while 10,000 events wait", async () => {
    server.batchSize = 1_000;
    while (server.events.length < 12_000) server.ask();
    void listen(({ seq }) => (seq === 1 ? pause(clock, 60_000) : never()), 2);
    await clock.advance(59_000);
    expect([server.read, problems]).toMatchObject([10_000, [{ error: { code: "too_many" } }]]);
    await clock.advance(2_000);
    expect(server.read).toBe(11_000);
  });

  test.each([0, 1.5, NaN])("%s is no concurrency", (concurrency) => expect(listen(() => {}, concurrency)).rejects.toThrow(RangeError));

  test("the own answers are left out, but not that they are unread", async () => {
    for (const type of ["reply", "unread"]) server.ask("r", { type, answer: true });
    void listen(({ type }) => type);
    await allHandled();
    expect(server.stored).toEqual([["unread", "ordinary"]]);
  });
});
