/** What is new for a user stays right without a connection, when they close a conversation, and when they block another user. */
import { inThread, Rookery, textOf, withMentions, type Body, type Id } from "@rookery/sdk";
import { afterAll, beforeAll, expect, test } from "vitest";
import { Server, until, WITHOUT_LIMITS } from "../server.js";
import { connectUser, PASSWORD } from "../users.js";
import { Person } from "./person.js";

let server: Server;
let ada: Person;
let otherDevice: Rookery;
let cyd: Rookery;
let yard: Id;
let direct: Id;

beforeAll(async () => {
  server = await (await new Server(WITHOUT_LIMITS).start()).serveDist();
  cyd = await connectUser(server, "cyd");
  ada = await (await Person.arrive("ada", server.page)).register();
  otherDevice = new Rookery({ server: server.url, client: "sdk" });
  await otherDevice.signIn("ada", PASSWORD);
  yard = await ada.createRoom("Yard");
  await cyd.rest.join(yard);
  direct = (await cyd.rest.direct(otherDevice.me)).id;
  await otherDevice.rest.post(direct, { kind: "message", body: { text: "Hello" } });
  for (const { rest } of [cyd, otherDevice]) await rest.changePreferences({ "read-receipts": true });
  await ada.page.evaluate(async () => void (await navigator.serviceWorker.ready));
});
afterAll(async () => {
  const { complaints } = ada;
  await ada.leave();
  for (const client of [cyd, otherDevice]) client.close();
  await server.stop();
  expect(complaints).toEqual([]);
});

const counts = (count: number) =>
  until(async () => Number(/^\((\d+)\)/.exec(await ada.page.title())?.[1] ?? 0) === count, `${count} in the title`);
const go = (hash: string) => ada.page.evaluate((to) => (location.hash = to), hash);
const row = (text: string) => ada.page.getByRole("region", { name: "Inbox" }).getByRole("listitem").filter({ hasText: text });
const open = (text: string) => row(text).locator(".item").click();
const mention = (text: string): Body => withMentions(text, { users: [otherDevice.me] });
const post = async (from: Rookery, room: Id, body: Body, target?: number) =>
  (await from.rest.post(room, target ? { kind: "reply", target, body: inThread(body) } : { kind: "message", body })).seq;
const unreadThreads = async () => (await otherDevice.rest.findFollowedThreads({ unread: true })).items.length;

async function remind(id: string, note: string): Promise<void> {
  const { scheduled, direct } = otherDevice.rest;
  await scheduled.create(id.repeat(32), { type: "reminder", room: (await direct(otherDevice.me)).id, note, at: Date.now() + 3_600_000 });
  await scheduled.change(id.repeat(32), { at: 0 });
  await row(note).waitFor();
}

test("opening one of two reminders leaves the other one new", async () => {
  await go("#/inbox");
  await remind("a", "Water the plants");
  await remind("b", "Feed the cat");
  await counts(2);
  await open("Water the plants");
  await ada.hears("Feed the cat");
  const notices = (await otherDevice.rest.scheduled.list()).items[0]!.notice!.room;
  await until(async () => !(await otherDevice.rest.room(notices)).unread, "the read mark");
  await row("Feed the cat").getByRole("button", { name: /^New:/ }).waitFor();
  await counts(1);
});

test("the inbox's rows can be opened and ticked off without a connection, and all devices agree afterwards", async () => {
  await go("#/inbox");
  const root = await post(otherDevice, yard, { text: "Who has the key?" });
  await post(cyd, yard, { text: "It is under the mat" }, root);
  await post(cyd, yard, { text: "Small talk" });
  await post(cyd, yard, mention("Please lock up"));
  await post(cyd, direct, { text: "Do you have a minute?" });
  await counts(4);
  for (const text of ["under the mat", "Please lock up", "Do you have a minute?"]) await ada.hasCopied(text);

  await ada.offline(true);
  await ada.page.reload();
  await counts(4);
  await open("Do you have a minute?");
  await ada.hears("Do you have a minute?");
  await counts(3);
  await open("Please lock up");
  await ada.hears("Please lock up");
  await counts(2);
  await ada.shot("offline-mention");
  await row("under the mat").getByRole("button", { name: "Mark as read" }).click();
  await row("Feed the cat").getByRole("button", { name: "Mark as done" }).click();
  await counts(0);
  await open("under the mat");
  await ada.page.getByRole("complementary", { name: "Thread" }).getByText("It is under the mat").waitFor();

  await go("#/inbox");
  await ada.page.reload();
  await row("Please lock up").waitFor();
  await counts(0);
  await ada.offline(false);
  await ada.ready();
  const onServer = async () => [
    (await otherDevice.rest.room(direct)).unread,
    (await otherDevice.rest.room(yard)).mentions ?? 0,
    await unreadThreads(),
    (await otherDevice.rest.scheduled.list()).items.map(({ note }) => note),
  ];
  await expect.poll(onServer, { timeout: 20_000 }).toEqual([0, 0, 0, ["Water the plants"]]);
  await counts(0);
});

test("closing an unread conversation sends no receipt", async () => {
  const { read_seq } = await otherDevice.rest.room(direct);
  for (const text of ["Are you there?", "Hello again"]) await post(cyd, direct, { text });
  const link = ada.page.getByRole("link", { name: /cyd/ }).and(ada.page.locator("a.room"));
  await link.getByText("Hello again").waitFor({ state: "attached" });
  await counts(2);
  await link.click({ button: "right" });
  await ada.page.getByRole("menuitem", { name: /^Close/ }).click();
  await link.waitFor({ state: "detached" });
  await expect.poll(() => otherDevice.rest.room(direct), { timeout: 20_000 }).toMatchObject({ unread: 0, read_seq });
  await ada.page.reload();
  await ada.ready();
  await counts(0);
  await post(cyd, direct, { text: "One more" });
  await counts(1);
  await link.click();
  await counts(0);
});

test("a page that has not opened the inbox counts kept mentions and those in threads, and has the earlier inbox offline", async () => {
  const { page } = ada;
  const { id: shed } = await cyd.rest.createRoom({ name: "Shed", visibility: "public" });
  await otherDevice.rest.join(shed);
  await go("#/inbox");
  const kept = await post(cyd, shed, mention("Where is the saw?"));
  await row("Where is the saw?").waitFor();
  await go(`#/room/${direct}`);
  await page.getByRole("region", { name: "Inbox" }).getByRole("button", { name: "Close" }).click();
  // A copy with this later message has the inbox's row, too.
  await post(cyd, shed, { text: "Never mind" });
  await ada.hasCopied("Never mind");
  await page.goto("about:blank");

  await otherDevice.rest.changeInbox(shed, { unread: [kept] });
  const root = await post(otherDevice, shed, { text: "On the shelf" });
  const replies = [await post(cyd, shed, mention("Which one?"), root), await post(cyd, shed, mention("Found it"), root)];
  await page.goto(server.page);
  await ada.ready();
  await counts(3);
  replies.push(await post(cyd, shed, mention("It is blunt"), root));
  await counts(4);
  await otherDevice.rest.changeInbox(shed, { done: [replies[0]!] });
  await counts(3);
  await ada.hasCopied("It is blunt");

  await ada.offline(true);
  await page.reload();
  await go("#/inbox");
  await open("Where is the saw?");
  await ada.hears("Where is the saw?");
  await counts(2);
  await ada.offline(false);
  await row("Found it").waitFor();
  await otherDevice.rest.changeInbox(shed, { done: replies });
  await counts(0);
});

test("a thread that was made new again stops counting when its reply is deleted, also while the view lacks the thread", async () => {
  const { page } = ada;
  const { id: loft } = await cyd.rest.createRoom({ name: "Loft", visibility: "public" });
  await otherDevice.rest.join(loft);
  const root = await post(otherDevice, loft, { text: "Who has the ladder?" });
  await otherDevice.rest.changeThread(loft, root, { read: await post(cyd, loft, { text: "Not me" }, root) });
  const target = await post(cyd, loft, { text: "Ask next door" }, root);
  await go("#/inbox");
  await row("Ask next door").getByRole("button", { name: "Mark as read" }).click();
  await until(async () => !(await otherDevice.rest.findFollowedThreads({ room: loft, root })).items[0]!.unread, "the read mark");
  await row("Ask next door").getByRole("button", { name: "Make new again" }).click();
  await go(`#/room/${direct}`);
  await page.getByRole("region", { name: "Inbox" }).getByRole("button", { name: "Close" }).click();
  await page.reload();
  await ada.ready();
  await counts(1);
  await cyd.rest.post(loft, { kind: "deletion", target, body: {} });
  await counts(0);
});

test("a user who is blocked on their card is hidden everywhere, and is not told", async () => {
  const { page } = ada;
  const eve = await connectUser(server, "eve");
  await eve.rest.join(yard);
  const withEve = (await eve.rest.direct(otherDevice.me)).id;
  const root = await post(otherDevice, yard, { text: "Any questions?" });
  await post(eve, yard, { text: "First insult" });
  await go(`#/room/${yard}`);
  await ada.stored("First insult").getByRole("button", { name: "eve" }).first().click();
  await page.getByRole("dialog", { name: "Profile" }).getByRole("button", { name: "Block" }).click();
  await page
    .getByRole("dialog", { name: /^Block/ })
    .getByRole("button", { name: "Block", exact: true })
    .click();
  await ada.stored("First insult").waitFor({ state: "detached" });

  await post(eve, yard, { text: "Live insult" });
  await post(cyd, yard, { text: "Be polite" });
  await ada.hears("Be polite");
  await go("#/inbox");
  await post(eve, yard, mention("Mentioning insult"));
  await post(eve, yard, { text: "Threaded insult" }, root);
  await post(cyd, yard, mention("The end"));
  await row("The end").waitFor();
  await counts(1);
  expect(await page.getByText(/insult/).count()).toBe(0);
  await page.reload();
  await open("The end");
  await ada.hears("The end");
  await counts(0);
  expect(await page.getByText(/insult/).count()).toBe(0);

  await go(`#/room/${withEve}`);
  await page.getByText(/You have blocked .?eve/).waitFor();
  expect(await page.getByRole("textbox", { name: /^Message to/ }).count()).toBe(0);
  await ada.isAccessible("a conversation with a blocked user");
  await ada.shot("blocked-conversation");
  await page.getByRole("button", { name: /^About/ }).click();
  await page.getByRole("dialog").getByRole("button", { name: "Unblock" }).click();
  await ada.say("Peace?");
  await ada.hears("Peace?");
  expect(
    await page
      .getByRole("log")
      .getByText(/blocked/)
      .count(),
  ).toBe(0);
  await page.getByRole("link", { name: /^Yard/ }).click();
  await ada.hears("Mentioning insult");
  expect(textOf((await eve.rest.room(withEve)).last!)).toBe("Peace?");
  eve.close();
});
