/** Ada works through her inbox and her threads beside the conversation, and Grace answers on a phone. */
import { inThread, Rookery, withMentions, type Id, type Seq } from "@rookery/sdk";
import type { Locator } from "playwright-core";
import { afterAll, beforeAll, expect, test } from "vitest";
import { Server, until, WITHOUT_LIMITS } from "../server.js";
import { PASSWORD } from "../users.js";
import { Person } from "./person.js";

let server: Server;
let ada: Person;
let grace: Person;
/** Their accounts, which write what the browsers need not. */
let asAda: Rookery;
let asGrace: Rookery;
let [yard, hall, direct]: [Id, Id, Id] = ["", "", ""];
let root: Seq;

const post = async ({ rest }: Rookery, room: Id, ...text: Parameters<typeof withMentions>): Promise<Seq> =>
  (await rest.post(room, { kind: "message", body: withMentions(...text) })).seq;
const view = ({ page }: Person): Locator => page.locator(".list-view");
const item = (person: Person, name: RegExp): Locator => view(person).getByRole("button", { name });
const thread = ({ page }: Person): Locator => page.getByRole("complementary", { name: "Thread" });
const hasFocus = (element: Locator): Promise<void> => element.and(ada.page.locator(":focus")).waitFor();

async function signIn(name: string): Promise<Rookery> {
  const account = new Rookery({ server: server.url, client: "sdk" });
  await account.signIn(name, PASSWORD);
  return account;
}

/** Types without choosing a field: the right one must have the focus. */
async function answer(field: string, text: string): Promise<void> {
  await hasFocus(ada.page.getByRole("textbox", { name: field }));
  await ada.page.keyboard.insertText(text);
  await ada.page.keyboard.press("Enter");
  await ada.hears(text);
}

beforeAll(async () => {
  server = await (await new Server(WITHOUT_LIMITS).start()).serveDist();
  [ada, grace] = [await Person.arrive("ada", server.page), await Person.arrive("grace", server.page, { phone: true, dark: true })];
  await Promise.all([ada.register(), grace.register()]);
  [asAda, asGrace] = [await signIn("ada"), await signIn("grace")];
  yard = (await asAda.rest.createRoom({ name: "Yard", visibility: "public" })).id;
  hall = (await asAda.rest.createRoom({ name: "Hall", visibility: "public" })).id;
  for (const room of [yard, hall]) await asGrace.rest.join(room);
  direct = (await asGrace.rest.direct(asAda.me)).id;
  root = await post(asAda, yard, "Who brings the sails?", {});
  await post(asGrace, direct, "Do you have a minute?", {});
  await asGrace.rest.post(yard, { kind: "reply", target: root, body: inThread({ text: "I can, if I get the van" }) });
  await post(asGrace, yard, "Nice weather today", {});
  await post(asGrace, hall, "@channel we are closed on Friday", { room: true });
  await post(asGrace, hall, "Enjoy the long weekend", {});
});
afterAll(async () => {
  const complaints = [...ada.complaints, ...grace.complaints];
  await Promise.all([ada.leave(), grace.leave()]);
  for (const account of [asAda, asGrace]) account.close();
  await server.stop();
  expect(complaints).toEqual([]);
});

test("Ada reads, answers and goes on by keyboard, and the list stays in its order", async () => {
  const { page } = ada;
  const lists = (...texts: RegExp[]) =>
    expect
      .poll(() => view(ada).locator(".item").allTextContents(), { timeout: 30_000 })
      .toEqual(texts.map((text) => expect.stringMatching(text)));
  await grace.page.getByRole("link", { name: /^Hall/ }).click();
  await page.getByRole("button", { name: /^Inbox.*3 unread/ }).waitFor();
  await page.keyboard.press("Control+j");
  await lists(/New:.*mentioned everybody.*closed on Friday/s, /New:.*get the van/s, /New:.*a minute/s);
  await hasFocus(item(ada, /closed on Friday/));
  await page.keyboard.press("Enter");
  await answer("Message to Hall", "Good to know");
  await grace.hears("Good to know");
  await ada.shot("view-inbox");
  await page.keyboard.press("Alt+ArrowDown");
  await answer("Reply in", "The van is yours");
  await ada.isAccessible("a thread beside the inbox");
  await page.keyboard.press("Alt+ArrowDown");
  await answer("Message to grace", "Yes, call me");
  await grace.page.getByRole("img", { name: "2 new for you" }).waitFor();
  await grace.shot("view-phone-room");

  await grace.page.getByRole("textbox").fill("@ada one more thing");
  await grace.page.getByRole("button", { name: "Send", exact: true }).click();
  await lists(/New:.*one more thing/s, /^(?!New).*closed on Friday/s, /^(?!New).*the sails/s, /^(?!New).*call me/s);
  await page.keyboard.press("Alt+Shift+ArrowDown");
  await hasFocus(page.getByRole("textbox", { name: "Message to Hall" }));
  await page.keyboard.press("Escape");
  await hasFocus(item(ada, /^grace mentioned you/));
  await page.keyboard.press("Escape");
  await view(ada).waitFor({ state: "detached" });

  await until(async () => (await asAda.rest.searchMessages("Friday")).items.length, "the index");
  await page.keyboard.press("Control+j");
  await item(ada, /^grace mentioned everybody.*closed on Friday/).waitFor();
});

test("Escape closes a thread, and its draft is marked", async () => {
  const { page } = ada;
  // Reading the thread has left its room unread.
  await page.getByRole("link", { name: /^Yard.*1 unread/ }).click();
  await view(ada).waitFor({ state: "detached" });
  await ada.stored("Nice weather").hover();
  await ada.stored("Nice weather").getByRole("button", { name: "Thread", exact: true }).click();
  await thread(ada).getByRole("textbox").fill("Not for long");
  await page.keyboard.press("Escape");
  await thread(ada).waitFor({ state: "detached" });
  await hasFocus(page.getByRole("textbox", { name: "Message to Yard" }));
  await ada.stored("Nice weather").getByRole("button", { name: "Draft" }).waitFor();
  await page.getByRole("link", { name: /^Yard.*Draft/ }).waitFor();
  await page.getByRole("button", { name: /^Threads.*Draft/ }).click();
  await item(ada, /Nice weather.*Draft/).click();
  expect(await thread(ada).getByRole("textbox").inputValue()).toBe("Not for long");
  await ada.colorScheme("dark");
  await ada.shot("view-threads");
  await hasFocus(thread(ada).getByRole("textbox"));
  await page.keyboard.press("Escape");
  await hasFocus(item(ada, /Nice weather/));
  await page.keyboard.press("Escape");
  await hasFocus(page.getByRole("textbox", { name: "Message to Yard" }));
});

test("the search announces its hits, and gives the focus back", async () => {
  const { page } = ada;
  await page.keyboard.press("Control+k");
  await page.keyboard.insertText("Search messages");
  await page
    .getByRole("option", { name: /^Search messages/ })
    .first()
    .click();
  await page.getByRole("searchbox", { name: "Search messages" }).fill("Friday");
  await page.locator("[aria-live]", { hasText: "1 message found." }).waitFor();
  await page.keyboard.press("Escape");
  await hasFocus(page.getByRole("textbox", { name: "Message to Yard" }));
});

test("a screen reader hears a repeated message, and a mention while a dialog is open", async () => {
  const { page } = ada;
  await page.getByRole("link", { name: /^Hall/ }).click();
  await answer("Message to Hall", "How is the build?");
  const spoken = page.locator("main [aria-live=polite] > :not([data-heard])", { hasText: "build failed" });
  for (let times = 0; times < 2; times++) {
    await post(asGrace, hall, "build failed", {});
    await spoken.evaluate((element) => element.setAttribute("data-heard", ""));
  }
  await page.keyboard.press("Control+/");
  await post(asGrace, hall, "@ada fixed", { users: [asAda.me] });
  await page.locator("dialog [aria-live=polite]", { hasText: "grace in Hall: @ada fixed" }).waitFor();
  await page.keyboard.press("Escape");
  await page.locator(":not(dialog) > [data-announcer]").waitFor({ state: "attached" });
});

test("on a phone, Back leads from the last room to the room list, and from an item to the inbox", async () => {
  const { page } = grace;
  await page.goto("about:blank");
  await page.goto(server.page);
  await grace.hears("Good to know");
  await grace.back();
  await page.getByRole("navigation", { name: "Rooms" }).waitFor();
  await grace.isAccessible("the room list of a phone");
  await page.getByRole("button", { name: /^Inbox/ }).click();
  await item(grace, /van is yours/).waitFor();
  await grace.isAccessible("the inbox of a phone");
  await grace.shot("view-phone");
  await item(grace, /van is yours/).click();
  await thread(grace).getByRole("img", { name: "1 new for you" }).waitFor();
  await grace.shot("view-phone-thread");
  await grace.back();
  await item(grace, /^ada replied in a thread/).waitFor();
});

test("after an offline start, a conversation that is not on the device does not pass for an empty one", async () => {
  const { page } = grace;
  await grace.hasCopied("Yes, call me");
  await page.evaluate(async () => void (await navigator.serviceWorker.ready));
  await grace.offline(true);
  await page.reload();
  await item(grace, /call me/).click();
  await page.getByText("Some messages are not loaded.").waitFor();
  await grace.hears("Yes, call me");
  expect(await page.getByText(/beginning of/).count()).toBe(0);
  await grace.offline(false);
  await grace.hears("Do you have a minute?");
});

test("the threads show an edit, a new name and a deletion from a room that is not open", async () => {
  const { page } = ada;
  const question = await post(asAda, hall, "Who locks up?", {});
  const { seq } = await asGrace.rest.post(hall, { kind: "reply", target: question, body: inThread({ text: "I do, at six" }) });
  await page.evaluate(() => (location.hash = "#/threads"));
  await item(ada, /at six/).waitFor();
  await asGrace.rest.post(hall, { kind: "edit", target: seq, body: { text: "I do, at seven" } });
  await item(ada, /at seven/).waitFor();
  await asGrace.rest.changeMe({ display_name: "Grace Hopper" });
  await item(ada, /Grace Hopper.*at seven/).waitFor();
  await asAda.rest.post(hall, { kind: "deletion", target: question, body: {} });
  await view(ada).getByText("Who locks up?").waitFor({ state: "detached" });
});

test("after an offline start, the inbox, Later and the threads are there, and the next user has none of them", async () => {
  const { page } = grace;
  const go = (hash: string) => page.evaluate((hash) => (location.hash = hash), hash);
  const [saved, reminded] = [await post(asAda, hall, "The gate's code is 4711", {}), await post(asAda, hall, "Order new ropes", {})];
  await post(asAda, hall, "@grace please sign the log", { users: [asGrace.me] });
  await asGrace.rest.scheduled.create("a1".repeat(16), { type: "reminder", room: hall, target: reminded, at: Date.now() + 3_600_000 });
  await asGrace.rest.changePreferences({ [`saved.${hall}.${saved}`]: 1 });
  await go(`#/room/${yard}`);
  await grace.hears("Who brings the sails?");
  await go("#/inbox");
  await item(grace, /sign the log/).waitFor();
  for (const text of ["4711", "new ropes"]) await grace.hasCopied(text);

  await grace.offline(true);
  await page.reload();
  await item(grace, /mentioned you.*sign the log/).waitFor();
  await grace.shot("offline-inbox");
  await go("#/later");
  for (const text of [/4711/, /new ropes/]) await item(grace, text).waitFor();
  await grace.shot("offline-later");
  await go("#/threads");
  await item(grace, /Who brings the sails/).waitFor();
  await go(`#/room/${yard}`);
  await page.getByRole("button", { name: /^\d+ replies/ }).click();
  await thread(grace).getByText("I can, if I get the van").waitFor();

  await asAda.rest.post(hall, { kind: "edit", target: saved, body: { text: "The gate's code is 1234" } });
  await go("#/later");
  await grace.offline(false);
  await item(grace, /1234/).waitFor();
  await grace.hasCopied("1234");

  await go("#/");
  await page.getByRole("button", { name: /profile and settings/ }).click();
  await page.getByRole("menuitem", { name: "Sign out" }).click();
  await page.getByRole("button", { name: "Create account" }).first().click();
  await page.getByLabel("User name", { exact: true }).fill("edith");
  await grace.createAccount("edith");
  await grace.hasCopied("edith");
  await grace.offline(true);
  await page.reload();
  for (const hash of ["#/inbox", "#/later"]) {
    await go(hash);
    await view(grace)
      .getByText(/can't be reached|connection/)
      .waitFor();
    expect(await view(grace).getByRole("listitem").count()).toBe(0);
  }
});
