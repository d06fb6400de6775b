/** A reconnect that a busy server asks for. */
import { beforeEach, expect, test } from "vitest";
import type { Rookery } from "@rookery/sdk";
import { id, settle, World, type FakeRoom } from "../../sdk/test/fake.js";
import { Handover, type HandoverView } from "../src/lib/page/handover.js";

const BOB = id("bob");
let world: World;
let room: FakeRoom;
let alice: Rookery;
let view: HandoverView;
let isHeld: boolean;
/** The number of entries when the page was last held or released. */
let entries: number;

const shown = () => [isHeld, view.presence.get(BOB), view.typing.get(room.id)];

async function goodbye(after_ms = 0): Promise<void> {
  world.server.tellAll({ type: "goodbye", code: 4000, reason: "", reconnect: true, after_ms });
  await settle();
  world.server.closeAll(4000);
  await settle();
}

beforeEach(async () => {
  world = new World();
  room = world.server.room("lounge");
  alice = await world.tab();
  isHeld = false;
  view = { presence: new Map(), typing: new Map(), hold: (held) => ([isHeld, entries] = [held, alice.timeline(room.id).entries.length]) };
  new Handover(alice, view);
  alice.open(room.id);
  world.server.tellAll({ type: "presence", users: [{ user: BOB, status: "online" }] });
  world.server.tellAll({ type: "typing", room: room.id, user: BOB });
  await world.clock.until(() => alice.timeline(room.id).live);
});

test("the page waits for what it has missed, and keeps presence and typing until the next server could have repeated them", async () => {
  await goodbye();
  room.append(id("carol"), "Meanwhile");
  expect(shown()).toEqual([true, "online", [BOB]]);
  await world.clock.until(() => !isHeld);
  expect([entries, ...shown()]).toEqual([1, false, "online", [BOB]]);
  await world.clock.advance(4_000);
  expect(shown()).toEqual([false, "offline", []]);
});

test("a user whose message arrives has stopped typing", async () => {
  await goodbye();
  room.append(BOB, "Done");
  await world.clock.until(() => !isHeld);
  expect(shown()).toEqual([false, "online", []]);
});

test.each<[string, () => unknown, number]>([
  ["fails", () => world.server.kill(), 1_000],
  ["hangs", () => world.server.ignores.add("identify"), 10_000],
])("an attempt that %s is a lost connection", async (_, happen, ms) => {
  await goodbye();
  happen();
  await world.clock.advance(ms);
  await settle();
  expect(shown()).toEqual([false, "offline", []]);
});

test("a goodbye that asks the client to wait is a lost connection", async () => {
  await goodbye(5_000);
  expect(shown()).toEqual([false, "offline", []]);
});
