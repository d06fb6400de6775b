/** The client against a fake server in a world whose time the tests move. */
import { beforeEach, describe, expect, test } from "vitest";
import { lastSeq, Rookery } from "@rookery/sdk";
import { id, settle, World, type FakeRoom } from "./fake.js";

let world: World;
let room: FakeRoom;

beforeEach(() => {
  world = new World();
  room = world.server.room("lounge");
});

const seqs = (rookery: Rookery) => rookery.timeline(room.id).entries.map((entry) => entry.seq);
const upTo = (last: number) => Array.from({ length: last }, (_, index) => index + 1);
const until = (holds: () => boolean, what: string) => world.clock.until(holds, what);

async function opened(): Promise<Rookery> {
  const rookery = await world.tab();
  rookery.open(room.id);
  await until(() => rookery.timeline(room.id).live, "the room");
  return rookery;
}

async function restart(rookery: Rookery, meanwhile: () => void = () => {}): Promise<void> {
  world.server.kill();
  await until(() => rookery.connection.state === "waiting", "the loss");
  meanwhile();
  world.server.up = true;
  await until(() => rookery.connection.state === "ready" && rookery.timeline(room.id).live, "the connection");
}

test("a refused read mark does not end the stream of its room", async () => {
  const alice = await opened();
  for (const socket of world.server.sockets) socket.tell({ type: "error", code: "not_a_member", message: "", room: room.id });
  await settle();
  expect(alice.timeline(room.id).live).toBe(true);
});

describe("sending", () => {
  test("a message is acknowledged, leaves the queue and appears once", async () => {
    const alice = await opened();
    alice.send(room.id, "hello");
    await until(() => alice.pending(room.id).length === 0, "the acknowledgement");
    expect(room.texts()).toEqual(["hello"]);
    expect(seqs(alice)).toEqual([1]);
    expect(await world.store.sends(id("alice"))).toEqual([]);
  });

  test("a message carries the application's trace", async () => {
    const alice = await opened();
    const traceparent = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01";
    alice.send(room.id, "followed", { traceparent });
    alice.send(room.id, "alone");
    await until(() => room.head === 2, "both messages");
    expect(world.server.of("send").map((send) => send.traceparent)).toEqual([traceparent, undefined]);
  });

  test("a hundred messages keep their order through the window of 32", async () => {
    const alice = await opened();
    let most = 0;
    world.server.decide = () => {
      most = Math.max(most, alice.pending(room.id).filter((item) => item.state === "sent").length);
      return undefined;
    };
    const texts = Array.from({ length: 100 }, (_, index) => `m${index}`);
    for (const text of texts) alice.send(room.id, text);
    await until(() => room.head === 100, "all of them");
    expect(room.texts()).toEqual(texts);
    expect(most).toBeLessThanOrEqual(32);
  });

  test("messages written offline are sent in order after the reconnect", async () => {
    const alice = await opened();
    await restart(alice, () => {
      for (const text of ["a", "b", "c"]) alice.send(room.id, text);
    });
    await until(() => alice.pending(room.id).length === 0, "the acknowledgements");
    expect(room.texts()).toEqual(["a", "b", "c"]);
  });

  test("a message whose acknowledgement is lost with the connection is stored once", async () => {
    const alice = await opened();
    world.server.decide = () => "store_silently";
    alice.send(room.id, "once");
    await until(() => room.head === 1, "the store");
    world.server.decide = () => undefined;
    await restart(alice);
    await until(() => alice.pending(room.id).length === 0, "the acknowledgement");
    expect(room.texts()).toEqual(["once"]);
    expect(seqs(alice)).toEqual([1]);
  });

  test("the user's own entry in a resume counts as its acknowledgement", async () => {
    const alice = await opened();
    world.server.decide = () => "store_silently";
    world.server.hidden = () => true;
    alice.send(room.id, "seen");
    await until(() => room.head === 1, "the store");
    const sends = world.server.of("send").length;
    await restart(alice);
    await until(() => alice.pending(room.id).length === 0, "the acknowledgement");
    // The resume's entries come before the repeat would: either way the message is in the log once.
    expect(world.server.of("send").length - sends).toBeLessThanOrEqual(1);
    expect(room.texts()).toEqual(["seen"]);
  });

  test("an unanswered message is sent again on the same connection", async () => {
    const alice = await opened();
    let swallowed = 0;
    world.server.decide = () => (swallowed++ === 0 ? "ignore" : undefined);
    alice.send(room.id, "again");
    await until(() => room.head === 1, "the repeat");
    expect(swallowed).toBe(2);
  });

  test("after a definite refusal the next message takes the sequence number", async () => {
    const alice = await opened();
    world.server.decide = (frame) => (frame.body["text"] === "bad" ? { code: "too_large", definite: true } : undefined);
    for (const text of ["a", "bad", "b", "c"]) alice.send(room.id, text);
    await until(() => room.head === 3, "the others");
    expect(room.texts()).toEqual(["a", "b", "c"]);
    expect(room.log.map((entry) => entry.n)).toEqual([1, 2, 3]);
    expect(alice.pending(room.id).map((item) => [item.body["text"], item.state, item.code])).toEqual([["bad", "failed", "too_large"]]);
  });

  test("a failed message can be retried and discarded", async () => {
    const alice = await opened();
    world.server.decide = () => ({ code: "muted", definite: true });
    const [first, second] = [alice.send(room.id, "one"), alice.send(room.id, "two")];
    await until(() => alice.pending(room.id).every((item) => item.state === "failed"), "the refusals");
    world.server.decide = () => undefined;
    alice.discard(second);
    alice.retry(first);
    await until(() => alice.pending(room.id).length === 0, "the acknowledgement");
    expect(room.texts()).toEqual(["one"]);
    expect(await world.store.sends(id("alice"))).toEqual([]);
  });

  test("after a refusal that is not definite the message keeps its sequence number and the user decides", async () => {
    const alice = await opened();
    world.server.decide = (frame) => (frame.body["text"] === "doubt" ? { code: "muted", definite: false } : undefined);
    alice.send(room.id, "doubt");
    await until(() => alice.pending(room.id)[0]?.state === "unknown", "the doubt");
    const writer = world.server.of("send")[0]!.writer;
    alice.send(room.id, "next");
    await until(() => room.head === 1, "the next message");
    // The number in doubt is never given to other content: another writer speaks on.
    expect(
      world.server
        .of("send")
        .filter((frame) => frame.body["text"] === "next")
        .every((frame) => frame.writer !== writer),
    ).toBe(true);
  });

  test("a refusal after a reconnect is not definite, whatever the frame says", async () => {
    const alice = await opened();
    world.server.decide = () => "ignore";
    alice.send(room.id, "doubt");
    await until(() => world.server.of("send").length === 1, "the send");
    world.server.decide = () => ({ code: "muted", definite: true });
    await restart(alice);
    await until(() => alice.pending(room.id)[0]?.state === "unknown", "the doubt");
  });

  test("rate-limited messages are sent again, in order, after the time that the server names", async () => {
    const alice = await opened();
    let refused = 0;
    world.server.decide = () => (refused++ === 0 ? { code: "rate_limited", definite: true, retry_after_ms: 5_000 } : undefined);
    const begun = world.clock.now();
    for (const text of ["a", "b"]) alice.send(room.id, text);
    await until(() => room.head === 2, "both");
    expect(world.clock.now() - begun).toBeGreaterThanOrEqual(5_000);
    expect(room.texts()).toEqual(["a", "b"]);
  });

  test("a message too large for the server fails at once and takes no sequence number", async () => {
    const alice = await opened();
    alice.send(room.id, "x".repeat(17_000));
    alice.send(room.id, "small");
    await until(() => room.head === 1, "the small one");
    expect(alice.pending(room.id).map((item) => [item.state, item.code])).toEqual([["failed", "too_large"]]);
    expect(room.log[0]!.n).toBe(1);
  });

  test("a text that ends in half an emoji is sent with a replacement character, and nothing waits for it", async () => {
    const alice = await opened();
    alice.send(room.id, "cut off \u{1f600}".slice(0, -1));
    alice.send(room.id, { text: "kept \u{1f600}", "\udc00": ["\ud83d"] });
    await until(() => room.head === 2, "both messages");
    expect(room.log.map((entry) => entry.body)).toEqual([{ text: "cut off \ufffd" }, { text: "kept \u{1f600}", "\ufffd": ["\ufffd"] }]);
  });

  test.each<[string, string, object, { kind?: string; target?: number }]>([
    ["a body that is no object", "lounge", ["text"], {}],
    ["a body nested too deep", "lounge", Array.from({ length: 17 }).reduce<object>((inner) => ({ inner }), {}), {}],
    ["a key that the server reserves", "lounge", { "$serde_json::private::Number": "1" }, {}],
    ["a kind that is too long", "lounge", {}, { kind: "k".repeat(33) }],
    ["a target that is no position", "lounge", {}, { kind: "reply", target: 0.5 }],
    ["a room that is no id", "", {}, {}],
  ])("%s fails at once and takes no sequence number", async (_, name, body, options) => {
    const alice = await opened();
    const where = name ? room.id : "the lounge";
    const local = alice.send(where, body as Record<string, unknown>, options);
    alice.send(room.id, "next");
    await until(() => room.head === 1, "the next message");
    expect(alice.pending(where).map((item) => [item.local, item.state, item.code])).toEqual([[local, "failed", "invalid"]]);
    expect(world.server.of("send").map((frame) => frame.n)).toEqual([1]);
    alice.retry(local);
    expect(alice.pending(where)[0]).toMatchObject({ state: "failed", code: "invalid" });
    alice.discard(local);
    await until(() => alice.pending(where).length === 0, "the end of the message");
    expect(await world.store.sends(id("alice"))).toEqual([]);
  });

  test("a change to the body after sending does not change the message", async () => {
    const alice = await opened();
    const body = { text: "as sent" };
    alice.send(room.id, body);
    body.text = "changed";
    await until(() => room.head === 1, "the message");
    expect(room.texts()).toEqual(["as sent"]);
  });

  test("a server that lost what it acknowledged gets a new writer", async () => {
    const alice = await opened();
    alice.send(room.id, "one");
    await until(() => alice.pending(room.id).length === 0, "the acknowledgement");
    const writer = room.log[0]!.writer;
    room.next.set(writer, 1);
    room.log[0]!.writer = id("gone");
    alice.send(room.id, "two");
    await until(() => room.head === 2, "the second");
    expect(room.log[1]!.writer).not.toBe(writer);
    expect(room.texts()).toEqual(["one", "two"]);
  });

  test("a conflict fails the message and retires the writer in that room", async () => {
    const alice = await opened();
    world.server.decide = () => ({ code: "conflict", definite: true });
    alice.send(room.id, "lost");
    await until(() => alice.pending(room.id)[0]?.state === "failed", "the conflict");
    const before = world.server.of("send")[0]!.writer;
    world.server.decide = () => undefined;
    alice.send(room.id, "on");
    await until(() => room.head === 1, "the next message");
    expect(room.log[0]!.writer).not.toBe(before);
  });

  test("`stored` is read back from the log before the message is forgotten", async () => {
    const alice = await opened();
    world.server.decide = (frame) => {
      room.put(id("alice"), frame);
      return { code: "stored", definite: false, seq: 1 };
    };
    alice.send(room.id, "there");
    await until(() => alice.pending(room.id)[0]?.state === "delivered", "the reading");
    expect(world.server.of("history").map((frame) => frame.from)).toEqual([{ around: 1 }]);
  });
});

describe("after a reload", () => {
  test("unsent messages are sent with the same writer and sequence number", async () => {
    const alice = await opened();
    world.server.decide = () => "store_silently";
    alice.send(room.id, "survivor");
    await until(() => room.head === 1, "the store");
    alice.close();
    world.server.decide = () => undefined;
    const again = await world.tab();
    await until(() => again.pending(room.id).length === 0, "the acknowledgement");
    expect(room.texts()).toEqual(["survivor"]);
    expect(new Set(world.server.of("send").map((frame) => `${frame.writer} ${frame.n}`)).size).toBe(1);
  });

  /** Leaves messages in storage as release d61934f does: numbered, and waiting for an answer. */
  async function leftBehind(bodies: Record<string, unknown>[]): Promise<string> {
    const [user, writer] = [id("alice"), id("writer")];
    await world.store.commit({
      writers: [{ id: writer, user }],
      lanes: [{ user, room: room.id, writer, next: bodies.length + 1, acked: 0, retired: false }],
      sends: bodies.map((body, index) => ({
        local: `${index}`,
        user,
        room: room.id,
        writer,
        n: index + 1,
        kind: "message",
        body,
        createdAt: index,
        state: "queued",
      })),
    });
    return writer;
  }

  test("a text with half an emoji that an earlier version could not send is sent, and everything behind it", async () => {
    const writer = await leftBehind([{ text: "half \ud83d" }, { text: "behind it" }]);
    const alice = await world.tab();
    await until(() => alice.pending(room.id).length === 0, "the acknowledgements");
    expect(room.texts()).toEqual(["half \ufffd", "behind it"]);
    expect(room.log.map((entry) => [entry.writer, entry.n])).toEqual([
      [writer, 1],
      [writer, 2],
    ]);
  });

  test("a message that no server can decode fails, and those behind it are sent by another writer", async () => {
    const deep = Array.from({ length: 200 }).reduce<Record<string, unknown>>((inner) => ({ inner }), {});
    const writer = await leftBehind([deep, { text: "behind it" }, { text: "the last" }]);
    const alice = await world.tab();
    await until(() => room.head === 2, "the others");
    expect(room.texts()).toEqual(["behind it", "the last"]);
    expect(room.log.every((entry) => entry.writer !== writer)).toBe(true);
    expect(alice.pending(room.id).map((item) => [item.state, item.code])).toEqual([["failed", "invalid"]]);
  });

  test("the writer continues its sequence numbers", async () => {
    const alice = await opened();
    alice.send(room.id, "one");
    await until(() => alice.pending(room.id).length === 0, "the acknowledgement");
    alice.close();
    const again = await world.tab();
    again.send(room.id, "two");
    await until(() => room.head === 2, "the second");
    expect(room.log.map(({ writer, n }) => [writer, n])).toEqual([
      [room.log[0]!.writer, 1],
      [room.log[0]!.writer, 2],
    ]);
  });

  test("two open tabs use different writers", async () => {
    const tabs = [await world.tab(), await world.tab()];
    for (const [index, tab] of tabs.entries()) for (const n of [1, 2, 3]) tab.send(room.id, `${index}-${n}`);
    await until(() => room.head === 6, "all six");
    expect(new Set(room.log.map((entry) => entry.writer)).size).toBe(2);
  });

  test("an open tab sends what a closed one left, then releases its writer", async () => {
    const closing = await world.tab();
    const staying = await world.tab();
    world.server.decide = () => "ignore";
    closing.send(room.id, "left behind");
    await until(() => world.server.of("send").length > 0, "the send");
    closing.close();
    world.server.decide = () => undefined;
    await until(() => room.head === 1 && staying.pending(room.id).length === 0, "the adoption");
    const writer = room.log[0]!.writer;
    await until(() => world.locks.tryHold(`rookery-writer-${writer}`) !== null, "the release");
  });

  test("lost storage means a new writer", async () => {
    const alice = await opened();
    alice.send(room.id, "one");
    await until(() => alice.pending(room.id).length === 0, "the acknowledgement");
    alice.close();
    await world.store.clear(id("alice"));
    const again = await world.tab();
    again.send(room.id, "two");
    await until(() => room.head === 2, "the second");
    expect(new Set(room.log.map((entry) => entry.writer)).size).toBe(2);
  });

  test("without storage, sending works with a writer for this page alone", async () => {
    const broken = { writers: () => Promise.reject(new Error("denied")) } as never;
    const alice = await world.tab({ store: broken });
    alice.send(room.id, "still");
    await until(() => room.head === 1, "the message");
  });
});

describe("before the server answers", () => {
  /** A page of a browser in which this user has left a message unsent. */
  async function reloaded(user: string): Promise<Rookery> {
    const page = () => new Rookery({ server: "http://test", client: "sdk", platform: world.platform() });
    const [before, after] = [page(), page()];
    await before.restore(id(user));
    before.send(room.id, "first");
    await until(() => before.pending(room.id)[0]?.state === "queued", "the stored message");
    before.close();
    await after.restore(id(user));
    return after;
  }

  test("unsent messages are there, more can be queued, and a start that fails keeps them", async () => {
    const alice = await reloaded("alice");
    world.server.up = false;
    await expect(alice.start()).rejects.toMatchObject({ code: "unreachable" });
    alice.send(room.id, "second");
    expect(alice.pending(room.id).map(({ body }) => body["text"])).toEqual(["first", "second"]);
    world.server.up = true;
    void alice.start();
    await until(() => room.head === 2, "both");
    expect(room.texts()).toEqual(["first", "second"]);
  });

  test("those of another user are not sent", async () => {
    const alice = await reloaded("bob");
    await alice.start();
    alice.send(room.id, "mine");
    await until(() => alice.pending(room.id).length === 0, "the acknowledgement");
    expect(room.texts()).toEqual(["mine"]);
    expect(await world.store.sends(id("bob"))).toHaveLength(1);
    await alice.forgetUser(id("bob"));
    expect(await world.store.sends(id("bob"))).toEqual([]);
  });
});

describe("receiving", () => {
  test.each([0, 1, 2, 3])("a room that is closed and opened again %i steps after the first `open` is live", async (steps) => {
    const alice = await world.tab();
    alice.open(room.id);
    for (let step = 0; step < steps; step++) await Promise.resolve();
    alice.closeRoom(room.id);
    alice.open(room.id);
    await until(() => world.server.of("close").length === 1 && world.server.heardFrames.at(-1)?.type === "open", "the last frame");
    world.server.say(room, "hello");
    await until(() => alice.timeline(room.id).live && seqs(alice).length === 1, "the message");
  });

  test("a reconnect resumes the open rooms in one frame and misses nothing", async () => {
    world.server.say(room, "before");
    const alice = await opened();
    const other = world.server.room("other");
    other.append(id("bob"), "x");
    await alice.loadRooms();
    await restart(alice, () => {
      for (const text of ["a", "b", "c"]) world.server.say(room, text);
    });
    await until(() => room.head === lastSeq(alice.timeline(room.id)), "the missed ones");
    expect(seqs(alice)).toEqual(upTo(4));
    const resume = world.server.of("identify").at(-1)!.resume;
    expect(resume).toEqual({
      [room.id]: { after: 1, open: true, incarnation: 1, check: room.log[0]!.at },
    });
  });

  test("the positions of a user with a thousand busy rooms fit into a frame", async () => {
    const alice = await opened();
    for (let i = 0; i < 1_000; i++) Object.defineProperty(world.server.room(`room ${i}`), "head", { value: 123_456_789 });
    await alice.loadRooms();
    await restart(alice);
    const identify = world.server.of("identify").at(-1)!;
    expect(JSON.stringify(identify).length).toBeLessThan(65_536 - 4_096);
    expect(identify.resume![room.id]).toMatchObject({ open: true });
  });

  test("a gap that the server reports is filled from history before later entries are shown", async () => {
    world.server.resumeEntries = 5;
    world.server.say(room, "first");
    const alice = await opened();
    await restart(alice, () => {
      for (let i = 0; i < 450; i++) room.append(id("bob"), `m${i}`);
    });
    await until(() => lastSeq(alice.timeline(room.id)) === 451, "the fill");
    expect(seqs(alice)).toEqual(upTo(451));
    expect(alice.timeline(room.id).hole).toBeNull();
  });

  test("a gap too large to fill resets the timeline and reports it", async () => {
    world.server.resumeEntries = 5;
    world.server.say(room, "first");
    const alice = await opened();
    const skipped: unknown[] = [];
    alice.on("skipped", (event) => skipped.push(event));
    await restart(alice, () => {
      for (let i = 0; i < 3_000; i++) room.append(id("bob"), `m${i}`);
    });
    await until(() => lastSeq(alice.timeline(room.id)) === 3001, "the end");
    expect(skipped).toEqual([{ room: room.id, after: 1, upto: 2996 }]);
    await alice.loadOlder(room.id);
    expect(seqs(alice)[0]).toBe(2947);
  });

  test("an entry missing from the stream is detected, reported and fetched", async () => {
    const alice = await opened();
    const faults: string[] = [];
    alice.on("fault", (fault) => faults.push(fault.what));
    world.server.hidden = (seq) => seq === 2 || seq === 3;
    for (const text of ["a", "b", "c", "d"]) world.server.say(room, text);
    await until(() => lastSeq(alice.timeline(room.id)) === 4, "the fill");
    expect(seqs(alice)).toEqual(upTo(4));
    expect(faults).toEqual(["discontinuity"]);
  });

  test("a new epoch of the room resets the timeline", async () => {
    for (const text of ["a", "b", "c"]) world.server.say(room, text);
    const alice = await opened();
    const resets: unknown[] = [];
    alice.on("reset", (event) => resets.push(event));
    await restart(alice, () => {
      room.incarnation = 2;
      room.log = [];
      room.append(id("bob"), "new life");
    });
    expect(resets).toHaveLength(1);
    world.server.say(room, "second");
    await until(() => lastSeq(alice.timeline(room.id)) === 2, "the new entry");
    await alice.loadOlder(room.id);
    expect(alice.timeline(room.id).entries.map((entry) => entry.body?.["text"])).toEqual(["new life", "second"]);
  });

  test("older pages are put in front, back to the first entry", async () => {
    for (let i = 0; i < 180; i++) room.append(id("bob"), `m${i}`);
    const alice = await opened();
    while (await alice.loadOlder(room.id));
    expect(seqs(alice)).toEqual(upTo(180));
  });

  test("a deletion masks its target with its edits and reactions", async () => {
    const alice = await opened();
    alice.send(room.id, "oops");
    await until(() => seqs(alice).length === 1, "the message");
    alice.send(room.id, { text: "oops again" }, { kind: "edit", target: 1 });
    alice.send(room.id, { emoji: "👀" }, { kind: "reaction", target: 1 });
    await until(() => seqs(alice).length === 3, "the edit and the reaction");
    alice.send(room.id, {}, { kind: "deletion", target: 1 });
    await until(() => seqs(alice).length === 4, "the deletion");
    for (const entry of alice.timeline(room.id).entries.slice(0, 3)) {
      expect(entry).toMatchObject({ masked: "deleted" });
      expect(entry.body).toBeUndefined();
    }
  });

  test("a room left and joined again at once is opened again after it closes", async () => {
    const alice = await opened();
    alice.closeRoom(room.id);
    alice.open(room.id);
    await until(() => alice.timeline(room.id).live, "the room");
    world.server.say(room, "again");
    await until(() => seqs(alice).length === 1, "the entry");
    expect(world.server.heardFrames.map((frame) => frame.type)).toEqual(["identify", "open", "close", "open"]);
  });

  test("a known room joined while the connection is being set up is opened", async () => {
    const alice = await opened();
    alice.closeRoom(room.id);
    await settle();
    world.server.kill();
    await until(() => alice.connection.state === "waiting", "the loss");
    world.server.up = true;
    alice.connection.on("state", ({ state }) => {
      if (state === "ready") alice.open(room.id);
    });
    await until(() => alice.timeline(room.id).live, "the room");
  });

  test("read marks set offline are sent after the reconnect", async () => {
    world.server.room("quiet");
    const alice = await opened();
    world.server.say(room, "a");
    await until(() => alice.room(room.id)?.unread === 1, "the unread one");
    await restart(alice, () => alice.markRead(room.id, 1));
    await until(() => world.server.of("read").length === 1, "the mark");
    expect(alice.room(room.id)?.unread).toBe(0);
  });
});

describe("staying connected", () => {
  test.each([2, 3])("a socket in state %i is not written to, and the next one gets the message", async (readyState) => {
    const alice = await opened();
    const [socket] = world.server.sockets;
    socket!.readyState = readyState;
    alice.typing(room.id);
    alice.send(room.id, "late");
    await world.clock.advance(1_000);
    expect(room.head).toBe(0);
    // The event `close` never comes.
    await until(() => seqs(alice).length === 1, "the message");
    expect(world.server.of("send")).toHaveLength(1);
  });

  test("a silent server is pinged, and the connection dropped if it does not answer", async () => {
    const alice = await opened();
    await world.clock.advance(30_000);
    expect(world.server.of("ping").length).toBeGreaterThan(0);
    expect(alice.connection.state).toBe("ready");
    world.server.answersPings = false;
    const identified = world.server.of("identify").length;
    await until(() => world.server.of("identify").length > identified, "the reconnect");
  });

  test.each([0, 26_000])("a message into a connection that died %i ms ago is stored within 5 s, however many follow it", async (ago) => {
    const alice = await opened();
    world.server.sockets.forEach((socket) => (socket.send = () => {}));
    await world.clock.advance(ago);
    for (let second = 1; second <= 5; second++) {
      alice.send(room.id, "anybody there?");
      await world.clock.advance(1_000);
    }
    expect(room.head).toBeGreaterThan(0);
  });

  test("a slow acknowledgement ends no connection, and causes pings only while it is missing", async () => {
    const alice = await opened();
    const [socket] = world.server.sockets;
    const send = socket!.send.bind(socket);
    socket!.send = (text) => void world.clock.setTimeout(() => send(text), text.includes('"ping"') ? 0 : 12_000);
    alice.send(room.id, "slow");
    await world.clock.advance(13_000);
    const pings = world.server.of("ping").length;
    await world.clock.advance(20_000);
    expect([room.head, world.server.of("identify").length, world.server.of("ping").length]).toEqual([1, 1, pings]);
  });

  test("a network that delays each frame by 8 s ends two connections, and no more", async () => {
    const alice = await opened();
    const slowDown = () =>
      world.server.sockets.forEach((socket) => {
        const send = socket.send.bind(socket);
        socket.send = (text) => void world.clock.setTimeout(() => socket.readyState === 1 && send(text), 8_000);
      });
    slowDown();
    alice.connection.on("state", ({ state }) => state === "ready" && slowDown());
    for (let message = 1; message <= 5; message++) {
      alice.send(room.id, "slow");
      await world.clock.advance(20_000);
    }
    expect([room.head, world.server.of("identify").length]).toEqual([5, 3]);
  });

  test("reconnect delays grow, and start over after a good connection", async () => {
    const alice = await opened();
    await world.clock.advance(10_000);
    const waits: number[] = [];
    alice.connection.on("state", ({ retryAt }) => {
      if (retryAt) waits.push(retryAt - world.clock.now());
    });
    world.server.kill();
    await until(() => waits.length === 6, "six attempts");
    expect(waits).toEqual([200, 400, 800, 1600, 3200, 6400]);
    world.server.up = true;
    await until(() => alice.connection.state === "ready", "the connection");
    await world.clock.advance(6_000);
    world.server.closeAll(1006);
    await until(() => waits.length === 7, "the next loss");
    expect(waits.at(-1)).toBe(200);
  });

  test.each([
    ["end soon after welcome", 1006, 1_000],
    ["are closed as overloaded", 4004, 6_000],
  ])("reconnect delays grow while connections %s", async (_, code, lasts) => {
    const alice = await opened();
    const waits: number[] = [];
    alice.connection.on("state", ({ retryAt }) => {
      if (retryAt) waits.push(retryAt - world.clock.now());
    });
    for (let closes = 1; closes <= 3; closes++) {
      await world.clock.advance(lasts);
      world.server.closeAll(code);
      await until(() => waits.length === closes && alice.connection.state === "ready", "the return");
    }
    expect(waits).toEqual([200, 400, 800]);
  });

  test("a refused connection that is never closed is tried again as soon as others", async () => {
    const alice = await opened();
    const waits: number[] = [];
    alice.connection.on("state", ({ retryAt }) => {
      if (retryAt) waits.push(retryAt - world.clock.now());
    });
    world.server.refusesWithoutClose = true;
    world.server.kill();
    const killed = world.clock.now();
    await until(() => waits.length === 3, "three attempts");
    expect(waits).toEqual([200, 400, 800]);
    expect(world.clock.now() - killed).toBeLessThan(2_000);
  });

  test("after a goodbye the client waits as long as the server asked", async () => {
    const alice = await opened();
    world.server.tellAll({ type: "goodbye", code: 4000, reason: "drain", reconnect: true, after_ms: 7_000 });
    await settle();
    const begun = world.clock.now();
    world.server.closeAll(4000);
    await until(() => alice.connection.state === "waiting", "the loss");
    await until(() => alice.connection.state === "ready", "the return");
    expect(world.clock.now() - begun).toBeGreaterThanOrEqual(7_000);
  });

  test("a refused token is renewed before the next attempt", async () => {
    const alice = await opened();
    world.server.good.clear();
    world.server.closeAll(4102);
    await until(() => alice.connection.state === "waiting", "the loss");
    await until(() => alice.connection.state === "ready", "the return");
    expect(world.server.refreshes).toBe(1);
  });

  test("after a close code from 4200 on the client does not reconnect", async () => {
    const alice = await opened();
    world.server.closeAll(4203);
    await until(() => alice.connection.state === "stopped", "the stop");
    await world.clock.advance(120_000);
    expect(world.server.of("identify")).toHaveLength(1);
  });

  test("an expired session signs out", async () => {
    const alice = await opened();
    const reasons: string[] = [];
    alice.on("signed_out", ({ reason }) => reasons.push(reason));
    world.server.refreshAnswers = () => new Response("{}", { status: 401 });
    world.server.closeAll(4103);
    await until(() => reasons.length > 0, "the sign-out");
    expect(reasons).toEqual(["ended"]);
    expect(alice.connection.state).toBe("offline");
  });

  test("the token is renewed on the open connection before it expires", async () => {
    const alice = await opened();
    await world.clock.advance(590_000);
    expect(world.server.of("refresh").map((frame) => frame.token)).toEqual(["token-2"]);
    expect(alice.connection.state).toBe("ready");
    expect(world.server.of("identify")).toHaveLength(1);
  });
});

describe("tabs", () => {
  test("two tabs that refresh at once ask the server once, and both have the new token", async () => {
    const [one, two] = [await world.tab(), await world.tab()];
    await settle();
    const before = world.server.refreshes;
    let done = 0;
    for (const tab of [one, two]) void tab.auth.refresh().then(() => done++);
    await until(() => done === 2, "both");
    expect(world.server.refreshes - before).toBe(1);
    expect(one.auth.session!.access_token).toBe(two.auth.session!.access_token);
  });

  test("signing out in one tab signs out the other and deletes unsent messages", async () => {
    const [one, two] = [await world.tab(), await world.tab()];
    world.server.decide = () => "ignore";
    two.send(room.id, "secret");
    await until(() => world.server.of("send").length === 1, "the send");
    const reasons: string[] = [];
    for (const tab of [one, two]) tab.on("signed_out", ({ reason }) => reasons.push(reason));
    await one.signOut();
    await until(() => two.auth.session === null, "the other tab");
    await settle();
    expect(await world.store.sends(id("alice"))).toEqual([]);
    expect(reasons).toEqual(["asked", "asked"]);
  });

  test("after signing out, no tab asks for a token until somebody signs in", async () => {
    const [one, two] = [await world.tab(), await world.tab()];
    await one.signOut();
    await until(() => two.auth.session === null, "the other tab");
    const before = world.server.refreshes;
    for (const tab of [one, two]) await expect(tab.auth.token()).rejects.toMatchObject({ code: "unauthenticated", status: 401 });
    expect(world.server.refreshes).toBe(before);
    await one.signIn("alice", "password");
    await settle();
    expect(await two.auth.token()).toBeTruthy();
  });

  test.each([
    ["alice", 2],
    ["bob", 1],
  ])("a status outlasts a sign-out only for the same user (%s)", async (name, frames) => {
    const rookery = await world.tab();
    rookery.setStatus("dnd");
    await rookery.signOut();
    world.server.user = id(name);
    await rookery.signIn(name, "password");
    await rookery.start();
    await until(() => rookery.connection.state === "ready", "the connection");
    await settle();
    expect(world.server.of("status")).toHaveLength(frames);
  });

  test("a new session survives the closing of the old one's sockets", async () => {
    const alice = await opened();
    const reasons: string[] = [];
    alice.on("signed_out", ({ reason }) => reasons.push(reason));
    world.server.device = id("new device");
    await alice.signIn("alice", "password");
    world.server.closeAll(4103);
    await until(() => alice.connection.state === "waiting", "the loss");
    await until(() => alice.connection.state === "ready", "the return");
    expect(reasons).toEqual([]);
    expect(alice.connection.welcome!.device).toBe(id("new device"));
  });
});
