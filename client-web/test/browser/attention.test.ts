/** What calls for somebody's attention: mentions, the numbers in the list of rooms, and notifications. */
import { inThread, withMentions, type Rookery } from "@rookery/sdk";
import { afterAll, beforeAll, expect, test } from "vitest";
import { Server, until } from "../server.js";
import { connectUser } from "../users.js";
import { Person } from "./person.js";

let server: Server;
let grace: Rookery;
let ada: Person;
let id: string;

beforeAll(async () => {
  server = await (await new Server().start()).serveDist();
  grace = await connectUser(server, "grace");
  await grace.rest.changeMe({ display_name: "Rear Admiral" });
  ada = await Person.arrive("ada", server.page, { fullBrowser: true });
  await ada.register();
  id = await ada.createRoom("Harbour");
  grace.learnRoom(await grace.rest.join(id));
  grace.open(id);
});
afterAll(async () => {
  const { complaints } = ada;
  await ada.shot("attention-last");
  await ada.leave();
  grace.close();
  await server.stop();
  expect(complaints).toEqual([]);
});

/** Checks the page in both colours. */
async function accessible(what: string): Promise<void> {
  for (const colorScheme of ["dark", "light"] as const) {
    await ada.colorScheme(colorScheme);
    await ada.isAccessible(`${what} (${colorScheme})`);
  }
}
const notifications = (): Promise<number> =>
  ada.inWorker(
    async () => (await (globalThis as unknown as { registration: ServiceWorkerRegistration }).registration.getNotifications()).length,
  );

const field = () => ada.page.getByRole("textbox", { name: /^Message to/ });
const received = (text: string) => until(() => grace.timeline(id).entries.find((entry) => entry.body?.["text"] === text), `"${text}"`);
/** The mentions in a stored message. */
async function highlighted(text: string): Promise<string[]> {
  const mentions = ada.stored(text).locator(".mention");
  await mentions.first().waitFor();
  return mentions.allTextContents();
}

test("people are mentioned by name, from the keyboard", async () => {
  await field().click();
  await ada.page.keyboard.type("Hello @adm");
  const option = ada.page.getByRole("option", { name: /Rear Admiral @grace/ });
  await option.waitFor();
  expect(await field().getAttribute("aria-activedescendant")).toBe(await option.getAttribute("id"));
  await ada.shot("mention-suggestions");
  await ada.page.keyboard.press("Tab");
  await ada.page.keyboard.type("and @ada, not @nobody");
  expect(await field().inputValue()).toBe("Hello @grace and @ada, not @nobody");
  await ada.page.keyboard.press("Enter");
  const entry = await received("Hello @grace and @ada, not @nobody");
  expect(entry.body).toEqual({ text: "Hello @grace and @ada, not @nobody", mentions: { users: [grace.me] } });
  expect(await highlighted("Hello")).toEqual(["@grace"]);
});

test("an edit keeps who was mentioned, and mentions nobody else", async () => {
  await ada.stored("Hello").hover();
  await ada.stored("Hello").getByRole("button", { name: "Edit" }).click();
  await field().fill("Dear @grace and @room");
  await field().press("Enter");
  await received("Dear @grace and @room");
  expect(await highlighted("Dear")).toEqual(["@grace"]);
});

test("one's own name and @room stand out", async () => {
  const [user] = (await grace.rest.findUsers("ada")).items;
  grace.send(id, withMentions("@ada, over here", { users: [user!.id] }));
  await ada.stored("over here").locator(".mention.me", { hasText: "@ada" }).waitFor();
  await field().click();
  await ada.page.keyboard.type("@roo");
  await ada.page.getByRole("option", { name: /Everybody in this room/ }).click();
  await ada.page.keyboard.type("all hands");
  await ada.page.keyboard.press("Enter");
  expect((await received("@room all hands")).body!["mentions"]).toEqual({ room: true });
  await ada.stored("all hands").locator(".mention.me", { hasText: "@room" }).waitFor();
});

test("a mention that nobody saw is counted apart from unread messages, and in the title", async () => {
  const [user] = (await grace.rest.findUsers("ada")).items;
  const link = ada.page.getByRole("navigation").getByRole("link", { name: /^Harbour/ });
  await ada.page.evaluate(() => dispatchEvent(new Event("blur")));
  grace.send(id, "nothing special");
  grace.send(id, withMentions("@ada, look", { users: [user!.id] }));
  await until(async () => /@1 mentions.*2 unread/.test((await link.textContent())!), "the numbers");
  expect(await ada.page.title()).toBe("(1) Harbour · Rookery");
  await ada.page.getByText("Get notified of mentions and direct messages?").waitFor();
  await ada.shot("attention-numbers");
  await accessible("the list of rooms with numbers");
  await ada.page.evaluate(() => dispatchEvent(new Event("focus")));
  await until(async () => (await ada.page.title()) === "Harbour · Rookery", "the title");
  expect(await link.textContent()).not.toMatch(/unread|mentions/);
});

test("a notification comes once, however many tabs are open, and a click leads to its message", async () => {
  const { context, page } = ada;
  await context.grantPermissions(["notifications"]);
  await ada.openSettings("Notifications");
  await page.getByLabel("Show notifications on this device").check();
  await page.getByLabel("Show the text of messages").check();
  await page.getByLabel("Quiet hours").check();
  await page.getByLabel("From").scrollIntoViewIfNeeded();
  await ada.shot("notification-preferences");
  await accessible("the choice of notifications");
  await page.getByLabel("Quiet hours").uncheck();
  await page.keyboard.press("Escape");
  // Every tab notes what it shows.
  await context.addInitScript(() => {
    if (!("ServiceWorkerRegistration" in globalThis)) return;
    const { showNotification } = ServiceWorkerRegistration.prototype;
    ServiceWorkerRegistration.prototype.showNotification = function (title, options) {
      localStorage.setItem("shown", `${localStorage.getItem("shown") ?? ""}${title}: ${options?.body}\n`);
      return showNotification.call(this, title, options);
    };
  });
  const shown = () => page.evaluate(() => localStorage.getItem("shown") ?? "");
  await page.goto(`${server.page}#/`);
  await page.reload();
  await ada.ready();
  const other = await context.newPage();
  await other.goto(`${server.page}#/`);
  await ada.ready(other);

  const [user] = (await grace.rest.findUsers("ada")).items;
  const direct = await grace.rest.direct(user!.id);
  // What the user sees in one tab, no other one shows.
  await other.goto(`${server.page}#/room/${id}`);
  await ada.hears("nothing special", other);
  grace.send(id, withMentions("@ada, in sight", { users: [user!.id] }));
  await ada.hears("in sight", other);
  await other.goto(`${server.page}#/`);
  await other.getByRole("heading", { name: "Choose a room" }).waitFor();
  grace.send(id, "to nobody");
  grace.send(direct.id, "are you **there**?");
  await until(shown, "the notification");
  grace.send(id, withMentions("@ada, your turn", { users: [user!.id] }));
  await until(async () => (await shown()).includes("your turn"), "the second one");
  expect(await shown()).toBe("Rear Admiral: are you there?\nRear Admiral in Harbour: @ada, your turn\n");

  await other.close();
  const open = (tag: string) =>
    ada.inWorker(async (tag) => {
      const scope = globalThis as unknown as {
        registration: ServiceWorkerRegistration;
        dispatchEvent(event: Event): void;
        NotificationEvent: new (type: string, init: object) => Event;
      };
      const [notification] = await scope.registration.getNotifications({ tag });
      scope.dispatchEvent(new scope.NotificationEvent("notificationclick", { notification }));
    }, tag);
  await open(id);
  await page.getByRole("heading", { name: "Harbour", level: 1 }).waitFor();
  await ada.stored("your turn").waitFor();
  expect(new URL(page.url()).hash).toMatch(new RegExp(`^#/room/${id}/\\d+$`));
  // What was read needs no notification any more.
  await page.getByRole("link", { name: /Rear Admiral/ }).click();
  await ada.hears("are you there?");
  await until(async () => (await notifications()) === 0, "the end of the notifications");
});

test("who follows a thread is notified of replies in it, until they are read", async () => {
  const { page } = ada;
  const root = grace.timeline(id).entries.find(({ kind, from }) => kind === "message" && from !== grace.me)!;
  await grace.rest.post(id, { kind: "reply", target: root.seq, body: inThread({ text: "in the thread" }) });
  await until(
    () => page.evaluate(() => localStorage.getItem("shown")!.includes("Rear Admiral in Harbour: in the thread")),
    "the notification",
  );
  await page.getByRole("button", { name: /^Threads.*1 unread/ }).click();
  await page
    .getByRole("region", { name: "Threads" })
    .getByRole("button", { name: /in the thread/ })
    .click();
  await page.getByRole("complementary", { name: "Thread" }).getByText("in the thread").waitFor();
  await until(async () => (await notifications()) === 0, "the end of the notification");
});

test("a muted room shows no notifications, and the list says so", async () => {
  const { page } = ada;
  await page.getByRole("link", { name: /^Harbour/ }).click();
  await page.getByRole("button", { name: "About this room" }).click();
  await page.getByLabel("Pause").selectOption("1 hour");
  await page.getByRole("option", { name: /^Until / }).waitFor({ state: "attached" });
  await accessible("the notifications of a room");
  await page.getByLabel("Pause").selectOption("No");
  await page.getByLabel("Notify me of").selectOption("Nothing");
  await ada.shot("notification-room");
  await page.keyboard.press("Escape");
  await page.getByRole("link", { name: /^Harbour.*No notifications/ }).waitFor();
  await accessible("the list with a muted room");
  await page.goto(`${server.page}#/`);
  await page.getByRole("heading", { name: "Choose a room" }).waitFor();
  const [user] = (await grace.rest.findUsers("ada")).items;
  grace.send(id, withMentions("@ada, unheard", { users: [user!.id] }));
  grace.send((await grace.rest.direct(user!.id)).id, "heard");
  await until(() => page.evaluate(() => localStorage.getItem("shown")!.includes("heard")), "the other notification");
  expect(await page.evaluate(() => localStorage.getItem("shown"))).not.toContain("unheard");
});

test("signing out closes the notifications", async () => {
  const { page } = ada;
  expect(await notifications()).toBe(1);
  await ada.openSettings();
  await page.getByRole("button", { name: "Sign out", exact: true }).click();
  await page.getByRole("heading", { name: "Welcome back" }).waitFor();
  expect(await notifications()).toBe(0);
});
