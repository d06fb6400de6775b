/** Where clients connect and when they come back, so that many of them are spread over servers and time. */
import { beforeEach, describe, expect, test } from "vitest";
import { Rookery } from "@rookery/sdk";
import { advisedUrl } from "../src/connection/advice.js";
import { backoff, BACKOFF_FIRST_MS, BACKOFF_MAX_MS } from "../src/connection/backoff.js";
import { World } from "./fake.js";

const OWN = "ws://test/v1/socket";
const OTHER = "ws://other/v1/socket";

let world: World;
/** The addresses of all sockets, in order. */
let dialled: string[];

beforeEach(() => {
  world = new World();
  dialled = [];
});

const advise = (url: string) => {
  world.server.advice = () => new Response(JSON.stringify({ url, nodes: 2 }));
};
const until = (holds: () => boolean, what: string) => world.clock.until(holds, what);

/** A client that asks; sockets to `away` break before they are open, those to `mad` can't be made. */
async function client({ spread = true, away = "", mad = "" } = {}): Promise<Rookery> {
  const platform = world.platform();
  const socket = platform.socket!;
  platform.socket = (url, protocol) => {
    dialled.push(url);
    if (url === mad) throw new SyntaxError("no such address");
    world.server.up = url !== away;
    return socket(url, protocol);
  };
  const rookery = new Rookery({ server: "http://test", client: "sdk", spread, platform });
  await rookery.signIn("alice", "password");
  await rookery.start();
  return rookery;
}

describe("where to connect", () => {
  test("a client that asks for advice connects where the server says, each time", async () => {
    advise(OTHER);
    const alice = await client();
    await until(() => alice.connection.state === "ready", "the connection");
    advise("/v1/socket");
    world.server.closeAll(1006);
    await until(() => dialled.length === 2 && alice.connection.state === "ready", "the next connection");
    expect(dialled).toEqual([OTHER, OWN]);
  });

  test("a client that a busy server sends away asks again, and moves at once", async () => {
    advise(OWN);
    const alice = await client();
    await until(() => alice.connection.state === "ready", "the connection");
    advise(OTHER);
    world.server.tellAll({ type: "goodbye", code: 4000, reason: "", reconnect: true, after_ms: 0 });
    await world.clock.advance(1);
    world.server.closeAll(4000);
    const sentAway = world.clock.now();
    await until(() => dialled.length === 2, "the next connection");
    expect(dialled).toEqual([OWN, OTHER]);
    expect(world.clock.now() - sentAway).toBeLessThan(1_000);
  });

  test("a client that does not ask connects to its own server", async () => {
    advise(OTHER);
    const alice = await client({ spread: false });
    await until(() => alice.connection.state === "ready", "the connection");
    expect(dialled).toEqual([OWN]);
  });

  test("without a valid answer in time, it connects to its own server", async () => {
    const answers = [
      () => new Response(null, { status: 404 }),
      () => new Response("?"),
      () => new Response(JSON.stringify({ url: "mailto:a@b" })),
      () => new Promise<Response>(() => {}),
    ];
    for (const answer of answers) {
      world = new World();
      dialled = [];
      world.server.advice = answer;
      const alice = await client();
      await until(() => alice.connection.state === "ready", "the connection");
      expect(dialled).toEqual([OWN]);
    }
  });

  test.each([{ away: OTHER }, { mad: OTHER }])("advice that leads nowhere is not followed twice in a row (%o)", async (trouble) => {
    advise(OTHER);
    const alice = await client(trouble);
    await until(() => alice.connection.state === "ready", "the connection");
    expect(dialled).toEqual([OTHER, OWN]);
    world.server.closeAll(1006);
    await until(() => dialled.length === 4 && alice.connection.state === "ready", "the next connection");
    expect(dialled.slice(2)).toEqual([OTHER, OWN]);
  });

  test("a client stopped and started while it waits for advice ends with one socket", async () => {
    const answers: (() => void)[] = [];
    world.server.advice = () => new Promise((resolve) => answers.push(() => resolve(new Response(JSON.stringify({ url: OTHER })))));
    const alice = await client();
    await until(() => answers.length === 1, "the question");
    alice.connection.stop();
    alice.connection.start();
    await until(() => answers.length === 2, "the next question");
    for (const answer of answers) answer();
    await until(() => alice.connection.state === "ready", "the connection");
    expect(dialled).toEqual([OTHER]);
  });

  test("advice that would drop encryption is ignored", () => {
    expect(advisedUrl("wss://chat.example/v1/socket", "ws://a.chat.example/v1/socket")).toBeNull();
    expect(advisedUrl("wss://chat.example/v1/socket", "wss://a.chat.example/v1/socket")).toBe("wss://a.chat.example/v1/socket");
    expect(advisedUrl("wss://chat.example/v1/socket", "/v1/socket")).toBe("wss://chat.example/v1/socket");
    expect(advisedUrl("ws://test/v1/socket", "https://a/")).toBeNull();
  });
});

describe("reconnect delays", () => {
  test("are random up to a bound that doubles", () => {
    expect([0, 1, 2, 3].map((attempt) => backoff(attempt, () => 1))).toEqual([1, 2, 4, 8].map((times) => times * BACKOFF_FIRST_MS));
    expect(backoff(1_000, () => 1)).toBe(BACKOFF_MAX_MS);
    expect(backoff(5, () => 0)).toBe(0);
    expect(backoff(2, () => 0.5)).toBe(2 * BACKOFF_FIRST_MS);
  });

  test("spread out clients that a stopping server gave the same time", async () => {
    const alice = await client({ spread: false });
    await until(() => alice.connection.state === "ready", "the connection");
    let wait = 0;
    alice.connection.on("state", ({ retryAt }) => {
      if (retryAt) wait = retryAt - world.clock.now();
    });
    world.server.tellAll({ type: "goodbye", code: 4000, reason: "drain", reconnect: true, after_ms: 7_000 });
    await world.clock.advance(1);
    world.server.closeAll(4000);
    await until(() => wait > 0, "the wait");
    expect(wait).toBe(7_000 + BACKOFF_FIRST_MS / 2);
  });
});
