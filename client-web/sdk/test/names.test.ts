/** Mentions by name. */
import { beforeEach, expect, test } from "vitest";
import { findMentioned, withGroupNames, withMentions, withNames, type Rookery } from "@rookery/sdk";
import { id, type FakeRoom } from "./fake.js";
import { Shop } from "./shop.js";

let shop: Shop;
let order: FakeRoom;
let alice: Rookery;
let respond: (path: string) => Response;

const user = (name: string) => ({ id: id(name), name });
const sent = () => order.log.map(({ body }) => body);

beforeEach(async () => {
  shop = new Shop();
  order = shop.order("order-17", "alice");
  shop.intercept = (path) => (/\/(members|users)\?/.test(path) ? respond(path) : undefined);
  alice = await shop.page();
});

test("a message waits for its names through an outage and a restart, and later ones stay after it", async () => {
  respond = () => {
    throw new TypeError("failed to fetch");
  };
  alice.send(order.id, withNames(withMentions("@zoe", { users: [id("bob")] }), ["zoe"]));
  alice.send(order.id, "Thanks");
  alice.send(order.id, withNames({ text: "@nobody" }, ["nobody"]));
  await shop.clock.until(() => alice.pending(order.id)[0]?.code === "unavailable");
  expect(sent()).toEqual([]);
  alice.stop();
  respond = (path) => Response.json({ items: path.includes("zoe") ? [{ user: user("generated"), matched: "zoe" }] : [] });
  void alice.start();
  await shop.clock.until(() => order.head === 3);
  expect(sent()).toEqual([withMentions("@zoe", { users: [id("bob"), id("generated")] }), { text: "Thanks" }, { text: "@nobody" }]);
});

test("without a resolver, the names of groups are dropped", async () => {
  alice.send(order.id, withGroupNames({ text: "@design" }, ["design"]));
  await shop.clock.until(() => order.head === 1);
  expect(sent()).toEqual([{ text: "@design" }]);
});

test.each([false, true])(
  "only the named members are taken, and the server learns no names of an encrypted room (encrypted: %s)",
  async (isEncrypted) => {
    const paths: string[] = [];
    respond = (path) => {
      paths.push(path);
      return Response.json({
        items: isEncrypted ? [{ user: user("bob") }, { user: user("eve") }] : [{ user: user("bob"), matched: "bob" }],
      });
    };
    const found = await findMentioned({ rest: alice.rest, isEncrypted: async () => isEncrypted }, order.id, ["Bob.", "zoe"]);
    expect([...found.keys()]).toEqual(["bob"]);
    expect(paths.join().includes("zoe")).toBe(!isEncrypted);
  },
);
