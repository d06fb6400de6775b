/** What belongs to a person stays with that person: on all their devices, without a connection, and away from the next user of a browser. */
import { Rookery } from "@rookery/sdk";
import type { Page } from "playwright-core";
import { afterAll, afterEach, beforeAll, expect, test } from "vitest";
import { Server, until, WITHOUT_LIMITS } from "../server.js";
import { connectUser, PASSWORD } from "../users.js";
import { Person } from "./person.js";

let server: Server;
let people: Person[] = [];

beforeAll(async () => void (server = await (await new Server(WITHOUT_LIMITS).start()).serveDist()));
afterAll(async () => server.stop());
afterEach(async ({ task }) => {
  const leaving = people;
  people = [];
  if (task.result?.state === "fail") for (const [at, person] of leaving.entries()) await person.shot(`failed-${person.name}-${at}`);
  for (const person of leaving) await person.leave();
  // Browsers report the requests that are refused after a session has ended.
  expect(leaving.flatMap(({ complaints }) => complaints).filter((one) => !one.includes("status of 401"))).toEqual([]);
});

async function device(name: string, options: Parameters<typeof Person.arrive>[2] = {}): Promise<Person> {
  const person = await Person.arrive(name, server.page, options);
  people.push(person);
  return person;
}

async function signIn(person: Person, name = person.name): Promise<Person> {
  const { page } = person;
  if (!page.url().startsWith(server.page)) await page.goto(server.page);
  await page.getByRole("group").getByRole("button", { name: "Sign in" }).click();
  await page.getByLabel("User name", { exact: true }).fill(name);
  await page.getByLabel("Password", { exact: true }).fill(PASSWORD);
  await page.locator("form").getByRole("button", { name: "Sign in" }).click();
  await person.ready();
  return person;
}

const field = (page: Page) => page.getByRole("textbox", { name: /^Message to/ });
const listed = (page: Page, name: string) => page.getByRole("navigation").getByRole("link", { name });
const signedOut = (page: Page) => page.getByRole("heading", { name: "Welcome back" }).waitFor();

async function command(page: Page, name: string): Promise<void> {
  await page.keyboard.press("Control+k");
  await page.getByRole("option", { name, exact: true }).click();
}

/** Everything that the page keeps in the browser, as text. */
const kept = (page: Page): Promise<string> =>
  page.evaluate(async () => {
    const result = <T>(request: IDBRequest<T>) => new Promise<T>((resolve) => (request.onsuccess = () => resolve(request.result)));
    const all: unknown[] = [{ ...localStorage }, { ...sessionStorage }];
    for (const { name } of await indexedDB.databases()) {
      const database = await result(indexedDB.open(name!));
      for (const table of database.objectStoreNames) all.push(await result(database.transaction(table).objectStore(table).getAll()));
      database.close();
    }
    return JSON.stringify(all);
  });

test("two people on two devices each go from an invitation to signing out", async () => {
  const ada = await (await device("ada")).register();
  const adaElsewhere = await signIn(await device("ada"));
  const room = await ada.createRoom("Workshop", "Private");
  await listed(adaElsewhere.page, "Workshop").click();
  await ada.page.getByRole("button", { name: "Invite people" }).first().click();
  await ada.page.getByRole("button", { name: "Create a link" }).click();
  const link = await ada.page.getByLabel("Invitation link").inputValue();
  await ada.page.keyboard.press("Escape");

  const grace = await (await device("grace")).register();
  const graceElsewhere = await signIn(await device("grace"));
  await grace.page.goto(link);
  await grace.page.getByRole("button", { name: "Join the room" }).click();
  await grace.page.getByText("grace joined").waitFor();
  await ada.say("Welcome");
  for (const person of [grace, adaElsewhere]) await person.hears("Welcome");
  await listed(graceElsewhere.page, "Workshop").click();

  await grace.stored("Welcome").hover();
  await grace.stored("Welcome").getByRole("button", { name: "Reply", exact: true }).click();
  await grace.say("Thnaks");
  await graceElsewhere.hears("Thnaks");
  await field(graceElsewhere.page).press("ArrowUp");
  await graceElsewhere.say("Thanks");
  for (const person of people) await person.hears(/Welcome\s*Thanks\s*\(edited\)/);

  await grace.page.getByRole("button", { name: "Add to favourites" }).click();
  await command(grace.page, "Theme: Dark");
  await graceElsewhere.page.getByRole("heading", { name: "Favourites" }).waitFor();
  await graceElsewhere.page.locator('html[data-theme="dark"]').waitFor();
  expect(await ada.page.getByRole("heading", { name: "Favourites" }).count()).toBe(0);

  // The draft is from a tab that is closed before the other signs out.
  const second = await grace.context.newPage();
  await second.goto(grace.page.url());
  await field(second).fill("a private thought");
  await until(async () => (await kept(second)).includes("a private thought"), "the draft");
  await second.close();
  await command(grace.page, "Sign out");
  await signedOut(grace.page);
  expect(await kept(grace.page)).not.toMatch(new RegExp(`thought|Thanks|grace|dark|account|${room}`));
  await graceElsewhere.say("Still here");
  for (const person of [ada, adaElsewhere]) await person.hears("Still here");
});

test("after a session was ended elsewhere, its user finds their draft, and the next one nothing", async () => {
  const person = await (await device("first")).register();
  const { page } = person;
  const room = await person.createRoom("Library");
  const next = await connectUser(server, "next");
  await next.rest.join(room);
  next.close();
  async function endSession() {
    const elsewhere = new Rookery({ server: server.url });
    await elsewhere.signIn("first", PASSWORD);
    await elsewhere.rest.signOutEverywhere();
    elsewhere.close();
    await signedOut(page);
  }
  await page.getByRole("button", { name: "Add to favourites" }).click();
  await field(page).fill("my salary");
  await endSession();
  await signIn(person);
  await listed(page, "Library").click();
  expect(await field(page).inputValue()).toBe("my salary");
  await endSession();
  await signIn(person, "next");
  await listed(page, "Library").click();
  expect(await field(page).inputValue()).toBe("");
  expect(await page.getByRole("heading", { name: "Favourites" }).count()).toBe(0);
  expect(await kept(page)).not.toContain("salary");
});

test("what an earlier version has kept in the browser moves to the account", async () => {
  const person = await (await device("veteran")).register();
  const { page } = person;
  const room = await person.createRoom("Attic");
  await page.evaluate((room) => {
    localStorage.clear();
    localStorage.setItem("rookery.signed_in", "yes");
    localStorage.setItem(`rookery.draft.${room}`, "an old draft");
    localStorage.setItem(
      "rookery.settings",
      JSON.stringify({ theme: "dark", density: "comfortable", favourites: [room], saved: [{ room, seq: 1 }], marks: {} }),
    );
  }, room);
  await page.reload();
  await until(async () => (await field(page).inputValue()) === "an old draft", "the draft");
  const elsewhere = new Rookery({ server: server.url });
  await elsewhere.signIn("veteran", PASSWORD);
  const values = await until(
    async () =>
      Object.entries((await elsewhere.rest.preferences()).values)
        .sort()
        .map(String)
        .join(" "),
    "the preferences",
  );
  elsewhere.close();
  expect(values).toBe(`favourite.${room},1 saved.${room}.1,1 theme,dark`);
});

test("without the server, messages are queued and stay visible over a reload, and the wait is the true one", async () => {
  const person = await (await device("commuter")).register();
  const { page } = person;
  const room = await person.createRoom("Tunnel");
  const friend = await connectUser(server, "friend");
  await friend.rest.join(room);
  await page.getByText("friend joined").waitFor();
  friend.close();
  await person.say("still connected");
  await page.evaluate(() => navigator.serviceWorker.ready.then(() => {}));
  await until(async () => /"logs".*still connected/.test(await kept(page)), "the copy");
  person.networkMayFail = true;
  await person.offline(true);
  await server.kill();
  await person.say("before the reload");
  await page.locator('[data-pending="queued"]').waitFor();
  await page.reload();
  await page.locator("[data-pending]").getByText("before the reload").waitFor();
  await person.say("after the reload, @friend.");
  await page.locator("[data-pending]").getByText("after the reload").waitFor();
  const note = await page
    .getByText(/Trying again in \d+/)
    .first()
    .textContent();
  expect(Number(/\d+/.exec(note!)![0])).toBeLessThanOrEqual(5);
  await server.start();
  await person.offline(false);
  await person.stored("after the reload").locator(".mention").waitFor();
  expect((await page.locator("article .text").allTextContents()).map((text) => text.trim())).toEqual([
    "still connected",
    "before the reload",
    "after the reload, @friend.",
  ]);
});

test("a browser that blocks site data works, and says what it can't keep", async () => {
  const person = await device("careful", { blockSiteData: true });
  const { page } = person;
  await person.register();
  await page.getByText("This browser blocks site data.").waitFor();
  await person.createRoom("Nowhere");
  await page.getByRole("button", { name: "Add to favourites" }).click();
  await page.getByRole("heading", { name: "Favourites" }).waitFor();
  await person.say("without a trace");
  await person.hears("without a trace");
  await person.isAccessible("the note");
  await command(page, "Sign out");
  await page.getByRole("heading", { name: "Join Rookery" }).waitFor();
});
