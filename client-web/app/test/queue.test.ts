/** What the user does without a connection reaches the server after a reload. The test takes the part of the server and of the SDK's list. */
import { inThread, Refusal, type Entry, type FollowedThread, type ListedRoom, type OwnProfile, type ScheduledItem } from "@rookery/sdk";
import { beforeEach, expect, test, vi } from "vitest";
import type { Item } from "../src/inbox/items.js";
import type { Copy } from "../src/lib/storage/cache.js";
import { tellItems } from "./view.js";

vi.useFakeTimers();

/** Has its values as properties, as the browser's does. */
class FakeStorage {
  [key: string]: unknown;
  getItem(key: string): unknown {
    return this[key] ?? null;
  }
  setItem(key: string, value: string): void {
    this[key] = value;
  }
  removeItem(key: string): void {
    delete this[key];
  }
}

const said = (seq: number): Entry => ({ seq, at: seq, from: "bob", kind: "message", body: { text: "x" } });
const ROOM = {
  id: "bob",
  role: "member",
  visibility: "direct",
  durability: "durable",
  head: 20,
  read_seq: 18,
  unread: 2,
  mentions: 0,
} as ListedRoom;
const last = { ...said(5), kind: "reply", target: 1, body: inThread({ text: "x" }) };
const THREAD: FollowedThread = { room: "bob", root: said(1), last, replies: 1, unread: 1, read_seq: 1 };
const REMINDER = { id: "due", type: "reminder", state: "due", room: "bob" } as ScheduledItem;
const COPY: Copy = {
  me: { id: "ada" } as OwnProfile,
  rooms: [ROOM],
  profiles: [],
  logs: [],
  lists: { inbox: [], threads: [THREAD], scheduled: [REMINDER], quoted: [] },
};

beforeEach(() => {
  const addEventListener = () => {};
  const page = {
    localStorage: new FakeStorage(),
    addEventListener,
    document: { addEventListener },
    location: new URL("http://127.0.0.1/"),
    navigator: { userAgent: "" },
  };
  for (const [name, value] of Object.entries(page)) vi.stubGlobal(name, value);
});

/** A new page that shows the copy of the last visit. */
async function openPage() {
  vi.clearAllTimers();
  vi.resetModules();
  const { chat } = await import("../src/lib/chat.svelte.js");
  const { sending } = await import("../src/lib/state/client.js");
  const { session } = await import("../src/lib/state/session.svelte.js");
  const { account } = await import("../src/lib/storage/account.js");
  const { later } = await import("../src/later/later.svelte.js");
  const { notifications } = await import("../src/lib/notifications/notifications.svelte.js");
  const { preferences } = await import("../src/lib/settings/preferences.svelte.js");
  const { Marking } = await import("../src/inbox/marking.svelte.js");
  const { rookery } = chat;
  account.enter("ada", true);
  session.me = COPY.me;
  session.content!.restore(COPY);

  const requests: unknown[][] = [];
  /** Replaced to make requests fail. */
  const server = { fails: (_name: string): boolean => false };
  const answer =
    (name: string, response: unknown = undefined) =>
    async (...args: unknown[]) => {
      if (server.fails(name)) throw new Refusal("unavailable", "", 503);
      requests.push([name, ...args]);
      return response;
    };
  Object.assign(rookery.rest, {
    changeThread: answer("thread"),
    changeInbox: answer("inbox", { items: [] }),
    setRoomNotifications: answer("mute"),
    changePreferences: answer("preferences", { values: {} }),
  });
  Object.assign(rookery.rest.scheduled, { delete: answer("finish") });

  async function connect(room = ROOM): Promise<void> {
    Object.assign(rookery, { room: () => room, markRead: answer("read") });
    Object.defineProperty(rookery.connection, "state", { value: "ready" });
    session.started = true;
    session.content!.start();
    rookery.connection["emit"]("awake", undefined);
    await vi.advanceTimersByTimeAsync(0);
  }
  return {
    chat,
    sending,
    later,
    notifications,
    preferences,
    account,
    marking: new Marking(),
    requests,
    server,
    connect,
    waiting: () => account.names("unsent.change."),
  };
}

test("reading, ticking, muting, following and preferences show at once, survive a reload, and are sent once", async () => {
  const first = await openPage();
  expect(first.chat.badge).toBe(3);
  first.chat.markRead("bob", 19);
  first.chat.markRead("bob", 20);
  first.chat.threads.markRead("bob", 1, 5);
  first.chat.threads.follow("bob", 7, true);
  first.later.finish(REMINDER);
  first.notifications.choose("yard", { level: "nothing" });
  first.preferences.change({ theme: "dark" });

  for (const { chat, later, notifications, preferences } of [first, await openPage()]) {
    expect([chat.badge, chat.threads.isFollowing("bob", 7), later.items]).toEqual([0, true, []]);
    expect([notifications.isMuted("yard"), preferences.values]).toEqual([true, { theme: "dark" }]);
  }
  const { chat, connect, requests, waiting } = await openPage();
  await connect();
  expect(requests.sort((a, b) => String(a[0]).localeCompare(String(b[0])))).toEqual([
    ["finish", "due"],
    ["mute", "yard", { level: "nothing", muted_until: null }],
    ["preferences", { theme: "dark" }],
    ["read", "bob", 20],
    ["thread", "bob", 1, { read: 5 }],
    ["thread", "bob", 7, { following: true }],
  ]);
  expect(waiting(), "a read mark waits for its confirmation").toHaveLength(1);
  chat.rookery.connection["emit"]("frame", { type: "read_mark", room: "bob", seq: 20, unread: 0 });
  expect(waiting()).toEqual([]);
});

test("of several choices for one thread, only the last is sent", async () => {
  const { chat, connect, requests } = await openPage();
  for (const following of [false, true, false]) chat.threads.follow("bob", 1, following);
  expect(chat.threads.followed).toEqual([]);
  await connect();
  expect(requests).toEqual([["thread", "bob", 1, { following: false }]]);
});

const row = (seq: number): Item => ({ key: `mention ${seq}`, kind: "mention", room: ROOM, entry: said(seq), isNew: true });

test("a tick and its undo are dropped if neither was sent, also over a reload and in the other order", async () => {
  const first = await openPage();
  first.marking.finish(row(19), []);
  first.marking.finish(row(20), []);
  first.marking.renew(row(17));
  const { marking, connect, requests } = await openPage();
  marking.renew(row(19));
  marking.finish(row(17), []);
  await connect();
  expect(requests).toEqual([["inbox", "bob", { done: [20] }]]);
});

test("the undo of a tick is sent if the server may have the tick", async () => {
  const { marking, connect, requests, server } = await openPage();
  server.fails = () => true;
  marking.finish(row(19), []);
  await connect();
  marking.renew(row(19));
  server.fails = () => false;
  await vi.advanceTimersByTimeAsync(30_000);
  expect(requests.map(([, , change]) => change)).toEqual([{ done: [19] }, { unread: [19] }]);
});

test("the undo of a tick is sent if the read mark has passed the item meanwhile", async () => {
  const { chat, marking, connect, requests } = await openPage();
  marking.finish(row(19), []);
  chat.markRead("bob", 20);
  marking.renew(row(19));
  await connect();
  expect(requests.at(-1)).toEqual(["inbox", "bob", { unread: [19] }]);
});

test("a tick on a thread and its undo are dropped if neither was sent", async () => {
  const { chat, marking, connect, requests } = await openPage();
  const item: Item = { key: "thread", kind: "thread", room: ROOM, seq: 1, entry: last, isNew: true };
  marking.finish(item, []);
  expect(chat.threads.followed).toMatchObject([{ unread: 0 }]);
  marking.renew(item);
  await connect();
  expect([chat.threads.followed, requests]).toMatchObject([[{ unread: 1 }], []]);
});

test("a change that fails is repeated, and holds up no other kind", async () => {
  const { chat, later, connect, requests, server } = await openPage();
  server.fails = (name) => name === "thread";
  chat.threads.markRead("bob", 1, 5);
  later.finish(REMINDER);
  await connect();
  expect(requests).toEqual([["finish", "due"]]);
  server.fails = () => false;
  await vi.advanceTimersByTimeAsync(30_000);
  expect(requests.at(-1)).toEqual(["thread", "bob", 1, { read: 5 }]);
});

test.each([
  ["the server has", { read_seq: 20 }],
  ["is after the head of a restored room", { head: 19 }],
])("a read mark that %s is dropped", async (_, room) => {
  (await openPage()).chat.markRead("bob", 20);
  const { connect, requests, waiting } = await openPage();
  await connect({ ...ROOM, ...room });
  expect([requests, waiting()]).toEqual([[], []]);
});

test("the preferences that an earlier release could not send reach the server", async () => {
  (await openPage()).account.set("unsent.preferences", { text_size: "large", theme: null });
  const { connect, requests, account } = await openPage();
  await connect();
  expect([requests, account.names("unsent.")]).toEqual([[["preferences", { text_size: "large", theme: null }]], []]);
});

test("a message has seen its room or thread up to the read mark", async () => {
  const { chat, sending } = await openPage();
  const reply = (alsoInRoom: boolean) => ({ kind: "reply", target: 1, body: inThread({ text: "x" }, alsoInRoom) });
  const seen = () => [said(0), reply(false), reply(true)].map((message) => sending.lastSeen!("bob", message));
  expect(seen()).toEqual([18, 1, 1]);
  chat.threads.markRead("bob", 1, 19);
  expect(seen()).toEqual([18, 19, 18]);
});

test("the blocked users of the last visit are hidden before there is a connection", async () => {
  (await openPage()).chat.rookery.people.blocked.set(["bob"]);
  expect((await openPage()).chat.messages.lastKnown("bob", said(1))).toBeNull();
});

test("quiet hours from another device apply as soon as the server announces them", async () => {
  const { chat, notifications, connect } = await openPage();
  const tell = (quiet_hours: object | null) => tellItems(chat.rookery, { "settings/notifications": { quiet_hours, show_text: false } });
  await connect();
  notifications.begin();
  tell(null);
  tell({ from: "22:00", until: "07:00" });
  expect(notifications.quiet).toEqual({ from: 22 * 60, until: 7 * 60 });
});

test("a preference stays while the view is late, and then follows the view", async () => {
  const { chat, preferences, connect, waiting } = await openPage();
  const tell = (name: string, value: unknown) => tellItems(chat.rookery, { [`settings/preferences/${name}`]: value });
  tell("theme", "light");
  preferences.change({ theme: "dark" });
  await connect();
  tell("density", "compact");
  expect([preferences.values, waiting()]).toEqual([{ theme: "dark", density: "compact" }, []]);
  tell("theme", null);
  expect(preferences.values).toEqual({ density: "compact" });
});
