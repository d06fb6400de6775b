/** Requests that hang, computers that sleep, and clocks that are set. */
import { beforeEach, describe, expect, test } from "vitest";
import { Rookery, type Platform } from "@rookery/sdk";
import { steadyClock } from "../src/runtime/platform.js";
import { settle, World } from "./fake.js";

let world: World;
/** What the next requests do: they hang if their path is in here. */
let hanging: Set<string>;
let aborted: string[];

beforeEach(() => {
  world = new World();
  hanging = new Set();
  aborted = [];
});

const until = (holds: () => boolean, what: string) => world.clock.until(holds, what);

/** A network in which some requests never get an answer. */
function platform(more: Partial<Platform> = {}): Partial<Platform> {
  const fetch: Platform["fetch"] = (url, init) => {
    const path = new URL(url).pathname;
    if (!hanging.has(path)) return world.server.fetch(url, init);
    init.signal?.addEventListener("abort", () => aborted.push(path));
    return new Promise(() => {});
  };
  return { fetch, ...more };
}

describe("a request that hangs", () => {
  test("is given up, so that other tabs can refresh the token", async () => {
    const [one, two] = [await world.tab(platform()), await world.tab(platform())];
    hanging.add("/v1/sessions/refresh");
    const results: string[] = [];
    void one.auth.refresh().catch(({ code }) => results.push(code));
    await settle();
    hanging.clear();
    void two.auth.refresh().then(() => results.push("refreshed"));
    const begun = world.clock.now();
    await until(() => results.length === 2, "both answers");
    expect(results).toContain("refreshed");
    expect(aborted).toEqual(["/v1/sessions/refresh"]);
    expect(world.clock.now() - begun).toBeLessThan(11_000);
  });

  test("does not hold up a tab that waits for a suspended one", async () => {
    const alice = await world.tab(platform());
    void world.locks.within("rookery-refresh", () => new Promise(() => {}));
    let refreshed = false;
    void alice.auth.refresh().then(() => (refreshed = true));
    await until(() => refreshed, "the token");
  });

  test("to local storage does not keep the page from starting", async () => {
    const room = world.server.room("lounge");
    const store = { writers: () => new Promise<never>(() => {}) } as never;
    const alice = new Rookery({ server: "http://test", client: "sdk", platform: world.platform({ store }) });
    await alice.signIn("alice", "password");
    void alice.start();
    await until(() => alice.connection.state === "ready", "the connection");
    alice.send(room.id, "still");
    await until(() => room.head === 1, "the message");
  });

  test("over REST ends as unreachable", async () => {
    const alice = await world.tab(platform());
    hanging.add("/v1/me");
    let code = "";
    void alice.rest.me().catch((error) => (code = error.code));
    await until(() => code !== "", "the end");
    expect(code).toBe("unreachable");
  });

  test("over the socket is refused as transient", async () => {
    const room = world.server.room("lounge");
    const alice = await world.tab(platform());
    world.server.ignores.add("open");
    alice.open(room.id);
    await until(() => world.server.of("open").length === 1, "the request");
    world.server.ignores.clear();
    await until(() => alice.timeline(room.id).live, "the room");
    expect(alice.connection.state).toBe("ready");
  });
});

describe("waking up", () => {
  test("repeats a refresh that got no answer", async () => {
    let wake = () => {};
    const alice = await world.tab(
      platform({
        onWake: (run) => {
          wake = run;
          return () => {};
        },
      }),
    );
    hanging.add("/v1/sessions/refresh");
    let refreshed = false;
    void alice.auth.refresh().then(() => (refreshed = true));
    await settle();
    hanging.clear();
    wake();
    await settle();
    expect(aborted).toEqual([]);
    await world.clock.advance(2_500);
    wake();
    await settle();
    await settle();
    expect(aborted).toEqual(["/v1/sessions/refresh"]);
    expect(refreshed).toBe(true);
  });

  test("dials again when the first attempt is stalled", async () => {
    let wake = () => {};
    let sockets = 0;
    const silent = { readyState: 0, onopen: null, onmessage: null, onclose: null, onerror: null, send() {}, close() {} };
    const plain = world.platform().socket!;
    const alice = new Rookery({
      server: "http://test",
      client: "sdk",
      platform: world.platform({
        socket: (url, protocol) => (sockets++ === 0 ? { ...silent } : plain(url, protocol)),
        onWake: (run) => {
          wake = run;
          return () => {};
        },
      }),
    });
    await alice.signIn("alice", "password");
    await alice.start();
    await until(() => sockets === 1, "the first attempt");
    await world.clock.advance(3_000);
    wake();
    await settle();
    await settle();
    expect([sockets, alice.connection.state]).toEqual([2, "ready"]);
  });
});

describe("a clock that is set", () => {
  test("does not change durations", () => {
    let [wall, ticks] = [1_000_000, 500];
    const now = steadyClock(
      () => wall,
      () => ticks,
    );
    const start = now();
    const pass = (ms: number) => {
      wall += ms;
      ticks += ms;
    };
    pass(10);
    wall -= 3_600_000;
    expect(now() - start).toBe(10);
    pass(90);
    expect(now() - start).toBe(100);
  });

  test("counts the time that the computer slept", () => {
    let wall = 1_000_000;
    const now = steadyClock(
      () => wall,
      () => 500,
    );
    const start = now();
    wall += 8 * 3_600_000;
    expect(now() - start).toBe(8 * 3_600_000);
  });

  test("back by an hour stops neither pings nor refreshes, and keeps messages in order", async () => {
    const room = world.server.room("lounge");
    let back = 0;
    const { clock } = world;
    const setBack = { now: clock.now, wall: () => clock.now() - back, setTimeout: clock.setTimeout, clearTimeout: clock.clearTimeout };
    const alice = await world.tab({ clock: setBack });
    world.server.decide = () => "ignore";
    alice.send(room.id, "first");
    back = 3_600_000;
    alice.send(room.id, "second");
    expect(alice.pending(room.id).map((message) => message.body["text"])).toEqual(["first", "second"]);
    await clock.advance(30_000);
    expect(world.server.of("ping").length).toBeGreaterThan(0);
    const waits: number[] = [];
    alice.connection.on("state", ({ retryAt }) => {
      if (retryAt) waits.push(retryAt - setBack.wall());
    });
    world.server.closeAll(1006);
    await until(() => waits.length === 1, "the loss");
    expect(waits).toEqual([200]);
    await until(() => alice.connection.state === "ready", "the return");
    await clock.advance(570_000);
    expect(world.server.refreshes).toBe(1);
  });
});
