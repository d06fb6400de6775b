/** The hooks, rendered by React DOM in strict mode. The components draw nothing, so they need no document. */
import { createElement, StrictMode, type ReactElement } from "react";
import { flushSync } from "react-dom";
import { createRoot, type Root } from "react-dom/client";
import { renderToString } from "react-dom/server";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import {
  RookeryProvider,
  useConnection,
  useMe,
  useMessages,
  usePresence,
  useProfile,
  useRookery,
  useRoom,
  useRooms,
  useSend,
  useStreamedMessages,
  useBlocks,
  useReceipts,
  useTyping,
  type StreamedRoomMessages,
} from "@rookery/sdk/react";
import { id, type FakeRoom } from "./fake.js";
import { problem, Shop } from "./shop.js";

function useEverything(room: string) {
  return {
    rookery: useRookery(),
    ...useConnection(),
    me: useMe(),
    rooms: useRooms(),
    room: useRoom(room),
    ...useMessages(room),
    ...useSend(room),
    typists: useTyping(room),
    presence: usePresence(id("bob")),
    profile: useProfile(id("bob")),
  };
}

let shop: Shop;
let order: FakeRoom;
let root: Root;
/** Each render of `Chat`. */
let renders: ReturnType<typeof useEverything>[];

const now = () => renders.at(-1)!;
const texts = ({ messages } = now()) => messages.map(({ text }) => text);
const openRooms = () => [...shop.server.sockets].flatMap(({ open }) => [...open]);

function Chat({ room }: { room: string }): null {
  renders.push(useEverything(room));
  return null;
}

const chats = (rooms: string[]) => rooms.map((room, key) => createElement(Chat, { room, key }));
/** With a new token function each time, as most applications write it. */
const app = (...rooms: string[]) =>
  createElement(RookeryProvider, { server: "http://test", token: () => shop.token(), platform: shop.browser() }, chats(rooms));
const render = (element: ReactElement | null) => flushSync(() => root.render(createElement(StrictMode, null, element)));

beforeEach(() => {
  shop = new Shop();
  shop.server.name("bob", "Bob");
  order = shop.order("order-17", "alice");
  order.append(id("bob"), "Welcome");
  renders = [];
  vi.stubGlobal("window", { HTMLIFrameElement: class {} });
  vi.spyOn(console, "error").mockImplementation(() => {});
  const ownerDocument = { nodeType: 9, addEventListener: () => {}, defaultView: window };
  root = createRoot({ nodeType: 1, tagName: "DIV", ownerDocument, addEventListener: () => {} } as unknown as Element);
});
afterEach(() => {
  root.unmount();
  expect(console.error).not.toHaveBeenCalled();
  vi.restoreAllMocks();
});

test("a chat costs one token and one connection, sends once, and ends with its provider", async () => {
  render(app("order-17"));
  expect(now().canSend).toBe(false);
  expect(() => now().send("Too early")).toThrow("check canSend");
  await shop.clock.until(() => now().isLive && texts().length === 1);
  render(app("order-17"));
  now().send("Hello", { data: { product: 7 }, replyTo: 1 });
  await shop.clock.until(() => now().messages[1]?.state === "stored" && now().room?.last?.seq === 2);
  expect(now()).toMatchObject({ state: "ready", error: undefined, me: { id: id("alice") }, rooms: [{ external_id: "order-17" }] });
  expect(now().messages[1]).toMatchObject({ text: "Hello", data: { product: 7 }, replyTo: { text: "Welcome" } });
  expect([order.head, shop.tokens, shop.server.of("identify").length, shop.server.of("open").length]).toEqual([2, 1, 1, 1]);
  render(null);
  expect(shop.server.sockets.size).toBe(0);
});

test("a room stays open while any component shows it", async () => {
  const other = shop.order("order-18", "alice");
  render(app("order-17", order.id));
  await shop.clock.until(() => now().isLive);
  render(app("order-17"));
  shop.server.say(order, "Still open");
  await shop.clock.until(() => texts().length === 2);
  render(app("order-18"));
  expect(texts()).toEqual([]);
  await shop.clock.until(() => String(openRooms()) === other.id);
});

test("typing, presence and profiles follow the server", async () => {
  render(app("order-17"));
  await shop.clock.until(() => now().isLive && now().profile?.display_name === "Bob");
  expect(shop.server.of("watch")).toMatchObject([{ users: [id("bob")] }]);
  shop.server.tellAll({ type: "presence", users: [{ user: id("bob"), status: "online" }] });
  await shop.clock.until(() => now().presence?.status === "online");
  shop.server.tellAll({ type: "typing", room: order.id, user: id("bob") });
  await shop.clock.until(() => now().typists[0]?.display_name === "Bob");
  await shop.clock.until(() => now().typists.length === 0);
  now().typing();
  await shop.clock.until(() => shop.server.of("typing").length === 1);
  render(app());
  await shop.clock.until(() => shop.server.of("unwatch").length === 1);
});

test("a streamed message grows, is stopped, and has one key in every render", async () => {
  const seen: StreamedRoomMessages[] = [];
  const Answers = () => (seen.push(useStreamedMessages("order-17")), null);
  const answer = () => seen.at(-1)!.messages[1];
  render(createElement(RookeryProvider, { server: "http://test", token: shop.token, platform: shop.browser() }, createElement(Answers)));
  await shop.clock.until(() => seen.at(-1)!.isLive);
  const stream = { room: order.id, id: id("answer") };
  shop.server.tellAll({ type: "streamed", ...stream, version: 1, from: id("bob"), at: 1, asked_by: id("alice"), body: { text: "On" } });
  shop.server.tellAll({ type: "streamed_text", ...stream, text: " its" });
  await shop.clock.until(() => answer()?.text === "On its");
  seen.splice(0, seen.length - 1);
  shop.intercept = (path) => {
    if (!path.endsWith(`/${stream.id}/stop`)) return;
    shop.server.say(order, { from: id("bob"), kind: "message", body: { text: "On its", streamed: { id: stream.id, end: "stopped" } } });
    return new Response(null, { status: 204 });
  };
  await seen[0]!.stop(answer()!);
  await shop.clock.until(() => answer()?.end === "stopped");
  expect(new Set(seen.map(({ messages }) => messages.map(({ key }) => key).join())).size).toBe(1);
  expect(shop.server.of("identify")).toMatchObject([{ streamed: true }]);
});

test("older messages are loaded, and loaded ones are marked as read", async () => {
  order.append(id("bob"), "Newer");
  order.fields.read_seq = 0;
  shop.server.resumeEntries = 1;
  let respond!: (page: Response) => void;
  const page = new Promise<Response>((resolve) => (respond = resolve));
  shop.intercept = (path) => (path.includes("/timeline") ? page : undefined);
  render(app("order-17"));
  await shop.clock.until(() => now().hasOlder && texts().length === 1);
  void now().loadOlder();
  const items = order.log.slice(0, 1);
  respond(Response.json({ room: order.id, incarnation: 1, head: 2, first: 1, older: null, newer: 1, items, quoted: [], users: [] }));
  now().markRead();
  await shop.clock.until(() => !now().hasOlder && texts().length === 2 && shop.server.of("read")[0]?.seq === 2);
});

test("no render shows the previous customer's messages to the next one, and an old `send` is refused", async () => {
  shop.order("order-17", "alice", "carol");
  render(app("order-17"));
  await shop.clock.until(() => now().isLive);
  shop.server.decide = () => "ignore";
  const { send } = now();
  send("Unsent");
  await shop.clock.until(() => texts().length === 2);
  shop.customer = "carol";
  shop.wake();
  await shop.clock.until(() => now().me?.id === id("carol") && now().isLive && texts().length > 0);
  expect(new Set(renders.filter(({ me }) => me?.id === id("carol")).flatMap((one) => texts(one)))).toEqual(new Set(["Welcome"]));
  expect(() => send("Late")).toThrow("the user has changed");
  shop.customer = null;
  shop.wake();
  await shop.clock.until(() => !now().me);
  expect(now()).toMatchObject({ messages: [], rooms: [], canSend: false, profile: undefined });
});

test("a refused token is an error until the client starts", async () => {
  shop.intercept = () => problem(401, "unauthenticated", "aud must be rookery");
  render(app("order-17"));
  await shop.clock.until(() => now().error?.message === "aud must be rookery");
  expect(console.error).toHaveBeenCalledExactlyOnceWith(now().error);
  vi.mocked(console.error).mockClear();
  shop.intercept = () => {};
  shop.wake();
  await shop.clock.until(() => now().isLive && !now().error);
});

test("the application's own client and its open rooms outlast the provider", async () => {
  const rookery = await shop.page();
  rookery.open(order.id);
  render(createElement(RookeryProvider, { rookery }, chats(["order-17"])));
  await shop.clock.until(() => texts().length === 1);
  render(null);
  expect([rookery.connection.state, rookery.timelines.isOpen(order.id)]).toEqual(["ready", true]);
});

test("a server renders the empty state without a request, and hooks without a provider say so", async () => {
  renderToString(app("order-17"));
  await shop.clock.advance(1_000);
  expect([now().state, now().messages, shop.tokens]).toEqual(["offline", [], 0]);
  expect(() => renderToString(chats(["order-17"]))).toThrow("need a RookeryProvider");
});

test("`useReceipts` follows the read marks of the others", async () => {
  let seqs: number[] = [];
  function Ticks(): null {
    seqs = useReceipts("order-17").map(({ seq }) => seq);
    return null;
  }
  shop.intercept = (path) =>
    path.endsWith("/receipts") ? new Response(JSON.stringify({ items: [{ user: id("bob"), seq: 1 }] })) : undefined;
  render(createElement(RookeryProvider, { server: "http://test", token: shop.token, platform: shop.browser() }, createElement(Ticks)));
  await shop.clock.until(() => seqs[0] === 1, "the stored mark");
  shop.server.tellAll({ type: "receipt", room: order.id, user: id("bob"), seq: 2 });
  await shop.clock.until(() => seqs[0] === 2, "the new mark");
  expect(shop.server.of("identify")).toHaveLength(1);
});

test("`hideBlocked` never renders a blocked user's message, and `useBlocks` ends the block", async () => {
  let items = [{ id: id("bob"), name: "bob", display_name: "Bob", colour: "#000000" }];
  shop.server.blocks = [id("bob")];
  shop.intercept = (path) => {
    if (path.endsWith(`/blocks/${id("bob")}`)) items = [];
    return /\/(blocks|preferences)/.test(path) ? new Response(JSON.stringify({ items })) : undefined;
  };
  let blocks!: ReturnType<typeof useBlocks>;
  const Blocked = (): null => ((blocks = useBlocks()), null);
  const hiding = (...more: ReactElement[]) =>
    createElement(
      RookeryProvider,
      { server: "http://test", token: () => shop.token(), platform: shop.browser(), hideBlocked: true },
      chats(["order-17"]),
      ...more,
    );
  render(hiding());
  await shop.clock.until(() => now().isLive && now().rookery.timeline(order.id).entries.length > 0);
  expect(renders.flatMap((one) => texts(one))).toEqual([]);
  render(hiding(createElement(Blocked)));
  expect(blocks.blocked).toMatchObject([{ display_name: "Bob" }]);
  await blocks.unblock(id("bob"));
  await shop.clock.until(() => texts().length === 1 && !blocks.blocked.length);
});
