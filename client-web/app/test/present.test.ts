/** Views outside the message list show messages, people and times as they are now. The state is real; the test takes the server's part. */
import {
  inThread,
  Refusal,
  withMentions,
  type Entry,
  type FoundMessage,
  type ListedRoom,
  type Profile,
  type ServerFrame,
} from "@rookery/sdk";
import { readdirSync, readFileSync } from "node:fs";
import { render } from "svelte/server";
import { beforeEach, describe, expect, onTestFinished, test, vi } from "vitest";
import PinsDialog from "../src/dialogs/PinsDialog.svelte";
import { InboxFeed } from "../src/inbox/feed.svelte.js";
import InboxRow from "../src/inbox/InboxRow.svelte";
import Quoted from "../src/later/Quoted.svelte";
import { chat } from "../src/lib/chat.svelte.js";
import { listedInbox } from "../src/lib/inbox/listed.svelte.js";
import { presentHits } from "../src/lib/search/present.js";
import { clockTime, dayName, language } from "../src/lib/settings/language.svelte.js";
import { Lines } from "../src/lib/timeline/lines.js";
import { NOTHING_SHOWN } from "../src/lib/timeline/past.js";
import { replaceItems, tellItems } from "./view.js";

vi.hoisted(() => {
  process.env["TZ"] = "Europe/London";
  vi.useFakeTimers({ now: Date.UTC(2027, 0, 4, 12) });
  const addEventListener = () => {};
  const page = {
    localStorage: null,
    addEventListener,
    document: { addEventListener },
    location: new URL("http://127.0.0.1/"),
    navigator: { userAgent: "", platform: "" },
    matchMedia: () => ({ matches: false, addEventListener }),
  };
  for (const [name, value] of Object.entries(page)) vi.stubGlobal(name, value);
});
// Only the build has the list of emoji.
vi.mock("../src/lib/composer/emoji.svelte.js", () => ({ shortcodes: { replace: (text: string) => text } }));

const { rookery, messages } = chat;
const { rest } = rookery;
Object.defineProperty(rookery, "me", { value: "ada" });
chat.hasMoreRooms = true;

/** Each test has its own room and author. */
let room: ListedRoom;
let author: Profile;
let tests = 0;
/** The server's messages; null if it refuses the room. */
let stored: Entry[] | null;
let head: number;

const requests = vi.spyOn(rest, "messages");
const said = (seq: number, text: string): Entry => ({
  seq,
  at: Date.now(),
  from: author.id,
  kind: "message",
  body: withMentions(text, { users: ["ada"] }),
});
const frame = (frame: ServerFrame) => rookery.connection["emit"]("frame", frame);
const settle = () => vi.advanceTimersByTimeAsync(1_000);

/** A change of the first message, in a room that is not open. */
function announce(kind: "edit" | "deletion" | "reaction", target = 1): void {
  frame({ type: "latest", room: room.id, entries: [{ ...said(++head, "cut…"), kind, target }] });
}
const editOnServer = (text: string) => (stored![0] = { ...said(1, text), edited_at: Date.now() });

tellItems(rookery, {});

beforeEach(async () => {
  await settle();
  head = 10;
  room = {
    id: `room${++tests}`,
    name: "Yard",
    role: "member",
    visibility: "private",
    durability: "durable",
    head,
    read_seq: head,
    mentions: 0,
  } as ListedRoom;
  author = { id: `user${tests}`, name: "bob", display_name: "Bob", colour: "" };
  stored = [said(1, "sails at noon"), said(2, "oars")];
  vi.spyOn(rookery, "room").mockImplementation((id) => (id === room.id ? room : undefined));
  rookery["emit"]("rooms", [room]);
  rookery.people.learn([author]);
  requests.mockReset().mockImplementation(async (_, seqs) => {
    if (!stored) throw new Refusal("not_a_member", "", 403);
    return { items: stored.filter(({ seq }) => seqs.includes(seq)) };
  });
});

/** Each loads its list, and returns what renders it. */
const VIEWS: Record<string, () => Promise<() => string>> = {
  async threads() {
    const [root, last] = [stored![0]!, { ...said(3, "yes"), kind: "reply", target: 1, body: inThread({ text: "yes" }) }];
    stored!.push(last);
    tellItems(rookery, { [`threads/${room.id}/1`]: { room: room.id, root, last, replies: 1, unread: 0, read_seq: 3 } });
    return () =>
      render(InboxRow, { props: { item: { key: "", kind: "thread", room, seq: 1, isNew: false, entry: last, target: root } } }).body;
  },
  async inbox() {
    vi.spyOn(rest, "searchMessages").mockResolvedValue({ items: [], complete: true });
    const items = stored!.map((entry) => [`inbox/${room.id}/${entry.seq}`, { kind: "mention", room: room.id, entry, unread: true }]);
    replaceItems(rookery, "inbox/", Object.fromEntries(items));
    const feed = new InboxFeed(rookery);
    feed.include(listedInbox.items!);
    await feed.load();
    return () =>
      feed.present
        .map(({ kind, entry }) => render(InboxRow, { props: { item: { key: "", kind, room, isNew: false, entry } } }).body)
        .join();
  },
  async pins() {
    vi.spyOn(rest, "pins").mockResolvedValue({ items: [...stored!] });
    await chat.pins.load(room.id);
    return () => render(PinsDialog, { props: { room, onclose: () => {} } }).body;
  },
  async search() {
    const hits = stored!.map(({ seq, at, from, body }): FoundMessage => ({
      room: room.id,
      seq,
      at,
      from,
      text: [{ text: String(body!["text"]) }],
      files: [],
    }));
    const { mark } = messages;
    return () =>
      presentHits(hits, mark)
        .map(({ from, text }) => chat.author(from) + text.map((part) => part.text).join(""))
        .join();
  },
  async later() {
    const show = () => [1, 2].map((seq) => render(Quoted, { props: { room: room.id, seq } }).body).join();
    show();
    await settle();
    expect(requests).toHaveBeenCalledOnce();
    requests.mockClear();
    return show;
  },
};

describe.each(Object.entries(VIEWS))("%s", (_, open) => {
  let show: () => string;
  /** What is shown when the requests have been answered. */
  const shown = () => (show(), settle().then(show));

  beforeEach(async () => {
    show = await open();
    expect(await shown()).toContain("sails at noon");
  });

  test("makes no request while no message changes", async () => {
    announce("reaction");
    rookery["emit"]("heads", [{ room: room.id, head, unread: 0 }]);
    await vi.advanceTimersByTimeAsync(600_000);
    await shown();
    expect(requests).not.toHaveBeenCalled();
  });

  test.each([
    ["is announced", () => announce("edit")],
    ["has only moved the head", () => rookery["emit"]("heads", [{ room: room.id, head: head + 1, unread: 0 }])],
    ["is in a gap before the announced entries", () => (head++, announce("reaction"))],
    ["a page of the preview has revealed", () => messages.reached(room.id, head + 1)],
    ["was made without a connection", () => messages.doubt()],
  ])("shows an edit that %s, with one request", async (_, change) => {
    editOnServer("sails at one");
    change();
    expect(await shown()).toContain("sails at one");
    expect(requests).toHaveBeenCalledOnce();
  });

  test.each([
    [
      "a deletion",
      () => {
        stored![0] = { seq: 1, at: 1, from: author.id, kind: "message", masked: "deleted" };
        announce("deletion");
      },
    ],
    ["an erasure", () => rookery.people.learn([{ ...author, display_name: "(erased)", disabled: true }])],
    ["a block of its author", () => rookery.people.blocked.set([author.id])],
    ["a removal from the room", () => ((stored = null), rookery["emit"]("rooms", []))],
  ])("has no text after %s", async (_, change) => {
    change();
    expect(await shown()).not.toContain("sails");
  });

  test.each(["Robert", "(erased)"])("shows the new name %s, and keeps the text", async (display_name) => {
    rookery.people.learn([{ ...author, display_name }]);
    expect(await shown()).toContain(display_name);
    expect(show()).toContain("sails at noon");
  });
});

test("the row of a thread says that the author of its first message is blocked", async () => {
  const show = await VIEWS["threads"]!();
  rookery.people.blocked.set([author.id]);
  expect(show()).toMatch(/class="target[^>]*>message from a blocked person</);
});

describe("a message", () => {
  const text = async () => (messages.get(room.id, 1), await settle(), messages.get(room.id, 1)?.body?.["text"]);

  test("follows an edit in an open room without a request, and the deletion of that edit with one", async () => {
    await text();
    messages.heard(room.id, [{ ...said(++head, "sails at one"), kind: "edit", target: 1 }]);
    expect([await text(), requests.mock.calls.length]).toEqual(["sails at one", 1]);
    announce("deletion", head);
    expect([await text(), requests.mock.calls.length]).toEqual(["sails at noon", 2]);
  });

  test("is not taken from a response that an edit has overtaken", async () => {
    const old = stored![0]!;
    await messages.loading(async (learn) => {
      editOnServer("sails at one");
      announce("edit");
      learn(room.id, [old]);
    });
    requests.mockImplementationOnce(async () => {
      const items = [stored![0]!];
      editOnServer("sails at two");
      announce("edit");
      return { items };
    });
    await text();
    expect(await text()).toBe("sails at two");
  });

  test("that has just arrived needs no request, unless it is cut or was edited in the same frame", () => {
    const news = [said(11, "edited"), { ...said(12, ""), kind: "edit", target: 11 }, said(13, "cut…"), said(14, "whole")];
    messages.heard(room.id, news, true);
    messages.learnNews(room.id, news);
    expect([11, 13, 14].filter((seq) => messages.known(room.id, seq))).toEqual([14]);
  });

  test("is requested four times while the server fails, and then with the next connection", async () => {
    requests.mockRejectedValue(new Refusal("unavailable", "", 503));
    await text();
    await vi.advanceTimersByTimeAsync(600_000);
    expect([await text(), requests.mock.calls.length]).toEqual([undefined, 4]);
    requests.mockResolvedValue({ items: stored! });
    rookery["emit"]("state", { state: "ready" });
    onTestFinished(() => rookery["emit"]("state", { state: "offline" }));
    expect(await text()).toBe("sails at noon");
  });
});

test("an edited hit has the same words marked", async () => {
  const hit: FoundMessage = {
    room: room.id,
    seq: 1,
    at: 1,
    from: author.id,
    text: [{ text: "sails", hit: true }, { text: " at noon" }],
    files: [],
  };
  const { mark } = messages;
  editOnServer("**New** Sails");
  announce("edit");
  presentHits([hit], mark);
  await settle();
  expect(presentHits([hit], mark)[0]!.text).toEqual([{ text: "New " }, { text: "Sails", hit: true }]);
});

test("times and days follow midnight and the device's time zone", async () => {
  language.locale = "en-GB";
  const evening = Date.UTC(2027, 0, 5, 23, 58);
  vi.setSystemTime(evening);
  await vi.advanceTimersByTimeAsync(60_000);
  expect([dayName(evening), clockTime(evening)]).toEqual(["Today", "23:58"]);
  await vi.advanceTimersByTimeAsync(60_000);
  expect(dayName(evening)).toBe("Yesterday");

  const options = { me: "ada", unread: null, direct: false, zone: "Europe/London" };
  const [lines, shown] = [new Lines(options), { ...NOTHING_SHOWN, entries: [{ ...said(1, "before"), at: evening }, said(2, "after")] }];
  const days = (zone: string) => (lines.update(shown, { ...options, zone }), lines.list.filter(({ type }) => type === "day").length);
  expect(days("Europe/London")).toBe(2);
  process.env["TZ"] = "America/New_York";
  await vi.advanceTimersByTimeAsync(30_000);
  expect([dayName(evening), clockTime(evening), days("America/New_York")]).toEqual(["Today", "18:58", 1]);
});

describe("no component has a source of its own", () => {
  const folder = new URL("../src/", import.meta.url);
  const filesWith = (pattern: RegExp): string[] =>
    readdirSync(folder, { recursive: true, encoding: "utf8" })
      .filter((name) => /\.(ts|svelte)$/.test(name) && pattern.test(readFileSync(new URL(name, folder), "utf8")))
      .sort();

  test("for messages: use `chat.messages`", () => {
    expect(filesWith(/\bapplyChange\(/)).toEqual(["lib/messages/present.svelte.ts"]);
    expect(filesWith(/\brest\s*\.messages\(/).filter((name) => name.endsWith(".svelte"))).toEqual([]);
  });

  test("for times: use `formatTime`", () => {
    const ownFormat =
      /toLocale(Date|Time)String\(|new Date\(.*\)\s*\.toLocaleString\(|Intl\.DateTimeFormat\((?!.*(timeZone|resolvedOptions))/;
    expect(filesWith(ownFormat)).toEqual(["lib/settings/language.svelte.ts"]);
  });
});
