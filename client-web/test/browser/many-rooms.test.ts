/** A user with more rooms than the page loads at first. */
import { Rookery, type Id } from "@rookery/sdk";
import { afterAll, beforeAll, expect, test } from "vitest";
import { Server, until, WITHOUT_LIMITS } from "../server.js";
import { connectUser, PASSWORD } from "../users.js";
import { Person } from "./person.js";

const OLD = ["Mentioned", "Unread", "Favourite", "Sought", "Revived", "Quiet"];
const rooms = new Map<string, Id>();
let server: Server;
let account: Rookery;
let admin: Rookery;
let grace: Rookery;
let ada: Person;

const post = (room: string, users: Id[]) =>
  grace.rest.post(rooms.get(room)!, { kind: "message", body: { text: "Hello", mentions: { users } } });
const list = () => ada.page.getByRole("navigation", { name: "Rooms" });
const link = (name: string) => list().getByRole("link", { name: new RegExp(`^${name}`) });
const badge = (count: number) => until(async () => (await ada.page.title()).startsWith(`(${count}) `), `the badge ${count}`);

beforeAll(async () => {
  server = await (await new Server(WITHOUT_LIMITS).start()).serveDist();
  admin = new Rookery({ server: server.url });
  await admin.register({ name: "edsger", password: PASSWORD, setup_token: await server.setupToken() });
  [account, grace] = [await connectUser(server, "ada"), await connectUser(server, "grace")];
  for (const name of OLD) rooms.set(name, (await account.rest.join((await grace.rest.createRoom({ name, visibility: "public" })).id)).id);
  await post("Mentioned", [account.me]);
  await post("Unread", []);
  await account.rest.changePreferences({ [`favourite.${rooms.get("Favourite")}`]: 1 });
  for (let at = 0; at < 102; at++) await account.rest.createRoom({ name: `Order ${at}`, visibility: "private" });
  ada = await Person.arrive("ada", server.page);
  const { page } = ada;
  await page.goto(server.page);
  await page.getByRole("group").getByRole("button", { name: "Sign in" }).click();
  await page.getByLabel("User name").fill("ada");
  await page.getByLabel("Password", { exact: true }).fill(PASSWORD);
  await page.keyboard.press("Enter");
  await ada.ready();
});
afterAll(async () => {
  await ada?.leave();
  account.close();
  admin.close();
  grace.close();
  await server.stop();
  expect(ada.complaints).toEqual([]);
});

test("the list has the recent rooms, the favourites and all that the badge counts", async () => {
  await badge(1);
  await link("Favourite").waitFor();
  await list().getByText("108 rooms in all, unread messages: 2").waitFor();
  expect(await list().getByRole("link").count()).toBe(102);
  await post("Revived", [account.me]);
  await badge(2);
});

test("the switcher, marking all as read and the list's button reach the other rooms", async () => {
  const { page } = ada;
  await page.keyboard.press("Control+k");
  await page.getByRole("searchbox").fill("sough");
  await page.getByRole("option", { name: /^Sought/ }).click();
  await page.getByRole("heading", { name: "Sought", level: 1 }).waitFor();
  await page.keyboard.press("Shift+Escape");
  await list().getByText("unread messages: 0").waitFor();
  await list().getByRole("button", { name: "Show older rooms" }).click();
  await link("Quiet").waitFor();
  expect([await list().getByRole("link").count(), await list().getByText("Show older rooms").count()]).toEqual([108, 0]);
});

test("the sidebar counts and loads older unread rooms, and its menu finds archived rooms", async () => {
  const { page } = ada;
  await post("Unread", []);
  await admin.auth.request("PUT", `/v1/admin/rooms/${rooms.get("Quiet")}/archived`, { archived: true });
  for (let at = 0; at < 100; at++) await account.rest.createRoom({ name: `Offer ${at}`, visibility: "private" });
  await page.reload();
  await ada.ready();
  const more = page.getByRole("button", { name: "1 more unread room" });
  await more.click();
  await until(() => link("Unread").evaluate((one) => one === document.activeElement), "the focus on the room");
  expect([await more.count(), await link("Quiet").count()]).toEqual([0, 0]);
  await page.getByRole("button", { name: "List options" }).click();
  await page.getByRole("menuitem", { name: "Archived rooms" }).click();
  await page.getByRole("dialog").getByRole("button", { name: "Quiet" }).click();
  await page.getByRole("heading", { name: "Quiet", level: 1 }).waitFor();
});
