/** Finding one's way, with the keyboard, on a phone, in German and without a connection. */
import type { Rookery } from "@rookery/sdk";
import { afterAll, afterEach, beforeAll, expect, test } from "vitest";
import { Server, until, WITHOUT_LIMITS } from "../server.js";
import { connectUser, fill } from "../users.js";
import { Person } from "./person.js";

let server: Server;
let writer: Rookery;
let person: Person;

beforeAll(async () => {
  server = await (await new Server(WITHOUT_LIMITS).start()).serveDist();
  writer = await connectUser(server, "writer");
});
afterEach(async ({ task }) => {
  if (task.result?.state === "fail") await person.shot(`failed-${person.name}`);
  const { complaints } = person;
  await person.leave();
  expect(complaints).toEqual([]);
});
afterAll(async () => {
  writer.close();
  await server.stop();
});

const focused = (page = person.page) => page.evaluate(() => document.activeElement?.tagName);

test("with the keyboard alone one registers, finds a room, writes, reacts and replies", async () => {
  const room = await writer.rest.createRoom({ name: "Keyboard", visibility: "public", topic: "No mouse" });
  person = await Person.arrive("typist", server.page);
  const { page } = person;
  const { keyboard } = page;
  await page.goto(server.page);
  await page.getByRole("heading", { name: "Join Rookery" }).waitFor();
  const tabTo = async (name: RegExp) => {
    await until(async () => {
      await keyboard.press("Tab");
      return page.evaluate((name) => {
        const one = document.activeElement!;
        const label = (one as HTMLInputElement).labels?.[0]?.textContent ?? "";
        return new RegExp(name).test(`${one.getAttribute("aria-label") ?? ""} ${label} ${one.textContent}`);
      }, name.source);
    }, `a stop at ${name.source}`);
  };
  await tabTo(/^\s*Your name/);
  await keyboard.type("typist");
  await tabTo(/^\s*Password/);
  await keyboard.type("correct horse battery");
  await keyboard.press("Enter");
  await person.ready();

  await keyboard.press("Control+k");
  await keyboard.type("keyb");
  await page.getByRole("option", { name: "Join Keyboard" }).waitFor();
  await until(async () => {
    const chosen = await page.getByRole("option", { selected: true }).getAttribute("aria-label");
    const isChosen = chosen?.startsWith("Join Keyboard");
    if (!isChosen) await keyboard.press("ArrowDown");
    return isChosen;
  }, "the choice");
  await keyboard.press("Enter");
  await page.getByRole("heading", { name: "Keyboard", level: 1 }).waitFor();
  await until(async () => (await focused()) === "TEXTAREA", "the field");
  await keyboard.type("written without a mouse");
  await keyboard.press("Enter");
  await person.hears("written without a mouse");

  await keyboard.press("Shift+Tab");
  await until(async () => {
    await keyboard.press("ArrowUp");
    return page.evaluate(() => document.activeElement?.textContent?.includes("without a mouse"));
  }, "the message");
  await keyboard.press("Enter");
  await keyboard.press("Enter");
  await person.stored("written without").getByRole("button", { name: /👍 1/ }).waitFor();
  await tabTo(/^Reply/);
  await keyboard.press("Enter");
  await keyboard.type("and answered");
  await keyboard.press("Enter");
  await person
    .stored("and answered")
    .getByRole("link", { name: /written without a mouse/ })
    .waitFor();
  writer.learnRoom(await writer.rest.room(room.id));
});

test("many unread rooms never scroll the page, and favourites have an order of their own", async () => {
  person = await Person.arrive("collector", server.page);
  await person.register();
  const { page } = person;
  const rooms: string[] = [];
  for (let at = 1; at <= 40; at++) rooms.push((await writer.rest.createRoom({ name: `Room ${at}`, visibility: "public" })).id);
  // The page joins them itself, in the way of a second device.
  const { Rookery } = await import("@rookery/sdk");
  const second = new Rookery({ server: server.url, client: "sdk" });
  await second.signIn("collector", "correct horse battery");
  for (const id of rooms) await second.rest.join(id);
  for (const id of rooms) await writer.rest.post(id, { kind: "message", body: { text: `hello from ${id.slice(0, 4)}` } });
  second.close();
  await page.reload();
  await person.ready();
  const nav = page.getByRole("navigation", { name: "Rooms" });
  await nav.getByRole("link", { name: /^Room 40 .*unread/ }).waitFor();
  await nav.getByRole("link").last().focus();
  expect(
    await page.evaluate(() => [
      document.documentElement.scrollTop,
      document.body.scrollTop,
      document.documentElement.scrollHeight - innerHeight,
    ]),
  ).toEqual([0, 0, 0]);
  await person.shot("rooms-many");

  for (const name of ["Room 3", "Room 7"]) {
    await nav.getByRole("link", { name: new RegExp(`^${name} `) }).click();
    await page.getByRole("heading", { name, level: 1 }).waitFor();
    await page.getByRole("button", { name: "Add to favourites" }).click();
  }
  const names = () =>
    nav
      .locator("ul")
      .first()
      .getByRole("link")
      .evaluateAll((all) => all.map((one) => /^\s*Room \d+/.exec(one.textContent!)?.[0].trim()));
  expect(await names()).toEqual(["Room 3", "Room 7"]);
  await nav.getByRole("link", { name: /^Room 7/ }).press("Alt+Shift+ArrowUp");
  await until(async () => (await names()).join() === "Room 7,Room 3", "the new order");
  await page.reload();
  await person.ready();
  expect(await names()).toEqual(["Room 7", "Room 3"]);
});

test("on a phone, Back closes what is open on top", async () => {
  person = await Person.arrive("traveller", server.page, { phone: true });
  await person.register();
  const { page } = person;
  await page.getByRole("button", { name: "Find", exact: false }).first().click();
  await page.getByRole("dialog").waitFor();
  await person.back();
  await page.getByRole("dialog").waitFor({ state: "detached" });
  await person.createRoom("Pocket");
  await page.getByRole("button", { name: "Room menu" }).click();
  await page.getByRole("menuitem", { name: "About this room" }).click();
  await page.getByRole("dialog").waitFor();
  await person.back();
  await page.getByRole("dialog").waitFor({ state: "detached" });
  expect(await page.getByRole("heading", { name: "Pocket", level: 1 }).isVisible()).toBe(true);
  await person.back();
  await page.getByRole("navigation", { name: "Rooms" }).waitFor();

  // The browser leaves the entry of the closed list only after the server has answered.
  await writer.rest.createRoom({ name: "Platform", visibility: "public" });
  await page.evaluate(() => {
    const back = history.back.bind(history);
    const answered = new Promise((resolve) =>
      new MutationObserver(() => document.querySelector("nav")!.textContent.includes("Platform") && resolve(null)).observe(document.body, {
        subtree: true,
        childList: true,
      }),
    );
    history.back = () => void answered.then(back);
    addEventListener("popstate", () => (document.body.dataset["back"] = "done"));
  });
  await person.joinRoom("Platform");
  await page.locator("body[data-back]").waitFor();
  expect(page.url()).toContain("#/room/");
});

test("in German, and offline with the last rooms and messages", async () => {
  person = await Person.arrive("reisende", server.page);
  await person.register();
  const { page } = person;
  const id = await person.createRoom("Unterwegs");
  await person.say("vor dem Tunnel");
  await person.hears("vor dem Tunnel");
  await person.openSettings("Appearance");
  await page.getByLabel("Language").selectOption("de");
  await page.getByRole("heading", { name: "Darstellung", exact: true }).waitFor();
  expect(await page.evaluate(() => document.documentElement.lang)).toBe("de");
  await page.keyboard.press("Escape");
  // The open dialog has the word, too.
  await page.getByRole("heading", { name: "Heute", exact: true }).waitFor();
  await person.shot("german");
  // The copy and the files of the application are written in the background.
  await page.evaluate(() => navigator.serviceWorker.ready);
  await person.hasCopied("vor dem Tunnel");
  await person.offline(true);
  await page.reload();
  await page.getByRole("heading", { name: "Unterwegs", level: 1 }).waitFor();
  await person.hears("vor dem Tunnel");
  await person.shot("offline");
  await person.offline(false);
  await person.ready();
  await page.getByRole("textbox").last().fill("wieder da");
  await page.getByRole("textbox").last().press("Enter");
  await person.hears("wieder da");
  expect(page.url()).toContain(id);
});

/** Waits until a message with this text is found. */
const indexed = (text: string) => until(async () => (await writer.rest.searchMessages(text)).items.length > 0, `${text} in the index`);

test("a message from long ago is found by its words, and shown in its conversation", async () => {
  const { id } = await writer.rest.createRoom({ name: "Archive", visibility: "public" });
  const texts = Array.from({ length: 600 }, (_, at) => (at === 99 ? "Les <b>pingouins</b> de l'été" : `filler ${at}`));
  await fill(writer, id, [...texts, "the very end"]);
  await indexed("very end");
  person = await (await Person.arrive("reader", server.page)).register();
  const { page } = person;
  await person.joinRoom("Archive");
  await person.hears("the very end");

  await page.keyboard.press("Control+k");
  await page.getByRole("searchbox").fill("pingouins ete");
  await page.getByRole("option", { name: "Search messages for “pingouins ete”" }).click();
  const panel = page.getByRole("complementary", { name: "Search messages" });
  const hit = panel.getByRole("list", { name: "Found messages" }).getByRole("button");
  await hit.waitFor();
  // What people write is text.
  expect(await hit.textContent()).toContain("Les <b>pingouins</b> de l'été");
  expect(await hit.locator("mark").allTextContents()).toEqual(["pingouins", "été"]);
  await person.isAccessible("the search");
  await person.shot("search");
  await hit.click();
  await person.hears("pingouins");
  await person.stored("filler 100").waitFor();
  expect(await panel.isVisible()).toBe(true);

  await panel.getByRole("searchbox").fill("has:nonsense");
  await panel.getByRole("alert").filter({ hasText: "has: takes file or link" }).waitFor();
  // Browsers report each refused request.
  await until(() => person.complaints.length === 1, "the browser's report");
  expect(person.complaints.pop()).toMatch(/status of 400.*has%3Anonsense/);
  await panel.getByRole("searchbox").fill("nobody wrote this");
  await panel.getByText("Nothing found.").waitFor();
  await page.keyboard.press("Escape");
  await panel.waitFor({ state: "detached" });

  await page.getByRole("button", { name: "Search in this room" }).click();
  await panel.getByRole("button", { name: /^In .?Archive/ }).waitFor();
  await page.keyboard.type("filler");
  await hit.nth(29).waitFor();
  await panel.getByRole("button", { name: "Show more" }).click();
  await hit.nth(59).waitFor();
});

test("filters offer people and rooms, and Enter takes the one that is highlighted", async () => {
  const { id } = await writer.rest.createRoom({ name: "Old Mill", visibility: "public" });
  const chloe = await connectUser(server, "cdupont");
  await chloe.rest.changeMe({ display_name: "Chloé Dupont" });
  await chloe.rest.join(id);
  await chloe.rest.post(id, { kind: "message", body: { text: "the **flour** is here ⭐" } });
  chloe.close();
  await writer.rest.post(id, { kind: "message", body: { text: "no flour, only bran" } });
  await indexed("bran");
  person = await (await Person.arrive("miller", server.page)).register();
  const { page } = person;
  await person.joinRoom("Old Mill");
  await page.getByRole("button", { name: "Search in this room" }).click();
  const panel = page.getByRole("complementary", { name: "Search messages" });
  const field = panel.getByRole("searchbox");
  const hits = panel.getByRole("list", { name: "Found messages" }).getByRole("button");
  await field.press("Backspace");
  await panel.getByRole("button", { name: "From…" }).click();
  const people = panel.getByRole("listbox", { name: "People" });
  await people.getByRole("option", { name: /Chloé Dupont/ }).waitFor();
  await person.isAccessible("the people of a filter");
  await person.shot("search-people");
  await page.keyboard.press("ArrowDown");
  const highlighted = (await people.getByRole("option", { selected: true }).locator(".cut").textContent())!;
  await page.keyboard.press("Enter");
  const chosen = panel.getByRole("button", { name: /remove this filter/ });
  await chosen.filter({ hasText: highlighted === "miller" ? "From me" : highlighted }).click();
  expect([await field.inputValue(), await chosen.count()]).toEqual(["", 0]);

  await field.fill("in:");
  await panel.getByRole("listbox", { name: "Rooms" }).getByRole("option", { name: "Old Mill" }).click();
  await until(async () => (await hits.count()) === 2, "all of the room");
  await page.keyboard.insertText("from:Chloé Dupont ⭐");
  await until(async () => (await hits.count()) === 1, "her message");
  expect(await hits.textContent()).toContain("the flour is here ⭐");

  await field.fill("flour after:2020-03-01 ");
  await chosen.filter({ hasText: /^After .*Mar.* 2020/ }).waitFor();
  expect(await field.inputValue()).toBe("flour ");
  await person.shot("search-filters");

  await field.fill("before:");
  await panel.getByRole("option", { name: /Yesterday/ }).waitFor();
  await page.keyboard.press("Escape");
  await panel.getByRole("listbox").waitFor({ state: "detached" });
  expect([await panel.isVisible(), await panel.getByRole("alert").count()]).toEqual([true, 0]);
});

test("on a phone, the search makes room for what was found", async () => {
  const { id } = await writer.rest.createRoom({ name: "Satchel", visibility: "public" });
  await writer.rest.post(id, { kind: "message", body: { text: "a pebble" } });
  await indexed("pebble");
  person = await (await Person.arrive("walker", server.page, { phone: true })).register();
  const { page } = person;
  await person.joinRoom("Satchel");
  await page.getByRole("button", { name: "Search in this room" }).click();
  const panel = page.getByRole("complementary", { name: "Search messages" });
  await panel.getByRole("searchbox").pressSequentially("pebble");
  await panel.getByRole("list", { name: "Found messages" }).getByRole("button").click();
  await panel.waitFor({ state: "detached" });
  await person.hears("a pebble");
});
