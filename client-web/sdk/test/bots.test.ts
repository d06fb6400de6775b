/** What programs without a user need: rates, the loop over entries, and waits that end. Against a fake server. */
import { beforeEach, describe, expect, test } from "vitest";
import { positionOf, Rookery, type EntriesGap, type EntriesOptions, type Rate, type Refusal } from "@rookery/sdk";
import { QUEUE_FRAMES } from "../src/connection/pacer.js";
import { id, settle, World, type FakeRoom } from "./fake.js";

let world: World;
let room: FakeRoom;

beforeEach(() => {
  world = new World();
  room = world.server.room("lounge");
});

const until = (holds: () => boolean, what: string) => world.clock.until(holds, what);
const range = (first: number, last: number) => Array.from({ length: last - first + 1 }, (_, index) => first + index);
const say = (count: number) => range(1, count).forEach((n) => world.server.say(room, `text ${n}`));
const codeOf = (wait: Promise<unknown>) =>
  wait.then(
    () => "resolved",
    (error: Refusal) => error.code,
  );

/** Runs a loop in the background. */
function read(rookery: Rookery, after?: string | number, options?: EntriesOptions, which = room.id) {
  const loop = { seqs: [] as number[], end: "" };
  const run = async () => {
    for await (const { seq } of rookery.entries(which, after, options)) loop.seqs.push(seq);
  };
  void codeOf(run()).then((code) => (loop.end = code));
  return loop;
}

describe("rates", () => {
  const rate = (per_second: number, burst: number): Rate => ({ per_second, burst });

  /** How many frames of a type, or of all, a server with this rate would refuse. */
  function refused({ per_second, burst }: Rate, type?: string): number {
    const { heardFrames, heardAt } = world.server;
    let fullAt = 0;
    return heardAt.filter((at, index) => {
      if (heardFrames[index]!.type === "identify" || (type && heardFrames[index]!.type !== type)) return false;
      const next = Math.max(fullAt, at) + 1000 / per_second;
      if (next - at > (burst * 1000) / per_second + 0.001) return true;
      fullAt = next;
      return false;
    }).length;
  }

  test.each([
    ["the default rates", 1_000, rate(50, 100), rate(30, 60), 35_000],
    ["few messages", 60, rate(50, 100), rate(1, 1), 64_000],
    ["fewer frames than messages", 60, rate(2, 3), rate(30, 60), 32_000],
    ["high rates", 300, rate(1_000, 1_000), rate(1_000, 1_000), 500],
  ])("a burst keeps to %s, and uses them", async (_, count, frames, sends, ms) => {
    world.server.rates = { frames, sends, opens: rate(10, 60), history: rate(10, 30), pings: rate(10, 20) };
    const alice = await world.tab();
    const [began, texts] = [world.clock.now(), range(1, count).map(String)];
    for (const text of texts) alice.send(room.id, text);
    await until(() => room.head === count, "all messages");
    expect(room.texts()).toEqual(texts);
    expect([refused(frames), refused(sends, "send"), world.server.of("send").length]).toEqual([0, 0, count]);
    expect(world.clock.now() - began).toBeLessThanOrEqual(ms);
  });

  test("other frames keep to their rates, and messages don't wait for them", async () => {
    const rates = (world.server.rates = {
      frames: rate(20, 30),
      sends: rate(10, 10),
      opens: rate(2, 3),
      history: rate(1, 2),
      pings: rate(1, 1),
    });
    const rooms = range(1, 10).map((n) => world.server.room(`room ${n}`).id);
    const alice = await world.tab();
    await alice.isEncrypted(room.id);
    for (const one of rooms) {
      alice.open(one);
      alice.connection.send({ type: "history", id: alice.connection.nextId(), room: one });
      alice.connection.send({ type: "ping" });
    }
    alice.send(room.id, "in between");
    await world.clock.advance(0);
    expect(room.head).toBe(1);
    for (const n of range(1, 250)) alice.people.watch([id(`user ${n}`)]);
    await world.clock.advance(20_000);
    expect((["open", "history", "ping", "watch"] as const).map((type) => world.server.of(type).length)).toEqual([10, 10, 10, 250]);
    expect([refused(rates.frames), refused(rates.opens, "open"), refused(rates.history, "history"), refused(rates.pings, "ping")]).toEqual([
      0, 0, 0, 0,
    ]);
  });

  test("frames that wait are bounded, and end with their connection", async () => {
    const alice = await world.tab();
    const taken = range(1, 2 * QUEUE_FRAMES).filter(() => alice.connection.send({ type: "typing", room: room.id }));
    expect(taken.length).toBeLessThan(QUEUE_FRAMES + 100);
    world.server.closeAll(1006);
    await world.clock.advance(10_000);
    expect(alice.connection.state).toBe("ready");
    expect(world.server.of("typing").length).toBeLessThan(100);
  });
});

describe("entries", () => {
  test("all behind a position come once and in order, also after more than a timeline loads", async () => {
    say(1_020);
    const alice = await world.tab();
    const loop = read(alice, 20);
    await until(() => loop.seqs.length === 1_000, "the history");
    for (const missed of [150, 1_500]) {
      world.server.kill();
      say(missed);
      world.server.up = true;
      await until(() => loop.seqs.at(-1) === room.head, "what was missed");
    }
    say(1);
    await until(() => loop.seqs.at(-1) === room.head, "a new one");
    expect(loop).toEqual({ seqs: range(21, 2_671), end: "" });
  });

  test("a connection that breaks while the history is read loses nothing", async () => {
    say(500);
    world.server.ignores.add("history");
    const loop = read(await world.tab(), 0);
    await until(() => world.server.of("history").some(({ from }) => from), "the request");
    world.server.ignores.clear();
    world.server.closeAll(1006);
    await until(() => loop.seqs.length >= 500, "the history");
    expect(loop.seqs).toEqual(range(1, 500));
  });

  test("without a position only new ones come; a signal ends the loop, and the last loop closes the room", async () => {
    say(5);
    const alice = await world.tab();
    const [one, other] = [new AbortController(), new AbortController()];
    const [first, second] = [read(alice, undefined, { signal: one.signal }), read(alice, 3, { signal: other.signal })];
    say(1);
    await until(() => first.seqs.length === 1 && second.seqs.length === 3, "the entry");
    one.abort();
    await settle();
    expect([first, alice.timelines.isOpen(room.id)]).toEqual([{ seqs: [6], end: "resolved" }, true]);
    other.abort();
    await settle();
    expect(alice.timelines.isOpen(room.id)).toBe(false);
  });

  test.each([false, true])(
    "a loop keeps no more than some entries in memory, unless the application has opened the room (%s)",
    async (isOpened) => {
      const alice = await world.tab();
      const loop = read(alice, 0);
      if (isOpened) alice.open(room.id);
      for (let round = 1; round <= 5; round++) {
        await until(() => alice.timeline(room.id).live, "the room");
        say(500);
        await until(() => loop.seqs.length === room.head, "the entries");
      }
      expect(loop.seqs).toEqual(range(1, 2_500));
      expect(alice.timeline(room.id).entries.length > 2_000).toBe(isOpened);
    },
  );

  test("entries that are gone are an error, or reported; 0 begins with the oldest", async () => {
    say(400);
    world.server.first = 101;
    const alice = await world.tab();
    const gaps: EntriesGap[] = [];
    const loops = [read(alice, 50), read(alice, 50, { onGap: (gap) => gaps.push(gap) }), read(alice, 0)];
    await until(() => loops.slice(1).every(({ seqs }) => seqs.length === 300), "the rest");
    expect(loops).toEqual([
      { seqs: [], end: "missing" },
      { seqs: range(101, 400), end: "" },
      { seqs: range(101, 400), end: "" },
    ]);
    expect(gaps).toEqual([{ code: "missing", after: 50, upto: 100 }]);
  });

  test("a log that has begun anew is an error, or reported, also if it did before the loop", async () => {
    say(10);
    const alice = await world.tab();
    const gaps: EntriesGap[] = [];
    const [strict, lenient, ahead] = [read(alice, 9), read(alice, 9, { onGap: (gap) => gaps.push(gap) }), read(alice, 99)];
    await until(() => strict.seqs.length === 1 && ahead.end === "reset", "the entry");
    world.server.closeAll(1006);
    Object.assign(room, { incarnation: 2, log: [] });
    await until(() => strict.end === "reset" && alice.timeline(room.id).live, "the reset");
    say(2);
    await until(() => lenient.seqs.length === 3, "the new log");
    expect([lenient.seqs, gaps]).toEqual([[10, 1, 2], [{ code: "reset", after: 10, upto: 0 }]]);
  });

  test("a position with the check value of another entry is a reset", async () => {
    say(10);
    const alice = await world.tab();
    const { at } = room.log[7]!;
    const [right, wrong] = [read(alice, positionOf({ seq: 8, at })), read(alice, positionOf({ seq: 8, at: at - 1 }))];
    await until(() => right.seqs.length === 2 && !!wrong.end, "both loops");
    expect([right, wrong]).toEqual([
      { seqs: [9, 10], end: "" },
      { seqs: [], end: "reset" },
    ]);
  });

  test("a room that can't be read and wrong arguments are errors", async () => {
    const alice = await world.tab();
    const loops = [read(alice, 0, {}, id("nowhere")), read(alice, 0, {}, "general"), read(alice, "8"), read(alice, -1), read(alice, 0)];
    await until(() => alice.timeline(room.id).live, "the room");
    world.server.tellAll({ type: "closed", room: room.id, code: "banned" });
    await until(() => loops.every(({ end }) => end), "the errors");
    expect(loops.map(({ end }) => end)).toEqual(["not_found", "invalid", "invalid", "invalid", "banned"]);
  });
});

describe("the end of a client", () => {
  test.each<[string, string, (alice: Rookery) => unknown]>([
    ["close", "closed", (alice) => alice.close()],
    ["stop", "stopped", (alice) => alice.stop()],
    ["signOut", "signed_out", (alice) => alice.signOut()],
    ["a sign-out by the server", "signed_out", () => world.server.closeAll(4103)],
    ["a refusal for good", "stopped", () => world.server.closeAll(4202)],
  ])("%s fails every wait, and leaves no timer", async (_, code, end) => {
    say(200);
    const alice = await world.tab();
    const loop = read(alice);
    await until(() => alice.timeline(room.id).live, "the room");
    world.server.ignores = new Set(["send", "history"]);
    alice.send(room.id, "unanswered");
    const never = () => false;
    const waits = [
      alice.settled(),
      alice.once("sent"),
      alice.people.once("typing"),
      alice.timelines.once("reset"),
      alice.connection.once("frame", never),
      alice.auth.once("session", never),
    ].map(codeOf);
    const page = codeOf(alice.loadOlder(room.id));
    await settle();
    await end(alice);
    await world.clock.advance(1_000);
    expect([loop.end, ...(await Promise.all(waits))]).toEqual(Array(7).fill(code));
    expect(await page).toBe("unreachable");
    const late = [codeOf(alice.settled()), codeOf(alice.entries(room.id).next())];
    expect(await Promise.all(late)).toEqual(["stopped", "stopped"]);
    alice.close();
    expect(await codeOf(alice.once("sent"))).toBe("closed");
    expect(world.clock.timers).toBe(0);
  });

  test("those who wait for the end get it, and a client that starts again can be waited for", async () => {
    const alice = await world.tab();
    const stopped = [alice.once("state"), alice.connection.once("state")];
    world.server.closeAll(4203);
    expect(await Promise.all(stopped)).toMatchObject([{ state: "stopped" }, { state: "stopped" }]);
    alice.connection.start();
    await alice.once("state", ({ state }) => state === "ready");
    const out = [alice.once("signed_out"), alice.auth.once("signed_out")];
    await alice.signOut();
    expect(await Promise.all(out)).toEqual([{ reason: "asked" }, { reason: "asked" }]);
    await settle();
    await Promise.all([alice.once("session"), alice.signIn("alice", "password")]);
  });

  test("a client that is closed while it starts does not connect", async () => {
    const alice = new Rookery({ server: "http://test", client: "sdk", platform: world.platform() });
    await alice.signIn("alice", "password");
    const started = codeOf(alice.start());
    alice.close();
    await world.clock.advance(1_000);
    expect([await started, world.server.of("identify"), world.clock.timers]).toEqual(["stopped", [], 0]);
  });

  test("settled returns what the server has refused", async () => {
    const alice = await world.tab();
    world.server.decide = ({ body }) => (body["text"] === "bad" ? { code: "forbidden" } : undefined);
    for (const text of ["good", "bad"]) alice.send(room.id, text);
    expect(await alice.settled()).toMatchObject([{ state: "failed", code: "forbidden", body: { text: "bad" } }]);
  });
});

test("getters return the same object until it changes, and never change one that they have returned", async () => {
  world.server.name("bob", "Bob");
  const alice = await world.tab();
  const bob = id("bob");
  const getters = {
    rooms: () => alice.rooms,
    room: () => alice.room(room.id),
    pending: () => alice.pending(room.id),
    messages: () => alice.messages(room.id),
    timeline: () => alice.timeline(room.id),
    typing: () => alice.people.typing(room.id),
    presence: () => alice.people.presence(bob),
    profile: () => alice.people.profile(bob),
    session: () => alice.auth.session,
    welcome: () => alice.connection.welcome,
  };
  /** The getters whose object is another one after `act`. */
  async function changedBy(act: () => unknown): Promise<string[]> {
    const before = Object.values(getters).map((get) => get());
    const copies = structuredClone(before);
    await act();
    await world.clock.advance(100);
    expect(before).toEqual(copies);
    return Object.entries(getters).flatMap(([name, get], at) => (get() === before[at] ? [] : [name]));
  }
  const online = () => world.server.tellAll({ type: "presence", users: [{ user: bob, status: "online" }] });
  const typing = () => world.server.tellAll({ type: "typing", room: room.id, user: bob });
  await until(() => getters.profile() !== undefined, "the profile");
  expect(await changedBy(() => {})).toEqual([]);
  expect(await changedBy(() => [online(), typing()])).toEqual(["typing", "presence"]);
  expect(await changedBy(() => [online(), typing(), alice.loadRooms()])).toEqual([]);
  expect(await changedBy(() => alice.open(room.id))).toEqual(["timeline"]);
  world.server.ignores.add("send");
  expect(await changedBy(() => alice.send(room.id, "Hello"))).toEqual(["pending", "messages"]);
  expect(await changedBy(() => alice.send(world.server.room("other").id, "Hello"))).toEqual([]);
  expect(await changedBy(() => world.server.kill())).toEqual(["pending", "messages", "timeline", "typing", "presence", "welcome"]);
});
