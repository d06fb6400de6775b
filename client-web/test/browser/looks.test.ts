/** How messages and the room around them are laid out, on a desktop and on a phone. */
import type { Rookery } from "@rookery/sdk";
import type { Locator } from "playwright-core";
import { afterAll, beforeAll, expect, test } from "vitest";
import { Server, until, WITHOUT_LIMITS } from "../server.js";
import { connectUser } from "../users.js";
import { Person } from "./person.js";

let server: Server;
let ada: Person;
let phone: Person;
/** Without a browser. */
let bob: Rookery;
let room: string;

beforeAll(async () => {
  server = await (await new Server(WITHOUT_LIMITS).start()).serveDist();
  ada = await (await Person.arrive("ada", server.page)).register();
  phone = await (await Person.arrive("grace", server.page, { phone: true, dark: true })).register();
  bob = await connectUser(server, "bob");
  await ada.page.setViewportSize({ width: 1440, height: 900 });
  room = await ada.createRoom("engineering");
  await phone.joinRoom("engineering");
  await bob.rest.join(room);
});
afterAll(async () => {
  const complaints = [ada, phone].flatMap((person) => person.complaints);
  for (const person of [ada, phone]) await person.leave();
  bob.close();
  await server.stop();
  expect(complaints).toEqual([]);
});

const post = async (text: string): Promise<number> => (await bob.rest.post(room, { kind: "message", body: { text } })).seq;
const box = async (element: Locator) => (await element.boundingBox())!;
const overflows = (element: Locator): Promise<boolean> => element.evaluate((one) => one.scrollWidth > one.clientWidth);

test("long code is folded, and titles of links, shortcodes and edits take no extra room", async () => {
  await post(["```", ...Array.from({ length: 56 }, (_, at) => `line ${at}`), "```"].join("\n"));
  const code = ada.stored("line 0");
  const folded = (await box(code.locator("pre"))).height;
  await code.getByRole("button", { name: "Show all 56 lines" }).click();
  expect((await box(code.locator("pre"))).height / folded).toBeGreaterThan(2.5);
  await code.getByRole("button", { name: "Show less" }).click();

  const seq = await post('[Guide](https://example.org "The guide") :tada: 10:100:1 `:tada:`');
  const message = ada.page.locator(`article[data-seq="${seq}"]`);
  await ada.hears("Guide 🎉 10:100:1 :tada:");
  const { height } = await box(message);
  await bob.rest.post(room, { kind: "edit", target: seq, body: { text: "Read the guide" } });
  await ada.hears("Read the guide (edited)");
  expect((await box(message)).height).toBeLessThanOrEqual(height);
});

test("a pasted shortcode is stored as its emoji", async () => {
  await ada.say("Shipped :tada: `:tada:`");
  await ada.hears("Shipped");
  expect((await bob.readMessages(room)).messages.at(-1)!.text).toBe("Shipped 🎉 `:tada:`");
});

test("a phone has room for the name, and a long press opens a message's actions", async () => {
  const { page } = phone;
  expect(await overflows(page.getByRole("heading", { level: 1, name: "engineering" }))).toBe(false);
  expect(await page.getByRole("textbox").evaluate((one) => getComputedStyle(one).fontSize)).toBe("16px");
  await page.getByRole("button", { name: "Room menu" }).click();
  await phone.isAccessible("the menu of a room");
  await page.getByRole("menuitem", { name: "Add to favourites" }).click();
  // The menu leaves its entry in the history a moment later, which would close the next menu.
  await until(() => page.evaluate(() => !history.state?.layer), "the end of the menu's history entry");

  await post("Lunch at noon?");
  const text = phone.stored("Lunch").getByText("Lunch");
  // Unlike a click, a touch does not wait until its target is on the screen and stands still.
  await text.scrollIntoViewIfNeeded();
  const { x, y } = await box(text);
  await phone.touch({ x: x + 20, y: y + 8 });
  await page.getByRole("menuitem", { name: "React with 👍" }).waitFor();
  await phone.touch();
  await phone.isAccessible("the actions of a message");
  await phone.shot("looks-long-press");
  await page.getByRole("menuitem", { name: "Reply", exact: true }).click();
  await page.locator("textarea:focus").waitFor();
  await page.keyboard.insertText("Gladly");
  await page.getByRole("button", { name: "Send", exact: true }).click();
  await ada.hears(/Lunch at noon\?\s*Gladly/);
});

test("header and messages have one left edge, and compact shows a third more", async () => {
  // Only the first of a user's consecutive messages has an avatar.
  await ada.say("Fine with me");
  await ada.hears("Fine with me");
  await post("Then it is settled");
  await post("See you there");
  const { page } = ada;
  const [first, second] = [ada.stored("settled"), ada.stored("See you there")];
  expect((await box(first.locator(".avatar"))).x).toBe((await box(page.getByRole("heading", { level: 1, name: "engineering" }))).x);
  const height = async () => (await box(first)).height + (await box(second)).height;
  const comfortable = await height();
  await ada.openSettings("Appearance");
  await ada.isAccessible("the settings");
  await page.getByLabel("Density").selectOption("compact");
  await until(async () => comfortable / (await height()) >= 4 / 3, "compact messages");
  await ada.shot("looks-settings");
  const compact = await height();
  await page.getByLabel("Text size").selectOption("largest");
  await until(async () => (await height()) > compact * 1.2, "larger messages");
  await page.keyboard.press("Escape");
});

test("Arabic is laid out from the right, and a phone scrolls tables", async () => {
  await post("@ada مرحبا بالجميع\n- البند الأول\n> اقتباس");
  await post(
    "| Region | January | February | September | November | December |\n|-|-|-|-|-|-|\n| Scandinavia | 1250 | 1310 | 1475 | 1520 | 1610 |",
  );
  const message = ada.stored("مرحبا");
  for (const part of [".text > p", ".text li", "blockquote"])
    expect(await message.locator(part).evaluate((one) => getComputedStyle(one).direction)).toBe("rtl");
  expect(await overflows(phone.stored("1250").locator("table"))).toBe(true);
  await ada.shot("looks-desktop");
  await phone.shot("looks-phone");
});

test("with a font of 200 %, the header holds its text", async () => {
  await phone.page.evaluate(() => (document.documentElement.style.fontSize = "200%"));
  const header = phone.page.getByRole("main").locator("header");
  const [outer, inner] = [await box(header), await box(header.locator(".grow"))];
  await phone.shot("looks-large-font");
  expect(inner.y).toBeGreaterThanOrEqual(outer.y);
  expect(await overflows(header)).toBe(false);
});
