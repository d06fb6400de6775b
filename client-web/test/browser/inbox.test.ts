/** What concerns a user reaches them: the title, the icon, screen readers, the inbox, and mentions by reply, alias and edit. */
import { inThread, Rookery, withMentions, type Id } from "@rookery/sdk";
import { afterAll, beforeAll, expect, test } from "vitest";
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

const counts = (count: number) => until(async () => Number(/^\((\d+)\)/.exec(await ada.page.title())?.[1] ?? 0) === count, `${count} in the title`);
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
});

test("the inbox is worked through by keyboard, and all devices agree on what is done", async () => {
  const { page } = ada;
  await page.keyboard.press("Control+j");
  const items = inbox().locator(".item");
  const order = [/invites you.*Cellar/s, /reacted with 👍/, /Do you have a minute/, /mentioned you.*are you in/s, /replied to you.*Who has the key.*under the mat/s];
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
  await inbox().getByRole("button", { name: /reacted with/ }).waitFor();
  expect(await inbox().getByRole("button", { name: /^New:/ }).count()).toBe(0);
  await inbox().getByRole("button", { name: /are you in/ }).click();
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
  await expect.poll(async () => {
    await grace.say("Listen");
    return page.locator("body[data-sounded]").count();
  }, { interval: 1_000, timeout: 20_000 }).toBe(1);
});
