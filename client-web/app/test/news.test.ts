/**
 * Every kind of event against every place that shows it. The application's state, notifier and components are real, and are rendered to
 * text. The test takes the part of the server and of the SDK's list of rooms.
 */
import {
  inThread,
  isMentioned,
  isOnlyInThread,
  mentionsOf,
  threadOf,
  withMentions,
  type Entry,
  type FollowedThread,
  type ListedRoom,
  type OwnProfile,
  type PresenceStatus,
  type QuietDays,
  type RookeryEvents,
} from "@rookery/sdk";
import { render } from "svelte/server";
import { beforeEach, describe, expect, test, vi } from "vitest";
import { InboxFeed } from "../src/inbox/feed.svelte.js";
import { itemsOf } from "../src/inbox/items.js";
import { chat } from "../src/lib/chat.svelte.js";
import { listedInbox } from "../src/lib/inbox/listed.svelte.js";
import { Overrides, stateOf } from "../src/lib/inbox/overrides.js";
import { notifications } from "../src/lib/notifications/notifications.svelte.js";
import { notifier } from "../src/lib/notifications/notifier.svelte.js";
import { playSound } from "../src/lib/notifications/sound.js";
import { settleStatus } from "../src/lib/people/dnd.svelte.js";
import { closeConversation, isClosed } from "../src/lib/rooms/closed.svelte.js";
import { preferences } from "../src/lib/settings/preferences.svelte.js";
import { announcingLists } from "../src/lib/timeline/arrivals.js";
import ListTools from "../src/list/ListTools.svelte";
import RoomRow from "../src/list/RoomRow.svelte";
import Announcer from "../src/parts/Announcer.svelte";
import BackLink from "../src/room/BackLink.svelte";
import { replaceItems, tellItems } from "./view.js";

const notify = vi.hoisted(() => {
  vi.useFakeTimers();
  const Notification = Object.assign(vi.fn(), { permission: "granted" });
  const addEventListener = () => {};
  const page = {
    Notification,
    localStorage: null,
    addEventListener,
    document: { addEventListener },
    location: new URL("http://127.0.0.1/"),
    navigator: { userAgent: "" },
  };
  for (const [name, value] of Object.entries(page)) vi.stubGlobal(name, value);
  return Notification;
});
vi.mock("../src/lib/notifications/sound.js", () => ({ wantsSound: () => true, playSound: vi.fn() }));
// Only the build has the list of emoji.
vi.mock("../src/lib/composer/emoji.svelte.js", () => ({ shortcodes: { replace: (text: string) => text } }));

const { rookery } = chat;
const BOB = { id: "bob", name: "bob", display_name: "Bob", colour: "" };
/** Ada's message, whose thread she follows, and two of Bob. */
const [HERS, HIS, ANOTHER] = [1, 2, 3];
let rooms: ListedRoom[] = [];
let feed: InboxFeed;
const log: Entry[] = ["ada", "bob", "bob"].map((from, at) => ({ seq: at + 1, at, from, kind: "message", body: { text: "Earlier" } }));

const emit = <Name extends keyof RookeryEvents>(name: Name, event: RookeryEvents[Name]): void => rookery["emit"](name, event);
const newRoom = (id: string, more: object = {}) =>
  ({
    id,
    name: id,
    role: "member",
    visibility: "public",
    durability: "durable",
    head: log.length,
    read_seq: log.length,
    unread: 0,
    mentions: 0,
    last: null,
    ...more,
  }) as ListedRoom;
const setRooms = (all: ListedRoom[]): void => emit("rooms", (rooms = all));
const threadAt = (room: string, root: number) => rookery.view.get<FollowedThread>(`threads/${room}/${root}`);
const changeThread = (room: string, root: number, change: Partial<FollowedThread>): void =>
  tellItems(rookery, { [`threads/${room}/${root}`]: { room, root: log[root - 1], read_seq: root, ...threadAt(room, root), ...change } });

function listInInbox(room: string, entry: Entry): void {
  const about = entry.target === HERS && threadOf(entry) === null ? { kind: "reply", target: log[HERS - 1] } : { kind: "mention" };
  tellItems(rookery, { [`inbox/${room}/${entry.seq}`]: { room, entry, unread: true, has_state: false, ...about } });
  feed.include(listedInbox.items!);
}

/** Bob's messages, which arrive in one frame. */
function arrive(room: string, ...messages: Partial<Entry>[]): void {
  const entries = messages.map(
    (more): Entry =>
      (log[log.length] = { seq: log.length + 1, at: Date.now(), from: "bob", kind: more.target ? "reply" : "message", ...more }),
  );
  const inRoom = entries.filter((entry) => !isOnlyInThread(entry));
  const mentions = inRoom.filter((entry) => isMentioned("ada", entry)).length;
  setRooms(
    rooms.map((one) =>
      one.id === room ? { ...one, head: log.length, unread: one.unread + inRoom.length, mentions: one.mentions + mentions } : one,
    ),
  );
  for (const last of entries) {
    const root = threadOf(last);
    if (mentionsOf(last).users.includes("ada")) listInInbox(room, last);
    if (!root || (root !== HERS && !threadAt(room, root) && !isMentioned("ada", last))) continue;
    const unread = (threadAt(room, root)?.unread ?? 0) + 1;
    const isMention = isOnlyInThread(last) && mentionsOf(last).users.includes("ada");
    const mention_seqs = [...(threadAt(room, root)?.mention_seqs ?? []), ...(isMention ? [last.seq] : [])];
    changeThread(room, root, { last, replies: unread, unread, mention_seqs });
  }
  emit("news", { room, entries });
}

Object.defineProperties(rookery, { me: { value: "ada" }, rooms: { get: () => rooms } });
Object.assign(rookery, { room: (id: string) => rooms.find((room) => room.id === id), includeRooms: async () => {} });
Object.assign(rookery.people, { profile: () => BOB });
Object.assign(rookery.rest, {
  messages: async (_: string, seqs: number[]) => ({ items: seqs.map((seq) => log[seq - 1]) }),
  entries: async (_: string, { after }: { after: number }) => ({ entries: [log[after]] }),
});
Object.assign(chat, { started: true, me: { id: "ada", name: "ada" } as OwnProfile });
chat.profiles.set("bob", BOB);
vi.spyOn(notifications, "on", "get").mockReturnValue(true);
notifications.choose("Alerts", { level: "all" });
notifications.choose("Muted", { level: "nothing" });
notifier.begin();

beforeEach(async () => {
  for (const prefix of ["threads/", "inbox/"]) replaceItems(rookery, prefix);
  setRooms([
    newRoom("Yard"),
    newRoom("Alerts"),
    newRoom("Muted"),
    newRoom("Bob", { visibility: "direct", peer: BOB }),
    newRoom("Group", { visibility: "private", people: [BOB] }),
  ]);
  await vi.advanceTimersByTimeAsync(10_000);
  announcingLists.clear();
  chat.status = "online";
  chat.overrides = undefined;
  rookery.people.blocked.set([]);
  vi.clearAllMocks();
  feed = new InboxFeed(rookery);
  return feed.follow();
});

const textOf = (html: string): string =>
  html
    .replace(/<[^>]*>|[\u2066-\u2069]/g, "")
    .replace(/\s+/g, " ")
    .trim();
const numberIn = (text: string, pattern: RegExp): number => Number(pattern.exec(text)?.[1] ?? 0);
const spoken = (): string[] =>
  render(Announcer)
    .body.match(/<p>.*?<\/p>/g)
    ?.map(textOf) ?? [];

/** What each place shows when the notifications are due. */
async function places(room: string) {
  await vi.advanceTimersByTimeAsync(1_900);
  const tools = textOf(render(ListTools).body);
  const items = itemsOf("all", {
    me: "ada",
    listed: feed.items,
    rooms: chat.rooms,
    threads: chat.threads.followed!,
    drafts: [],
    opened: new Set(),
    overrides: chat.overrides ?? new Overrides(),
    reminders: [],
    countFor: (one) => chat.highlightsOf(one),
  });
  return {
    row: textOf(render(RoomRow, { props: { room: chat.room(room)!, isCurrent: false, hasMenu: false, onmenu() {}, onkeydown() {} } }).body)
      .split(room)
      .at(-1)!
      .trim(),
    inboxCount: numberIn(tools, /Inbox (\d+)/),
    threadsCount: numberIn(tools, /Threads (\d+)/),
    phone: numberIn(render(BackLink).body, /(\d+) new for you/),
    inbox: items
      .filter(({ isNew }) => isNew)
      .map(({ kind }) => kind)
      .sort(),
    spoken: spoken(),
    sounds: vi.mocked(playSound).mock.calls.length,
    notified: [...new Set(notify.mock.calls.map(([, { tag }]) => tag as string))].sort(),
  };
}

const PLAIN = { body: { text: "Hi" } };
const MENTION = { body: withMentions("Hi", { users: ["ada"] }) };
const replyTo = (target: number, { body }: Pick<Entry, "body"> = PLAIN): Partial<Entry> => ({ target, body: inThread(body!) });
const IN_THREAD = "Unread replies in a thread";

/** `row`: N stands for the number of messages. `counts`: how they add to the total. */
const TABLE: [
  event: string,
  room: string,
  message: Partial<Entry>,
  row: string,
  counts: "each" | "thread" | "not",
  inbox: string,
  words: string,
][] = [
  ["a direct message", "Bob", PLAIN, "N unread", "each", "room", "Bob: Hi"],
  ["a message in a group", "Group", PLAIN, "N unread", "each", "room", "Bob in Group: Hi"],
  ["a message in a room with all notifications", "Alerts", PLAIN, "N unread", "each", "room", "Bob in Alerts: Hi"],
  ["a mention", "Yard", MENTION, "@N mentions", "each", "mention", "Bob in Yard: Hi"],
  ["a mention of everybody", "Yard", { body: withMentions("Hi", { room: true }) }, "@N mentions", "each", "mention", "Bob in Yard: Hi"],
  ["a reply", "Yard", { ...MENTION, target: HERS }, "@N mentions", "each", "reply", "Bob in Yard: Hi"],
  ["a reply without a mention", "Yard", { ...PLAIN, target: HERS }, "N unread", "not", "", ""],
  ["a reply in a followed thread", "Yard", replyTo(HERS), IN_THREAD, "thread", "thread", "Bob in Yard: Hi"],
  ["a mention in a thread", "Yard", replyTo(HIS, MENTION), IN_THREAD, "each", "mention", "Bob in Yard: Hi"],
  ["another message", "Yard", PLAIN, "N unread", "not", "", ""],
  ["a reply in another thread", "Yard", replyTo(ANOTHER), "", "not", "", ""],
  ["a mention in a muted room", "Muted", MENTION, "No notifications @N mentions", "not", "mention", ""],
  ["another message in a muted room", "Muted", PLAIN, "No notifications N unread", "not", "", ""],
  ["a reply in a followed thread of a muted room", "Muted", replyTo(HERS), `No notifications ${IN_THREAD}`, "not", "thread", ""],
];
const repeated = <T>(value: T, times: number): T[] => (value ? Array<T>(times).fill(value) : []);

describe.each(TABLE)("%s", (_, room, message, row, counts, inbox, words) => {
  function expected(times: number) {
    const total = { each: times, thread: 1, not: 0 }[counts];
    return {
      row: row.replace(/\bN\b/, String(times)),
      inboxCount: total,
      threadsCount: Number(row === IN_THREAD),
      phone: total,
      inbox: repeated(inbox, inbox === "room" || inbox === "thread" ? 1 : times),
      spoken: repeated(words, times),
      sounds: Math.sign(total),
      notified: total ? [room] : [],
    };
  }

  test.each([
    ["alone", 1, 1],
    ["three times in one frame", 1, 3],
    ["in three frames", 3, 1],
  ])("%s", async (_, frames, each) => {
    for (let frame = 0; frame < frames; frame++) arrive(room, ...repeated(message, each));
    expect(await places(room)).toEqual(expected(frames * each));
  });

  test("is not announced a second time where its own list announces it", async () => {
    announcingLists.add(message.body!["thread"] ? `${room}.${message.target}` : room);
    arrive(room, message);
    expect((await places(room)).spoken).toEqual([]);
  });

  test("is announced while another list of its room is open", async () => {
    announcingLists.add(message.body!["thread"] ? room : `${room}.${HERS}`);
    arrive(room, message);
    expect(await places(room)).toEqual(expected(1));
  });

  test("is visible but silent with “do not disturb”", async () => {
    chat.status = "dnd";
    arrive(room, message);
    expect(await places(room)).toEqual({ ...expected(1), spoken: [], sounds: 0, notified: [] });
  });
});

test.each([[["Cellar"]], [["Attic", "Cellar"]]])("invitations to %j", async (names) => {
  setRooms([...rooms, ...names.map((name) => newRoom(name, { role: null, invited_by: BOB }))]);
  const { length } = names;
  expect(await places("Cellar")).toEqual({
    row: expect.stringContaining("Bob"),
    inboxCount: length,
    threadsCount: 0,
    phone: length,
    inbox: repeated("invitation", length),
    spoken: names.map((name) => `Invitation to ${name}`),
    sounds: 1,
    notified: names,
  });
});

test("a mention in a thread of a muted room marks the row until it is read, also after further replies", async () => {
  arrive("Muted", replyTo(HIS, MENTION));
  await places("Muted");
  arrive("Muted", replyTo(HIS));
  expect(await places("Muted")).toMatchObject({ row: `No notifications ${IN_THREAD} @1 mentions`, inboxCount: 0, notified: [] });
  chat.threads.seen("Muted", HIS, log.length - 1, 1);
  expect((await places("Muted")).row).toBe(`No notifications ${IN_THREAD}`);
});

test("a mention does not hide the reply in a thread that came just before it", async () => {
  arrive("Yard", replyTo(HERS), MENTION);
  expect(await places("Yard")).toMatchObject({
    phone: 2,
    inbox: ["mention", "thread"],
    spoken: ["Bob in Yard: Hi", "Bob in Yard: Hi"],
  });
});

test.each([
  ["Yard", MENTION],
  ["Bob", MENTION],
  ["Yard", replyTo(HERS, MENTION)],
])("a mention in %s that is ticked off counts nowhere, and notifies nobody", async (room, message) => {
  arrive(room, message);
  chat.overrides = new Overrides([], [{ room, states: [stateOf(room, log.at(-1)!, "ada", false)] }]);
  expect(await places(room)).toMatchObject({ row: "", inboxCount: 0, threadsCount: 0, phone: 0, inbox: [], notified: [] });
});

test("mentions that are kept new count everywhere, though their room and thread are read", async () => {
  arrive("Yard", MENTION, replyTo(HERS, MENTION));
  chat.overrides = new Overrides(log.slice(-2).map((entry) => stateOf("Yard", entry, "ada", true)));
  changeThread("Yard", HERS, { unread: 0, read_seq: log.length });
  setRooms([newRoom("Yard")]);
  expect(await places("Yard")).toMatchObject({
    row: `${IN_THREAD} @1 mentions`,
    inboxCount: 2,
    threadsCount: 1,
    phone: 2,
    inbox: ["mention", "mention"],
  });
});

test("the user's scheduled reply neither reads its thread nor is news", async () => {
  arrive("Yard", replyTo(HERS));
  await vi.advanceTimersByTimeAsync(10_000);
  vi.clearAllMocks();
  const last: Entry = (log[log.length] = {
    seq: log.length + 1,
    at: Date.now(),
    from: "ada",
    kind: "reply",
    target: HERS,
    body: inThread({ text: "Later", mark_read: false }),
  });
  changeThread("Yard", HERS, { last });
  expect(chat.badge).toBe(1);
  expect(await places("Yard")).toMatchObject({ threadsCount: 1, spoken: [], sounds: 0 });
  expect(chat.threads.find("Yard", HERS)).toMatchObject({ unread: 1, read_seq: HERS });
});

test.each([
  ["two mentions", [MENTION, MENTION], ["mention", "mention"]],
  ["a mention and a later reply", [MENTION, PLAIN], ["mention", "thread"]],
  ["a reply and a later mention", [PLAIN, MENTION], ["mention"]],
])("the total is the number of new rows for %s in a thread", async (_, replies, inbox) => {
  for (const reply of replies) arrive("Yard", replyTo(HERS, reply));
  expect(await places("Yard")).toMatchObject({ inbox, inboxCount: inbox.length, threadsCount: 1 });
});

test("the total has the mentions in a thread that were written without a connection", async () => {
  const replies = [1, 2].map(
    (): Entry => (log[log.length] = { seq: log.length + 1, at: Date.now(), from: "bob", kind: "reply", ...replyTo(HERS, MENTION) }),
  );
  changeThread("Yard", HERS, { last: replies[1]!, replies: 2, unread: 2, mention_seqs: replies.map(({ seq }) => seq) });
  expect(chat.badge).toBe(2);
});

test("the user's own reply leaves an earlier reply unread until the server says otherwise", async () => {
  arrive("Yard", replyTo(HERS));
  await vi.advanceTimersByTimeAsync(10_000);
  const last: Entry = (log[log.length] = { seq: log.length + 1, at: Date.now(), from: "ada", kind: "reply", ...replyTo(HERS) });
  changeThread("Yard", HERS, { last });
  expect(await places("Yard")).toMatchObject({ inboxCount: 1, threadsCount: 1 });
  changeThread("Yard", HERS, { read_seq: last.seq, unread: 0 });
  expect(chat.badge).toBe(0);
});

test.each([
  [1, ["Yard"]],
  [0, []],
])("a reply that only the view announces notifies if its thread has %i unread", async (unread, notified) => {
  const last: Entry = (log[log.length] = { seq: log.length + 1, at: Date.now(), from: "bob", kind: "reply", ...replyTo(HERS) });
  changeThread("Yard", HERS, { last, replies: 1, unread });
  expect(await places("Yard")).toMatchObject({ inboxCount: unread, notified, spoken: repeated("New reply in a thread in Yard", unread) });
});

test("of all events at once, each is counted, five are spoken, and then the number of the others", async () => {
  for (const [, room, message] of TABLE) arrive(room, message);
  expect(await places("Yard")).toMatchObject({
    inboxCount: 8,
    threadsCount: 2,
    phone: 8,
    spoken: TABLE.slice(0, 5).map((line) => line[6]),
    sounds: 1,
    notified: ["Alerts", "Bob", "Group", "Yard"],
  });
  await vi.advanceTimersByTimeAsync(200);
  expect(spoken()).toEqual(["3 more in your inbox"]);
});

test("an open inbox follows the edit and the deletion of a mention in a room that is not open", async () => {
  arrive("Yard", MENTION);
  const message = log.at(-1)!;
  async function change(kind: Entry["kind"], result: Partial<Entry>): Promise<unknown[]> {
    log[message.seq - 1] = { ...message, ...result };
    rookery.connection["emit"]("frame", {
      type: "latest",
      room: "Yard",
      entries: [{ ...message, seq: message.seq + 1, kind, target: message.seq }],
    });
    await vi.advanceTimersByTimeAsync(0);
    // A message is requested when it is shown.
    void feed.present;
    await vi.advanceTimersByTimeAsync(1_000);
    return feed.present.map(({ entry }) => entry.body?.["text"]);
  }
  expect(await change("edit", { body: { text: "Hello" } })).toEqual(["Hello"]);
  expect(await change("deletion", { masked: "deleted" })).toEqual([]);
});

test("without a search, the inbox has the unread mentions of everybody, and knows that it lacks the others", async () => {
  arrive(
    "Yard",
    { body: withMentions("Closed on Friday", { room: true }) },
    { from: "eve", body: withMentions("Blocked", { room: true }) },
    PLAIN,
  );
  Object.assign(rookery.rest, {
    searchMessages: () => Promise.reject(new Error("unsupported")),
    timeline: async (_: string, { after }: { after: number }) => ({ items: log.slice(after), newer: null }),
  });
  rookery.people.blocked.set(["eve"]);
  const opened = new InboxFeed(rookery);
  await opened.load();
  expect([opened.present.map(({ entry }) => entry.body?.["text"]), opened.lacksRoomMentions, opened.failure]).toEqual([
    ["Closed on Friday"],
    true,
    null,
  ]);
});

test("a closed conversation is not left, and returns with a newer message or an unread reply in a thread", async () => {
  const leave = vi.spyOn(rookery.rest, "leave");
  vi.spyOn(preferences, "change").mockImplementationOnce((values) => (preferences.values = values));
  const withLast = (last: Entry): ListedRoom => ({ ...chat.room("Bob")!, last });
  await closeConversation(withLast(log[1]!));
  expect([isClosed(withLast(log[1]!)), isClosed(withLast(log[2]!)), isClosed(chat.room("Group")!), leave.mock.calls]).toEqual([
    true,
    false,
    false,
    [],
  ]);
  arrive("Bob", replyTo(HERS));
  await vi.advanceTimersByTimeAsync(1_900);
  expect(isClosed(withLast(log[1]!))).toBe(false);
});

test.each<[string, PresenceStatus, paused: number | null, end: number | "never" | null, PresenceStatus[]]>([
  ["a page that connects during a pause sets the status", "online", 60_000, 60_000, ["dnd"]],
  ["a pause does not reveal an invisible user", "invisible", 60_000, 60_000, []],
  ["the end of a pause takes the status back", "dnd", null, -1, ["online"]],
  ["“do not disturb” without an end stays, also if this device knew an earlier pause", "dnd", null, "never", []],
  ["a page that has slept through the end takes its status back", "dnd", null, null, ["online"]],
  ["a pause that another device has ended early leaves the status to that device", "dnd", null, 60_000, []],
])("%s", async (_, status, paused, end, expected) => {
  chat.status = status;
  const chosen: PresenceStatus[] = [];
  Object.assign(rookery, { setStatus: (one: PresenceStatus) => chosen.push(one) });
  Object.assign(rookery.rest, {
    notifications: async () => ({ paused_until: paused && Date.now() + paused }),
    preferences: async () => ({ values: end ? { "dnd-until": end === "never" ? 0 : Date.now() + end } : {} }),
  });
  await settleStatus(() => true);
  expect(chosen).toEqual(expected);
});

test.each(["away", "invisible"])("the end of a pause brings back the status %s", async (earlier) => {
  chat.status = "dnd";
  preferences.values = { "chosen-status": earlier };
  const setStatus = vi.fn();
  Object.assign(rookery, { setStatus });
  Object.assign(rookery.rest, { notifications: async () => ({}), preferences: async () => ({ values: {} }) });
  await settleStatus(() => true);
  expect(setStatus.mock.calls).toEqual([[earlier]]);
});

test("a pause and a quiet day are silent whatever the status", async () => {
  Object.assign(rookery.rest, { changeNotifications: async () => {} });
  const week: QuietDays = { days: ["mon", "tue", "wed", "thu", "fri", "sat", "sun"], time_zone: "UTC" };
  for (const change of [{ paused_until: Date.now() + 60_000 }, { quiet_days: week }]) {
    await notifications.changeSilence(change);
    arrive("Yard", MENTION);
    expect(await places("Yard")).toMatchObject({ sounds: 0, notified: [] });
    await notifications.changeSilence({ paused_until: 0, quiet_days: { ...week, days: [] } });
  }
  arrive("Yard", MENTION);
  expect(await places("Yard")).toMatchObject({ sounds: 1, notified: ["Yard"] });
});
