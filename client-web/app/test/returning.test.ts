/** A page that starts from its view. */
import { beforeEach, expect, test } from "vitest";
import { id, World } from "../../sdk/test/fake.js";
import { ReturningClient } from "../src/lib/state/returning.js";
import { viewToStore } from "../src/lib/storage/lists.js";

let world: World;
let requests: string[];

beforeEach(() => void ([world, requests] = [new World(), []]));

async function returnTo(meanwhile: () => void, hasCopy = true) {
  world.server.room("lounge");
  const earlier = await world.tab();
  await world.clock.until(() => earlier.view.isCurrent);
  earlier.close();
  const fetch: typeof world.server.fetch = (url, init) => (url.includes("/rooms") && requests.push(url), world.server.fetch(url, init));
  const rookery = new ReturningClient({ server: "http://test", client: "sdk", platform: world.platform({ fetch }) });
  await rookery.signIn("alice", "password");
  if (hasCopy) rookery.view.state = earlier.view.state;
  meanwhile();
  const news: unknown[] = [];
  rookery.on("news", (event) => news.push(event));
  await rookery.start();
  const rooms = rookery.rooms.length;
  await world.clock.advance(1_000);
  return { rooms, news, requests: requests.length };
}

test.each([true, false])("starts with the current list without a request, and nothing in it is news (copy: %s)", async (hasCopy) => {
  const result = await returnTo(() => {
    const direct = world.server.room("direct");
    direct.fields = { visibility: "direct", read_seq: 0, unread: 1 };
    direct.append(id("bob"), "Yesterday");
  }, hasCopy);
  expect(result).toEqual({ rooms: 2, news: [], requests: 0 });
});

test("requests the list if it can't connect", async () => {
  expect(await returnTo(() => (world.server.hasViews = false))).toEqual({ rooms: 1, news: [], requests: 1 });
});

test("stores nothing that belongs to an encrypted room", () => {
  const items = new Map(
    Object.entries({
      "rooms/vault": { id: "vault" },
      "later/1": { room: "vault", note: "x" },
      "later/2": { room: "yard" },
      "settings/blocks/bob": true,
    }),
  );
  const tags = new Map([...items.keys()].map((key) => [key, "tag"]));
  const stored = viewToStore({ items, tags }, (room) => ({ role: "member", encrypted: room === "vault" }));
  for (const part of [stored.items, stored.tags]) expect([...part.keys()]).toEqual(["later/2", "settings/blocks/bob"]);
});
