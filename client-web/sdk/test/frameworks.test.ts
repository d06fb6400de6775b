/** The client in the places where applications put it. */
import { reactive, ref } from "@vue/reactivity";
import { expect, test } from "vitest";
import { Rookery } from "@rookery/sdk";
import { settle, World } from "./fake.js";
import { Shop } from "./shop.js";

test("a client and its parts work inside Vue's ref and reactive, also with a reactive message", async () => {
  const shop = new Shop();
  const order = shop.order("order-17", "alice");
  const client = ref(shop.client());
  await client.value.start();
  const { auth, connection, people, timelines } = client.value;
  const state = reactive({ auth, connection, people, timelines, draft: { text: "Hello", data: { tags: ["new"] } } });
  await client.value.openExternal("order-17");
  client.value.send(order.id, state.draft);
  state.draft.data.tags.push("changed later");
  await shop.clock.until(() => client.value.messages(order.id)[0]?.state === "stored");
  expect(order.log[0]?.body).toEqual({ text: "Hello", data: { tags: ["new"] } });
  expect([state.auth.session?.user.id, state.connection.state, state.people.typing(order.id), state.timelines.isOpen(order.id)]).toEqual([
    client.value.me,
    "ready",
    [],
    true,
  ]);
  await expect(client.value.rest.room(order.id)).resolves.toMatchObject({ id: order.id });
});

test.each(["a token function", "a password"])("with %s, a client starts again after close, as in React's strict mode", async (way) => {
  const shop = new Shop();
  const order = shop.order("order-17", "alice");
  const rookery = way === "a password" ? await shop.tab() : shop.client();
  rookery.close();
  const first = rookery.start();
  rookery.close();
  await Promise.all([first, rookery.start()]);
  await shop.ready(rookery);
  rookery.send(order.id, "Hello");
  await shop.clock.until(() => order.head === 1);
  expect([await rookery.settled(), shop.server.sockets.size]).toEqual([[], 1]);
});

test("a client that is started again hears of a sign-out in another tab", async () => {
  const world = new World();
  const [one, other] = [await world.tab(), await world.tab()];
  one.close();
  await one.start();
  await other.signOut();
  await world.clock.until(() => !one.auth.session);
});

test("closing a client whose start nobody waits for leaves no unhandled rejection and no timer", async ({ onTestFinished }) => {
  const rejections: unknown[] = [];
  const record = (error: unknown) => rejections.push(error);
  process.on("unhandledRejection", record);
  onTestFinished(() => void process.off("unhandledRejection", record));
  const shop = new Shop();
  for (const rookery of [shop.client(), new Rookery({ server: "http://test", platform: shop.platform() })]) {
    void rookery.start();
    rookery.close();
  }
  await shop.clock.until(() => shop.clock.timers === 0);
  await settle();
  expect([rejections, shop.server.sockets.size]).toEqual([[], 0]);
});

test("a server that cannot be reached is named with the scheme that was tried", async () => {
  const world = new World();
  world.server.kill();
  const rookery = new Rookery({ server: "chat.example", platform: world.platform() });
  await expect(rookery.signIn("alice", "password")).rejects.toThrow("the server cannot be reached at https://chat.example");
});
