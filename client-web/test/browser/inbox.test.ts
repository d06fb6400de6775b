/** What concerns a user reaches them: the title, the icon, screen readers, the inbox, and mentions by reply, alias and edit. */
import { inThread, Rookery, textOf, withMentions, type Id } from "@rookery/sdk";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { Server, until, WITHOUT_LIMITS } from "../server.js";
import { connectUser, PASSWORD } from "../users.js";
import { isFirefox, Person } from "./person.js";

let server: Server;
let linus: Rookery;
let ada: Person;
let grace: Person;
let yard: Id;
let adaId: Id;

beforeAll(async () => {
  server = await (await new Server(WITHOUT_LIMITS).start()).serveDist();
  linus = await connectUser(server, "linus");
  [ada, grace] = [await Person.arrive("ada", server.page, { fullBrowser: true }), await Person.arrive("grace", server.page)];
  await Promise.all([ada.register(), grace.register()]);
  yard = await ada.createRoom("Yard");
  await grace.joinRoom("Yard");
  await linus.rest.join(yard);
  adaId = (await linus.rest.findUsers("ada")).items[0]!.id;
  await ada.say("Who has the key?");
  await grace.hears("Who has the key?");
  await ada.createRoom("Elsewhere");
});
afterAll(async () => {
  const complaints = [...ada.complaints, ...grace.complaints];
  await Promise.all([ada.leave(), grace.leave()]);
  linus.close();
  await server.stop();
  expect(complaints).toEqual([]);
});

const counts = (count: number) =>
  until(async () => Number(/^\((\d+)\)/.exec(await ada.page.title())?.[1] ?? 0) === count, `${count} in the title`);
const announces = (text: string) => ada.page.locator("[data-announcer]", { hasText: text }).waitFor({ state: "attached" });
const hasDot = async () => (await ada.page.locator('link[rel="icon"]').getAttribute("href"))!.startsWith("data:image/png");
const inbox = () => ada.page.getByRole("region", { name: "Inbox" });

test("a reply, a mention in a thread, an invitation and a direct message all count, and are announced", async () => {
  const { seq } = (await linus.rest.room(yard)).last!;
  await grace.stored("Who has the key?").hover();
  await grace.stored("Who has the key?").getByRole("button", { name: "Reply", exact: true }).click();
  await grace.say("It is under the mat");
  await announces("grace in Yard: It is under the mat");
  await counts(1);
  await until(hasDot, "the dot on the icon");

  const root = await linus.rest.post(yard, { kind: "message", body: { text: "Plans for Friday" } });
  await linus.rest.post(yard, { kind: "reply", target: root.seq, body: inThread(withMentions("@ada, are you in?", { users: [adaId] })) });
  await announces("are you in?");
  await counts(2);
  await ada.page.getByRole("link", { name: /^Yard.*Unread replies in a thread/ }).waitFor();
  await linus.rest.invite((await linus.rest.createRoom({ name: "Cellar", visibility: "private" })).id, adaId);
  await announces("Invitation to Cellar");
  await counts(3);
  await linus.rest.post((await linus.rest.direct(adaId)).id, { kind: "message", body: { text: "Do you have a minute?" } });
  await announces("linus: Do you have a minute?");
  await counts(4);
  await linus.rest.post(yard, { kind: "reaction", target: seq, body: { emoji: "👍" } });
  // Nothing outside the inbox shows a reaction, but the page has it when it has the next message.
  await linus.rest.post(yard, { kind: "message", body: { text: "Found it" } });
  await ada.page.getByRole("link", { name: /^Yard/ }).getByText("Found it").waitFor({ state: "attached" });
});

test("the inbox is worked through by keyboard, and all devices agree on what is done", async () => {
  const { page } = ada;
  await page.keyboard.press("Control+j");
  const items = inbox().locator(".item");
  const order = [
    /invites you.*Cellar/s,
    /reacted with 👍/,
    /Do you have a minute/,
    /mentioned you.*are you in/s,
    /replied to you.*Who has the key.*under the mat/s,
  ];
  await items.nth(order.length - 1).waitFor();
  expect(await items.allTextContents()).toEqual(order.map((text) => expect.stringMatching(text)));
  await ada.isAccessible("the inbox");
  await ada.shot("inbox");
  for (const key of ["ArrowDown", "e", "e", "e"]) await page.keyboard.press(key);
  await counts(2);
  await page.keyboard.press("Enter");
  await ada.hears("under the mat");
  await counts(1);
  await page.getByRole("link", { name: /^Cellar/ }).click({ button: "right" });
  await page.getByRole("menuitem", { name: "Join" }).click();
  await page.getByRole("heading", { name: "Cellar", level: 1 }).waitFor();
  await counts(0);
  await until(async () => !(await hasDot()), "the plain icon");

  const otherDevice = new Rookery({ server: server.url, client: "sdk" });
  await otherDevice.signIn("ada", PASSWORD);
  await until(async () => !(await otherDevice.rest.room(yard)).unread, "the read mark");
  otherDevice.close();
  await page.reload();
  await ada.ready();
  await inbox()
    .getByRole("button", { name: /reacted with/ })
    .waitFor();
  expect(await inbox().getByRole("button", { name: /^New:/ }).count()).toBe(0);
  await inbox()
    .getByRole("button", { name: /are you in/ })
    .click();
  await page.getByRole("complementary", { name: "Thread" }).getByText("are you in?").waitFor();
  await page.getByRole("link", { name: /^Elsewhere/ }).click();
  await page.getByRole("heading", { name: "Elsewhere", level: 1 }).waitFor();
});

test("@here mentions everybody, and the editor can notify a name that an edit has added", async () => {
  const field = grace.page.getByRole("textbox", { name: /^Message to/ });
  await field.fill("@her");
  await grace.page.getByRole("option", { name: /Everybody in this room.*@here/ }).waitFor();
  await grace.say("@here lunch is ready");
  await counts(1);
  await grace.say("Please lock up");
  await grace.hears("Please lock up");
  await field.press("ArrowUp");
  await grace.page.getByText("Editing your message").waitFor();
  await grace.say("Please lock up, @ada!");
  await grace.page.getByText("An edit notifies nobody: @ada won't hear of it.").waitFor();
  await grace.page.getByRole("button", { name: "Notify with a reply" }).click();
  await counts(2);
});

test("a thread in a direct room counts also under a message of its sender", async () => {
  await grace.writeTo("ada");
  await grace.say("About Friday");
  await counts(3);
  await grace.stored("About Friday").hover();
  await grace.stored("About Friday").getByRole("button", { name: "Thread", exact: true }).click();
  const field = grace.page.getByRole("complementary", { name: "Thread" }).getByRole("textbox");
  await field.fill("It is at noon");
  await field.press("Enter");
  await counts(4);
});

describe("an item has a state of its own", () => {
  let shed: Id;
  let otherDevice: Rookery;
  const changes: string[] = [];
  const post = async (text: string, users: Id[] = []) =>
    (await linus.rest.post(shed, { kind: "message", body: withMentions(text, { users }) })).seq;
  const chatter = () => Promise.all(Array.from({ length: 40 }, (_, at) => post(`Small talk ${at}`)));
  const row = (text: string) => inbox().getByRole("listitem").filter({ hasText: text });
  const isNew = (text: string) => row(text).getByRole("button", { name: /^New:/ }).waitFor();
  const stored = (...states: [string, boolean][]) =>
    expect
      .poll(
        async () => {
          const { items } = await otherDevice.rest.inboxStates();
          return items
            .filter(({ room }) => room === shed)
            .map(({ entry, unread }) => [textOf(entry), unread])
            .sort();
        },
        { timeout: 20_000 },
      )
      .toEqual(states);
  const isRead = () => until(async () => !(await otherDevice.rest.room(shed)).unread, "the read mark");

  beforeAll(async () => {
    otherDevice = new Rookery({ server: server.url, client: "sdk" });
    await otherDevice.signIn("ada", PASSWORD);
    shed = (await linus.rest.createRoom({ name: "Shed", visibility: "public" })).id;
    await otherDevice.rest.join(shed);
    await ada.page.keyboard.press("Shift+Escape");
    await counts(0);
    ada.page.on(
      "request",
      (request) => void (request.method() === "PATCH" && request.url().endsWith("/inbox") && changes.push(request.postData()!)),
    );
  });
  afterAll(() => otherDevice.close());

  test("ticking one off and answering another leave the rest new, on all devices", async () => {
    await post("order paper", [adaId]);
    await chatter();
    const sign = await post("sign today", [adaId]);
    await chatter();
    await post("thanks for the cake", [adaId]);
    await counts(3);
    await ada.page.keyboard.press("Control+j");
    await row("the cake").getByRole("button", { name: "Mark as read" }).click();
    await counts(2);
    await stored(["thanks for the cake", false]);
    expect(await otherDevice.rest.room(shed), "no read mark has moved").toMatchObject({ unread: 82, mentions: 2 });
    await row("the cake").getByRole("button", { name: "Make new again" }).click();
    await counts(3);

    await row("order paper").getByRole("button", { name: /^New:/ }).click();
    await counts(2);
    await ada.say("Yes, two boxes");
    await isRead();
    // The answer has shown the end of the room.
    await stored(["sign today", true]);
    await counts(1);
    await isNew("sign today");

    await otherDevice.rest.changeInbox(shed, { done: [sign] });
    await counts(0);
    await otherDevice.rest.changeInbox(shed, { unread: [sign] });
    await ada.page.getByRole("link", { name: /^Shed.*1 mention/ }).waitFor();
    await row("sign today").getByRole("button", { name: /^New:/ }).click();
    await stored();
    await counts(0);
  });

  test("ordinary chatting changes no state, and a mention that is marked as unread stays new on the screen", async () => {
    await ada.say("Signed");
    await ada.hears("Signed");
    changes.length = 0;
    await post("one more form", [adaId]);
    await ada.hears("one more form");
    await isRead();
    await ada.say("Which one?");
    await post("The blue one");
    await ada.hears("The blue one");
    await isRead();
    expect(changes).toEqual([]);

    await ada.stored("one more form").hover();
    await ada.stored("one more form").getByRole("button", { name: "More" }).click();
    await ada.page.getByRole("menuitem", { name: "Mark unread from here" }).click();
    await post("No hurry");
    await ada.hears("No hurry");
    await isRead();
    await stored(["one more form", true]);
    await counts(1);
    await ada.page.keyboard.press("Shift+Escape");
    await stored();
    await counts(0);
  });

  test("a message that was written offline reads nothing that has arrived meanwhile", async () => {
    await ada.offline(true);
    await ada.page.getByRole("textbox", { name: /^Message to/ }).fill("From the tunnel");
    await ada.page.keyboard.press("Enter");
    const roof = await post("the roof leaks", [adaId]);
    await chatter();
    await ada.page.getByRole("link", { name: /^Elsewhere/ }).click();
    await ada.offline(false);
    await until(async () => textOf((await otherDevice.rest.room(shed)).last!) === "From the tunnel", "the message");
    expect(await otherDevice.rest.room(shed)).toMatchObject({ unread: 41, mentions: 1, read_seq: roof - 1 });
    await ada.page.getByRole("link", { name: /^Shed.*1 mention/ }).waitFor();
    await counts(1);

    // The next tests need an item that is kept.
    const { head } = await otherDevice.rest.room(shed);
    await otherDevice.rest.changeInbox(shed, { keep: { after: roof - 1, upto: head! } });
    await otherDevice.rest.markRead(shed, head!);
    await stored(["the roof leaks", true]);
    await counts(1);
  });

  test("marking everything as read can be undone", async () => {
    const gutter = await post("the gutter, too", [adaId]);
    // A count can arrive a moment before its message, which would then stay unread.
    await ada.page.getByRole("link", { name: /^Shed/ }).getByText("the gutter, too").waitFor({ state: "attached" });
    await counts(2);
    await ada.page.keyboard.press("Shift+Escape");
    await counts(0);
    await ada.page.getByRole("button", { name: "Undo" }).click();
    await stored(["the gutter, too", true], ["the roof leaks", true]);
    await counts(2);
    await otherDevice.rest.changeInbox(shed, { done: [gutter] });
    await counts(1);
  });

  test("a reaction is new until it is ticked off, on all devices and after a reload", async () => {
    const { seq: target } = await otherDevice.rest.post(yard, { kind: "message", body: { text: "The fence is painted" } });
    const { seq } = await linus.rest.post(yard, { kind: "reaction", target, body: { emoji: "🎉" } });
    const isUnread = async () =>
      (await otherDevice.rest.inbox()).items.find(({ room, entry }) => room === yard && entry.seq === seq)?.unread;
    await ada.page.evaluate(() => (location.hash = "#/inbox"));
    await row("🎉").getByRole("button", { name: "Mark as read" }).click();
    await until(async () => (await isUnread()) === false, "the tick");
    await row("🎉").getByRole("button", { name: "Make new again" }).click();
    await until(isUnread, "the undo");
    await ada.page.reload();
    await isNew("🎉");
    await otherDevice.rest.changeInbox(yard, { done: [seq] });
    await row("🎉").getByRole("button", { name: "Make new again" }).waitFor();
    await inbox().getByRole("button", { name: "Close" }).click();
  });

  test("a due reminder is one item, which shows its message", async () => {
    const { scheduled } = otherDevice.rest;
    const id = "a1".repeat(16);
    await scheduled.create(id, {
      type: "reminder",
      room: shed,
      target: await post("Who books the train?"),
      note: "Ask Grace",
      at: Date.now() + 3_600_000,
    });
    await scheduled.change(id, { at: 0 });
    await counts(2);
    await ada.page.keyboard.press("Control+j");
    await row("Ask Grace").getByText("Who books the train?").waitFor();
    expect(await inbox().getByRole("button", { name: /^New:/ }).count()).toBe(2);
    await ada.shot("inbox-reminder");
    await row("Ask Grace").getByRole("button", { name: "Mark as done" }).click();
    await counts(1);
    await until(async () => !(await scheduled.list()).items.length, "the end of the reminder");
  });

  test("opening a later mention of a thread leaves the earlier one new", async () => {
    const target = await post("Plans for the move");
    const reply = (text: string, users: Id[] = []) =>
      linus.rest.post(shed, { kind: "reply", target, body: inThread(withMentions(text, { users })) });
    await reply("rent a van", [adaId]);
    await Promise.all(Array.from({ length: 40 }, (_, at) => reply(`Box ${at}`)));
    await reply("bring gloves", [adaId]);
    await counts(3);
    const later = row("bring gloves").getByRole("button", { name: /^New:.*mentioned you/ });
    await later.waitFor();
    // The page of replies arrives before the room is open, which must not lead to the first unread reply.
    const openRoom = await ada.page.evaluateHandle(() => {
      const [{ send }, held] = [WebSocket.prototype, [] as (() => void)[]];
      WebSocket.prototype.send = function (data) {
        held.push(() => send.call(this, data));
      };
      return () => {
        WebSocket.prototype.send = send;
        for (const release of held) release();
      };
    });
    await later.click();
    await ada.page.getByRole("complementary", { name: "Thread" }).getByText("bring gloves").waitFor();
    await openRoom.evaluate((release) => release());
    await stored(["rent a van", true], ["the roof leaks", true]);
    await until(async () => !(await otherDevice.rest.findFollowedThreads({ unread: true })).items.length, "the thread's read mark");
    await isNew("rent a van");
    await counts(2);
    await row("rent a van").getByRole("button", { name: "Mark as read" }).click();
    await counts(1);
    await ada.page.getByRole("link", { name: /^Elsewhere/ }).click();
  });
});

// Playwright sets permissions only in Chromium.
test.skipIf(isFirefox)("the test button says what blocks notifications, and a message sounds", async () => {
  const { page, context } = ada;
  await ada.openSettings("Notifications");
  await page.getByLabel("Play a sound").check();
  await context.grantPermissions([]);
  await page.getByRole("button", { name: "Test notifications" }).click();
  await page.getByText("The browser blocks notifications of this page.").waitFor();
  await context.grantPermissions(["notifications"]);
  await page.getByRole("button", { name: "Test notifications" }).click();
  await page.getByText("The browser has accepted the notification.").waitFor();
  await page.getByText("Notifications are switched off on this device").waitFor();
  await page.evaluate(() => {
    const { start } = OscillatorNode.prototype;
    OscillatorNode.prototype.start = function (when) {
      document.body.dataset["sounded"] = "";
      start.call(this, when);
    };
  });
  // Messages stay silent for two seconds after a sound, which the previous test may have caused.
  await expect
    .poll(
      async () => {
        await grace.say("Listen");
        return page.locator("body[data-sounded]").count();
      },
      { interval: 1_000, timeout: 20_000 },
    )
    .toBe(1);
});
