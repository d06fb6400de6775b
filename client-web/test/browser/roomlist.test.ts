/** The room list with 40 rooms, on a user's desktop and phone: order, sections, the filter, menus and keys. */
import type { Id, Rookery } from "@rookery/sdk";
import { afterAll, beforeAll, expect, test } from "vitest";
import { Server, until, WITHOUT_LIMITS } from "../server.js";
import { connectUser, PASSWORD } from "../users.js";
import { isFirefox, Person } from "./person.js";

const NAMES = Array.from({ length: 40 }, (_, at) => `Room ${at + 1}`);
const rooms = new Map<string, Id>();
let server: Server;
let account: Rookery;
let grace: Rookery;
let desktop: Person;
let phone: Person;

async function signIn(person: Person): Promise<Person> {
  const { page } = person;
  await page.goto(server.page);
  await page.getByRole("group").getByRole("button", { name: "Sign in" }).click();
  await page.getByLabel("User name").fill("ada");
  await page.getByLabel("Password", { exact: true }).fill(PASSWORD);
  await page.keyboard.press("Enter");
  await person.ready();
  return person;
}

beforeAll(async () => {
  server = await (await new Server(WITHOUT_LIMITS).start()).serveDist();
  [account, grace] = [await connectUser(server, "ada"), await connectUser(server, "grace")];
  for (const name of NAMES) {
    const { id } = await grace.rest.createRoom({ name, visibility: "public" });
    rooms.set(name, (await account.rest.join(id)).id);
  }
  desktop = await signIn(await Person.arrive("ada", server.page));
  phone = await signIn(await Person.arrive("ada", server.page, { phone: true }));
});
afterAll(async () => {
  const complaints = [...desktop.complaints, ...phone.complaints];
  await Promise.all([desktop.leave(), phone.leave()]);
  account.close();
  grace.close();
  await server.stop();
  expect(complaints).toEqual([]);
});

const post = (room: string, text: string) => grace.rest.post(rooms.get(room)!, { kind: "message", body: { text } });
const list = ({ page }: Person) => page.getByRole("navigation", { name: "Rooms" });
const link = (name: string, rest = "", person = desktop) => list(person).getByRole("link", { name: new RegExp(`^${name}\\b.*${rest}`) });
const names = (person = desktop) => list(person).locator(".name").allTextContents();
const lists = (person: Person, expected: string[]) =>
  until(async () => (await names(person)).join() === expected.join(), `the list ${expected.join()}`);
const opens = (name: string) => desktop.page.getByRole("heading", { name, exact: true, level: 1 }).waitFor();

async function choose(room: string, item: string): Promise<void> {
  await link(room).click({ button: "right" });
  await desktop.page.getByRole("menuitem", { name: item }).click();
}

test("rooms keep their place, only phones show previews, and a direct message below the edge is pointed to", async () => {
  await post("Room 30", "The fields are wet");
  await link("Room 30", "1 unread").waitFor();
  expect(await names()).toEqual(NAMES);
  await list(phone).getByText("The fields are wet").waitFor();
  expect(await list(desktop).getByText("The fields are wet").isVisible()).toBe(false);

  await grace.rest.post((await grace.rest.direct(account.me)).id, { kind: "message", body: { text: "Are you there?" } });
  const pointer = desktop.page.getByRole("button", { name: /1 for you.*further down/ });
  await pointer.waitFor();
  await desktop.isAccessible("the list of rooms");
  await pointer.click();
  await pointer.waitFor({ state: "detached" });
  await desktop.page.keyboard.press("Enter");
  await desktop.hears("Are you there?");
});

test("sections fold on all devices, and still show what is for the user", async () => {
  const { page } = desktop;
  await choose("Room 7", "Move to a new section");
  await page.getByRole("dialog").getByLabel("Name").fill("Work");
  await page.keyboard.press("Enter");
  // The list must neither change nor scroll once the mouse button is down.
  const section = page.getByRole("heading", { name: "Work" });
  await lists(desktop, ["Room 7", ...NAMES.filter((name) => name !== "Room 7"), "grace"]);
  await section.scrollIntoViewIfNeeded();
  // Playwright's drag and drop has no effect in Firefox.
  await (isFirefox ? choose("Room 2", "Work") : link("Room 2").dragTo(section, { steps: 5 }));
  await list(desktop)
    .getByRole("button", { name: /^Rooms/ })
    .click();
  await lists(phone, ["Room 2", "Room 7", "grace"]);
  await grace.rest.post(rooms.get("Room 12")!, { kind: "message", body: { text: "@ada", mentions: { users: [account.me] } } });
  await lists(phone, ["Room 2", "Room 7", "Room 12", "grace"]);

  await phone.page.getByRole("button", { name: "Options for Work" }).click();
  await phone.page.getByRole("menuitem", { name: "Delete section" }).click();
  await list(phone)
    .getByRole("button", { name: /^Rooms/ })
    .click();
  await lists(desktop, [...NAMES, "grace"]);
});

test("the filter leaves the unread rooms, and the menu marks as read, mutes and leaves", async () => {
  const { page } = desktop;
  await page.getByRole("button", { name: "Only unread rooms" }).click();
  await lists(desktop, ["Room 12", "Room 30", "grace"]);
  await choose("Room 12", "Mark as read");
  await choose("Room 30", "Mute");
  await page.getByRole("button", { name: "Only unread rooms" }).click();
  await link("Room 30", "No notifications").waitFor();
  await until(async () => (await account.rest.room(rooms.get("Room 12")!)).unread === 0, "the read mark");
  await choose("Room 3", "Leave");
  await page.getByRole("dialog").getByRole("button", { name: "Leave" }).click();
  await link("Room 3").waitFor({ state: "detached" });
  expect(await desktop.stored("Are you there?").count(), "the open room stays open").toBe(1);
});

test("a long touch opens a room's menu", async () => {
  await link("Room 3", "", phone).waitFor({ state: "detached" });
  await link("Room 1", "", phone).scrollIntoViewIfNeeded();
  const { x, y } = (await link("Room 1", "", phone).boundingBox())!;
  await phone.touch({ x: x + 100, y: y + 10 });
  await phone.page.getByRole("menu").waitFor();
  await phone.touch();
  await phone.page.getByRole("menuitem", { name: "Add to favourites" }).click();
  await desktop.page.getByRole("heading", { name: "Favourites" }).waitFor();
});

test("keys open the next unread room, mark all as read, and list all keys", async () => {
  const { page } = desktop;
  for (const name of ["Room 5", "Room 35", "Room 38"]) await post(name, "News");
  await link("Room 38", "unread").waitFor();
  await page.keyboard.press("Alt+Shift+ArrowDown");
  await opens("Room 5");
  await page.keyboard.press("Alt+Shift+ArrowDown");
  await opens("Room 35");
  await page.keyboard.press("Shift+Escape");
  await until(async () => (await account.rest.rooms()).items.every(({ unread }) => !unread), "the read marks");
  await page.keyboard.press("Control+/");
  await page.getByRole("dialog", { name: "Keyboard shortcuts" }).getByText("Mark all as read").waitFor();
  await desktop.isAccessible("the list of keys");
});
