/** A client whose tokens come from the product that embeds the chat. */
import { beforeEach, describe, expect, onTestFinished, test, vi } from "vitest";
import { Rookery, type TokenSource } from "@rookery/sdk";
import { id, settle, type FakeRoom } from "./fake.js";
import { problem, Shop } from "./shop.js";

const EXCHANGE = "/v1/sessions/external";
const MINUTE = 60_000;

let shop: Shop;
let order: FakeRoom;

beforeEach(() => {
  shop = new Shop();
  order = shop.order("order-17", "alice");
  order.append(id("alice"), "My address is secret");
});

const down = () => Promise.reject(new Error("the shop is down"));

/** Opens the order, and returns what a page shows that only follows the events. */
async function show(rookery: Rookery): Promise<{ texts: string[]; rooms: unknown[] }> {
  const shown = { texts: [] as string[], rooms: rookery.rooms.map((room): unknown => room.external_id) };
  rookery.on("messages", ({ messages }) => (shown.texts = messages.map(({ text }) => text)));
  rookery.on("rooms", (rooms) => (shown.rooms = rooms.map((room) => room.external_id)));
  await rookery.openExternal("order-17");
  await shop.clock.until(() => shown.texts.length > 0);
  return shown;
}

describe("staying signed in", () => {
  test("a page needs one token and no cookie, and renews it on the same connection", async () => {
    await shop.page();
    expect(shop.requests.map(({ path, init }) => [path, init.credentials])).toEqual([
      [EXCHANGE, "same-origin"],
      ["/v1/rooms?limit=100", "same-origin"],
    ]);
    await shop.clock.advance(17 * MINUTE);
    expect([shop.tokens, shop.server.of("identify").length, shop.server.of("refresh").length]).toEqual([3, 1, 2]);
  });

  test.each<[string, TokenSource, RegExp]>([
    ["rejects", down, /has failed: Error: the shop is down/],
    [
      "throws",
      () => {
        throw new Error("a bug");
      },
      /has failed: Error: a bug/,
    ],
    ["never returns", () => new Promise(() => {}), /no answer in time/],
    ["returns an error page", () => "<h1>Bad gateway</h1>", /other text/],
    ["returns an object", () => ({ token: "a.b.c" }) as never, /type object/],
  ])("start waits while the function %s, and reports that once", async (_, instead, message) => {
    shop.instead = instead;
    const rookery = shop.client();
    const reasons = new Set<string | undefined>();
    rookery.on("state", ({ state, reason }) => state === "waiting" && reasons.add(reason));
    const started = rookery.start();
    await shop.clock.until(() => shop.tokens >= 3);
    expect([...reasons]).toEqual(["token_failed"]);
    expect(shop.faults).toMatchObject([{ code: "token_failed", message }]);
    shop.instead = null;
    await shop.ready(rookery);
    await started;
    expect(rookery.rooms).toHaveLength(1);
  });

  test("without a listener, a failure goes to the console", async () => {
    const logged = vi.spyOn(console, "error").mockImplementation(() => {});
    onTestFinished(() => logged.mockRestore());
    const rookery = new Rookery({ server: "http://test", token: down, platform: shop.platform() });
    const started = rookery.start();
    await shop.clock.advance(5_000);
    expect(logged.mock.calls).toMatchObject([[{ code: "token_failed" }]]);
    rookery.close();
    await expect(started).rejects.toMatchObject({ code: "stopped" });
    expect(shop.clock.timers).toBe(0);
  });

  test("start waits for a server that is down", async () => {
    shop.server.kill();
    const rookery = shop.client();
    const started = rookery.start();
    await shop.clock.advance(MINUTE);
    shop.server.up = true;
    await shop.ready(rookery);
    await started;
    expect(shop.faults).toEqual([]);
  });

  test("start rejects with the server's explanation of a wrong token, and does not retry", async () => {
    shop.intercept = () => problem(401, "unauthenticated", "aud must be rookery");
    await expect(shop.client().start()).rejects.toMatchObject({ code: "unauthenticated", message: "aud must be rookery" });
    await shop.clock.advance(MINUTE);
    expect(shop.tokens).toBe(1);
  });

  test.each<[string, () => void]>([
    ["the function fails", () => (shop.instead = down)],
    ["the server refuses the tokens", () => (shop.intercept = (path) => (path === EXCHANGE ? problem(401, "expired") : undefined))],
  ])("while %s beyond the expiry, messages stay and wait", async (_, fail) => {
    const rookery = await shop.page();
    const shown = await show(rookery);
    fail();
    await shop.clock.advance(10 * MINUTE);
    shop.server.good.clear();
    shop.server.closeAll(4101);
    await shop.clock.advance(MINUTE);
    rookery.send(order.id, "Still there?");
    await shop.clock.advance(3 * MINUTE);
    expect(shown.texts).toEqual(["My address is secret", "Still there?"]);
    [shop.instead, shop.intercept] = [null, () => {}];
    await shop.clock.until(() => order.head === 2);
  });

  test("a revoked access token is replaced, and a disabled user is signed out", async () => {
    const rookery = await shop.page();
    const shown = await show(rookery);
    shop.server.closeAll(4103);
    await shop.clock.until(() => shop.server.of("identify").length === 2);
    expect(shown.texts).toHaveLength(1);
    shop.intercept = () => problem(403, "disabled");
    await rookery.checkUser();
    await settle();
    expect([rookery.me, shown]).toEqual(["", { texts: [], rooms: [] }]);
  });
});

describe("the next customer", () => {
  test.each<[string, (rookery: Rookery) => unknown]>([
    ["the page becomes visible", () => shop.wake()],
    ["another tab opens", () => shop.page()],
    ["the page says so", (rookery) => rookery.checkUser()],
    ["the token is renewed", () => shop.clock.advance(8 * MINUTE)],
    ["the client is started again", (rookery) => (rookery.stop(), rookery.start())],
  ])("is noticed when %s, and sees and sends nothing of the previous one", async (_, notice) => {
    shop.order("order-18", "bob");
    const rookery = await shop.page();
    const shown = await show(rookery);
    shop.server.decide = () => "ignore";
    rookery.send(order.id, "Unsent");
    await shop.clock.until(() => shop.server.of("send").length === 1);
    shop.customer = "bob";
    await notice(rookery);
    const noticedAt = shop.clock.now();
    await shop.ready(rookery, "bob");
    expect(shop.clock.now() - noticedAt).toBeLessThan(5_000);
    expect(shown).toEqual({ texts: [], rooms: ["order-18"] });
    shop.server.decide = () => undefined;
    await shop.clock.advance(2 * MINUTE);
    expect(order.head).toBe(1);

    shop.customer = "alice";
    await rookery.checkUser();
    await shop.clock.until(() => order.head === 2 && shown.texts.length === 2);
    expect(order.log[1]).toMatchObject({ from: id("alice"), body: { text: "Unsent" } });
  });

  test("is noticed although a token of the previous one is on its way, or the first check fails", async () => {
    const rookery = await shop.page();
    let deliver!: (token: string) => void;
    shop.instead = () => new Promise((resolve) => (deliver = resolve));
    void rookery.auth.refresh();
    [shop.customer, shop.instead] = ["bob", down];
    const checked = rookery.checkUser();
    deliver("header.alice.signature");
    await checked;
    shop.instead = null;
    const failedAt = shop.clock.now();
    await shop.ready(rookery, "bob");
    expect(shop.clock.now() - failedAt).toBeLessThan(5_000);
  });

  test("while nobody is signed in, the page is empty and asks for nothing", async () => {
    const rookery = await shop.page();
    const shown = await show(rookery);
    let respond!: () => void;
    shop.intercept = () => new Promise<void>((resolve) => (respond = resolve));
    const late = rookery.loadRooms().catch(() => {});
    await shop.clock.until(() => !!respond);
    [shop.customer, shop.intercept] = [null, () => {}];
    await rookery.checkUser();
    respond();
    await late;
    await shop.clock.advance(20 * MINUTE);
    expect([shown, shop.tokens, shop.faults]).toEqual([{ texts: [], rooms: [] }, 2, []]);
    shop.customer = "alice";
    await shop.page();
    await shop.clock.until(() => shown.texts.length === 1);
  });

  test("a page that was loaded before the customer signed in connects afterwards", async () => {
    shop.customer = null;
    const rookery = shop.client();
    await expect(rookery.start()).rejects.toMatchObject({ code: "signed_out" });
    shop.customer = "alice";
    shop.wake();
    await shop.ready(rookery, "alice");
  });

  test("clients with different sources keep their users, and don't prompt each other without end", async () => {
    let visitors = 0;
    const anonymous = () => `header.visitor${++visitors}.signature`;
    const alice = await shop.page();
    await shop.page(anonymous);
    await shop.page(anonymous);
    await shop.clock.advance(MINUTE);
    expect([alice.me, visitors]).toEqual([id("alice"), 3]);
  });

  test("signOut deletes unsent messages, and lasts until the next start", async () => {
    const rookery = await shop.page();
    shop.server.kill();
    rookery.send(order.id, "Unsent");
    await settle();
    await rookery.signOut();
    shop.server.up = true;
    shop.wake();
    await shop.clock.advance(MINUTE);
    expect([rookery.me, await shop.store.sends(id("alice"))]).toEqual(["", []]);
    await rookery.start();
    expect(rookery.me).toBe(id("alice"));
  });
});

describe("rooms by the product's id", () => {
  test("a listed room costs no request, also before start has finished", async () => {
    const rookery = shop.client();
    void rookery.start();
    expect((await rookery.openExternal("order-17")).id).toBe(order.id);
    await shop.clock.until(() => rookery.messages(order.id).length === 1);
    expect(shop.requests).toHaveLength(2);
    rookery.closeExternal("order-17");
    await rookery.loadRooms();
    expect(rookery.timelines.isOpen(order.id)).toBe(false);
  });

  test("a new room is requested, and that of others opens when the user is added", async () => {
    const rookery = await shop.page();
    const fresh = shop.order("a/b ü", "alice");
    expect((await rookery.openExternal("a/b ü")).id).toBe(fresh.id);
    const foreign = shop.order("order-18", "bob");
    await expect(rookery.openExternal("order-18")).rejects.toMatchObject({ code: "not_found" });
    shop.order("order-18", "bob", "alice");
    shop.server.tellAll({ type: "heads", rooms: [{ room: foreign.id, head: 0, unread: 0 }] });
    await shop.clock.until(() => rookery.timeline(foreign.id).live);
  });
});
