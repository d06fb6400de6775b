/** No message vanishes when local storage fails, and a later page finds counters that are behind. */
import { MemoryStore, type Rookery } from "@rookery/sdk";
import { beforeEach, expect, test } from "vitest";
import { settle, World, type FakeRoom } from "./fake.js";

let world: World;
let room: FakeRoom;

beforeEach(() => {
  world = new World();
  room = world.server.room("lounge");
});

async function say(client: Rookery, ...texts: string[]): Promise<void> {
  for (const text of texts) client.send(room.id, text);
  await world.clock.until(
    () => client.pending(room.id).every(({ state }) => ["failed", "unknown", "delivered"].includes(state)),
    "the answers",
  );
}

/** A page sends `stored`, and then `lost` while its storage fails. */
async function failingPage(stored: string[], lost: string[], fail = () => Promise.reject(new Error("the quota is full"))): Promise<void> {
  const page = await world.tab();
  await say(page, ...stored);
  world.store.commit = fail;
  await say(page, ...lost);
  page.close();
  world.store.commit = MemoryStore.prototype.commit;
}

const cases = [true, false].flatMap((compares) =>
  [true, false].flatMap((isOpen) => [[], ["first"]].map((stored) => ({ compares, isOpen, stored }))),
);

test.each(cases)(
  "new messages are stored once and in order, also with the text of an old one: %j",
  async ({ compares, isOpen, stored }) => {
    await failingPage(stored, ["ok", "b"]);
    world.server.compares = compares;
    const page = await world.tab();
    if (isOpen) page.open(room.id);
    await say(page, "ok", "c", "d", "e");
    expect(room.texts()).toEqual([...stored, "ok", "b", "ok", "c", "d", "e"]);
  },
);

test("storage that never answers holds no message back", async () => {
  await failingPage([], ["sent"], () => new Promise(() => {}));
  expect(room.texts()).toEqual(["sent"]);
});

test("a message from storage whose number has another message is left to the user", async () => {
  await failingPage(["first"], ["second"]);
  const offline = await world.tab();
  world.server.kill();
  offline.send(room.id, "third");
  await world.clock.advance(100);
  offline.close();
  [world.server.up, world.server.compares] = [true, false];
  const page = await world.tab();
  await say(page);
  expect(page.pending(room.id)).toMatchObject([{ state: "failed", code: "conflict", body: { text: "third" } }]);
});

test("`stored` for a message that is not found leaves its outcome unknown", async () => {
  const page = await world.tab();
  world.server.decide = () => ({ code: "stored", definite: false });
  await say(page, "nowhere");
  expect(page.pending(room.id)).toMatchObject([{ state: "unknown" }]);
});

const full = () => Promise.reject(new Error("the quota is full"));
const unsaved = (page: Rookery) =>
  page
    .pending(room.id)
    .filter((one) => one.unsaved)
    .map(({ body }) => body["text"]);

test("a message that is not in storage says so, and is stored when storage works again", async () => {
  const page = await world.tab();
  world.server.kill();
  page.send(room.id, "saved");
  await settle();
  world.store.commit = full;
  page.send(room.id, "only here");
  await page.once("pending", ({ pending }) => pending.some((one) => one.unsaved));
  expect([unsaved(page), page.messages(room.id).map((one) => one.unsaved)]).toEqual([["only here"], [undefined, true]]);
  world.store.commit = MemoryStore.prototype.commit;
  await world.clock.until(() => !unsaved(page).length, "the next commit");
  page.close();
  world.server.up = true;
  await say(await world.tab());
  expect(room.texts()).toEqual(["saved", "only here"]);
});

test("deletions and counters that failed are stored with a later commit", async () => {
  const page = await world.tab();
  world.server.decide = () => void (world.store.commit = full);
  await say(page, "first", "second");
  world.store.commit = MemoryStore.prototype.commit;
  world.server.kill();
  page.send(world.server.room("other").id, "elsewhere");
  await settle();
  expect(await world.store.sends(page.me)).toMatchObject([{ body: { text: "elsewhere" } }]);
  expect(await world.store.lanes(room.log[0]!.writer)).toContainEqual(expect.objectContaining({ room: room.id, next: 3, acked: 2 }));
});

test("a full storage still deletes a discarded message", async () => {
  const page = await world.tab();
  world.server.decide = () => ({ code: "muted" });
  await say(page, "refused");
  world.store.commit = (change) => (change.sends?.length ? full() : MemoryStore.prototype.commit.call(world.store, change));
  await say(page, "too much");
  page.discard(page.pending(room.id)[0]!.local);
  await settle();
  expect(await world.store.sends(page.me)).toEqual([]);
});

test.each(["messages", "files"])("a message is unsaved if the storage for %s is unusable from the start", async (broken) => {
  if (broken === "messages") world.store.writers = full;
  const page = await world.tab({ files: full });
  world.server.kill();
  page.files.send(room.id, broken === "files" ? [new Blob(["bytes"])] : [], "only here");
  await world.clock.until(() => unsaved(page).length === 1, "the mark");
});
