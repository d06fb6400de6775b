/** What people do all day: nothing that they write is lost, nothing moves under their hand, and what they see is the present. */
import { Rookery, type Id, type Seq } from "@rookery/sdk";
import type { Locator } from "playwright-core";
import { afterAll, afterEach, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { Server, until, WITHOUT_LIMITS } from "../server.js";
import { connectUser, fill, PASSWORD } from "../users.js";
import { Person } from "./person.js";

let server: Server;
let grace: Rookery;
let linus: Rookery;
let ada: Person;

beforeAll(async () => {
  server = await (await new Server(WITHOUT_LIMITS).start()).serveDist();
  [grace, linus] = [await connectUser(server, "grace"), await connectUser(server, "linus")];
  ada = await (await Person.arrive("ada", server.page)).register();
});
afterEach(async ({ task }) => {
  if (task.result?.state === "fail") await ada.shot(`failed-${task.name.slice(0, 20)}`);
  expect(ada.complaints.splice(0)).toEqual([]);
});
afterAll(async () => {
  await ada.leave();
  grace.close();
  linus.close();
  await server.stop();
});

const field = (page = ada.page) => page.getByRole("textbox", { name: /^Message to/ });
const sidebar = () => ada.page.getByRole("navigation", { name: "Rooms" });
const listed = (name: string) => sidebar().getByRole("link", { name });
const post = async (room: Id, text: string): Promise<Seq> => (await grace.rest.post(room, { kind: "message", body: { text } })).seq;
const change = (room: Id, kind: string, target: Seq, body = {}) => grace.rest.post(room, { kind, target, body });
const said = async (room: Id) =>
  (await grace.rest.entries(room)).entries.filter(({ from, target, kind }) => from !== grace.me && (kind === "message" || target));
const shows = (element: Locator, text: string) => until(async () => (await element.allTextContents()).join() === text, `"${text}"`);
const box = async (element: Locator) => (await element.boundingBox())!;

/** A room of Ada's, which she has open, with Grace in it. */
async function newRoom(name: string): Promise<Id> {
  const room = await ada.createRoom(name);
  await grace.rest.join(room);
  await ada.page.getByText("grace joined").waitFor();
  return room;
}

async function open(name: string): Promise<void> {
  await listed(name).click();
  await ada.page.getByRole("heading", { name, level: 1 }).waitFor();
}

async function press(text: string, button: string): Promise<void> {
  await ada.stored(text).hover();
  await ada.stored(text).getByRole("button", { name: button, exact: true }).click();
}

async function choose(text: string, item: string): Promise<void> {
  await press(text, "More");
  await ada.page.getByRole("menuitem", { name: item }).click();
}

/** A key as other keyboards report it. Returns whether the page has taken it. */
const sendKey = (element: Locator, init: { key: string; code?: string; ctrlKey?: boolean; keyCode?: number }): Promise<boolean> =>
  element.evaluate(
    (target, init) => !target.dispatchEvent(new KeyboardEvent("keydown", { bubbles: true, cancelable: true, ...init })),
    init,
  );

describe("writing", () => {
  let room: Id;
  beforeAll(async () => {
    await newRoom("Elsewhere");
    room = await newRoom("Desk");
  });

  test("an answer and a correction survive a look into another room, and a reload", async () => {
    const question = await post(room, "a question");
    await press("a question", "Reply");
    await field().fill("an answer");
    await open("Elsewhere");
    await open("Desk");
    await ada.page.reload();
    await ada.page.getByText("Reply to grace: a question").waitFor();
    await field().press("Enter");
    await ada.hears("an answer");
    await field().fill("the next one");
    await press("an answer", "Edit");
    await field().fill("a better answer");
    await open("Elsewhere");
    await open("Desk");
    await field().press("Enter");
    await ada.hears(/a better answer\s*\(edited\)/);
    expect((await said(room)).map(({ kind, target }) => [kind, target])).toEqual([
      ["reply", question],
      ["edit", question + 1],
    ]);
    expect(await field().inputValue()).toBe("the next one");
  });

  test("a text that one tab sends is gone in the other", async () => {
    await field().fill("from two tabs");
    const second = await ada.context.newPage();
    await second.goto(ada.page.url());
    await until(async () => (await field(second).inputValue()) === "from two tabs", "the draft");
    await field(second).press("Enter");
    await until(async () => (await field().inputValue()) === "", "the empty field");
    await second.close();
    await ada.page.bringToFront();
  });

  test("Enter begins a line in open code, and sends faces as they are typed", async () => {
    await field().click();
    for (const line of ["```", "one", "```", "fine :-D", "great :DD", "well :pp"]) {
      await ada.page.keyboard.type(line);
      // The names of emoji are loaded by now.
      if (line === "well :pp") await ada.page.getByRole("listbox", { name: "Emoji" }).waitFor();
      await ada.page.keyboard.press("Enter");
    }
    await ada.hears("well :pp");
    expect((await said(room)).slice(-4).map(({ body }) => body?.["text"])).toEqual(["```\none\n```", "fine :-D", "great :DD", "well :pp"]);
  });

  test("names and emoji are suggested right behind Chinese and Japanese letters", async () => {
    await field().fill("你好@gr");
    await ada.page.getByRole("option", { name: /grace/, selected: true }).waitFor();
    await field().press("Enter");
    await field().fill(`${await field().inputValue()}ありがとう:tada`);
    await ada.page.getByRole("option", { name: /:tada:/, selected: true }).waitFor();
    await field().press("Enter");
    expect(await field().inputValue()).toBe("你好@grace ありがとう🎉");
  });

  test("shortcuts work on a Russian layout, and the Enter of an input method does nothing", async () => {
    await field().fill("");
    await sendKey(field(), { key: "и", code: "KeyB", ctrlKey: true });
    expect(await field().inputValue()).toBe("****");
    await field().fill("");
    await sendKey(field(), { key: "л", code: "KeyK", ctrlKey: true });
    const search = ada.page.getByRole("searchbox");
    await search.fill("Elsewhere");
    await ada.page.getByRole("option", { name: "Elsewhere", exact: true, selected: true }).waitFor();
    await sendKey(search, { key: "Enter", keyCode: 229 });
    await search.press("Escape");
    expect(ada.page.url()).toContain(room);
  });

  test("whoever is mentioned and not in the room can be invited", async () => {
    await ada.say("Ask @grace and @linus, or @nobody.");
    await ada.page.getByText("linus is not in this room and was not notified.").waitFor();
    expect(await ada.page.getByText(/is not in this room/).count()).toBe(1);
    await ada.isAccessible("the warning");
    await ada.page.getByRole("button", { name: "Invite linus" }).click();
    const notice = await box(ada.page.getByText("linus was invited."));
    expect(notice.y + notice.height, "the notice is above the field").toBeLessThan((await box(field())).y - 100);
    expect((await linus.rest.room(room)).state).toBe("invited");
  });

  test("a new conversation begins with the keyboard alone", async () => {
    await ada.page.getByRole("button", { name: "New message", exact: true }).first().click();
    await ada.page.keyboard.type("grace\n");
    await ada.page.getByRole("button", { name: "Remove grace" }).waitFor();
    await ada.page.keyboard.press("Enter");
    await ada.page.getByRole("textbox", { name: "Message to grace" }).waitFor();
  });
});

describe("lists", () => {
  let last: Id;
  beforeAll(async () => {
    last = await newRoom("Old");
    await post(await newRoom("Young"), "to be forwarded");
    await ada.hears("to be forwarded");
  });

  test("“Forward to” stands still, Enter takes what is highlighted, and the copy has a comment and a link to its source", async () => {
    await choose("to be forwarded", "Forward");
    const rooms = ada.page.getByRole("dialog").getByRole("listitem");
    const before = await rooms.allTextContents();
    await post(last, "moves the room up");
    await sidebar().getByText("moves the room up").waitFor({ state: "attached" });
    expect(await rooms.allTextContents()).toEqual(before);
    await ada.page.getByRole("searchbox").fill("e");
    await ada.page.keyboard.press("ArrowDown");
    const highlighted = await rooms.locator('[data-highlighted="true"] .cut').textContent();
    await ada.page.keyboard.press("Enter");
    await ada.page.getByRole("textbox", { name: "Comment" }).waitFor();
    await ada.page.keyboard.insertText("Worth **reading**");
    await ada.page.keyboard.press("Enter");
    await ada.page.getByText(`Forwarded to ${highlighted}.`).waitFor();
    await sidebar().getByRole("link", { name: highlighted! }).click();
    const copy = ada.stored("Worth reading");
    expect(await copy.locator("blockquote").textContent()).toBe("to be forwarded");
    await copy.getByRole("link", { name: "Original message" }).click();
    await ada.page.getByRole("heading", { name: "Young", level: 1 }).waitFor();
  });

  test("a comment that mentions somebody outside the room says so", async () => {
    await choose("to be forwarded", "Forward");
    await ada.page.getByRole("searchbox").fill("Old");
    await ada.page.keyboard.press("Enter");
    await ada.page.getByRole("textbox", { name: "Comment" }).waitFor();
    await ada.page.keyboard.insertText("For @linus only");
    await ada.page.keyboard.press("Enter");
    await ada.page.getByRole("dialog").getByText("linus is not in this room and was not notified.").waitFor();
    await ada.page.keyboard.press("Escape");
  });

  test("the rooms stand still under the pointer, and in the list of Ctrl K", async () => {
    const names = sidebar().locator(".name");
    await ada.page.getByRole("button", { name: "List options" }).click();
    await ada.page.getByRole("menuitem", { name: "Sort by activity" }).click();
    await listed("Young").hover();
    await ada.page.keyboard.press("Control+k");
    const options = ada.page.getByRole("option").locator(".name");
    await options.first().waitFor();
    const offered = await options.allTextContents();
    const bottom = (await grace.rest.publicRooms("Elsewhere")).items[0]!.id;
    await post(bottom, "from the bottom");
    await sidebar().getByText("from the bottom").waitFor({ state: "attached" });
    expect(await options.allTextContents()).toEqual(offered);
    await ada.page.keyboard.press("Escape");
    await listed("Young").hover();
    const held = await names.allTextContents();
    await post(last, "up again");
    await sidebar().getByText("up again").waitFor({ state: "attached" });
    expect(await names.allTextContents()).toEqual(held);
    await field().hover();
    await shows(names.first(), "Old");
  });

  test("removing a member asks first, and a card cuts long names", async () => {
    await newRoom("A room with a name that is much too long for any card");
    await ada.page.getByRole("button", { name: "Members" }).click();
    await ada.page.getByRole("complementary").getByRole("button", { name: /grace/ }).first().click();
    const card = ada.page.getByRole("dialog", { name: "Profile" });
    const [outer, inner] = [await box(card), await box(card.getByRole("link").first())];
    expect(inner.x + inner.width).toBeLessThanOrEqual(outer.x + outer.width);
    expect(await card.getByText(/^A room/).evaluate((name) => name.scrollWidth > name.clientWidth)).toBe(true);
    await ada.page.keyboard.press("Escape");
    await ada.page.getByRole("button", { name: "Actions for grace" }).click();
    await ada.page.getByRole("menuitem", { name: "Remove" }).click();
    await ada.page.getByRole("dialog", { name: "Remove grace?" }).getByRole("button", { name: "Cancel" }).click();
    expect((await grace.rest.room(ada.page.url().split("/").at(-1)!)).role).toBe("member");
  });
});

describe("the present", () => {
  let room: Id;
  beforeAll(async () => void (room = await newRoom("Board")));

  test("pinned, saved, quoted and old messages have their newest text on a new page", async () => {
    const seq = await post(room, "at nine");
    await choose("at nine", "Pin to this room");
    await choose("at nine", "Save for later");
    await fill(
      grace,
      room,
      Array.from({ length: 300 }, (_, at) => `filler ${at}`),
    );
    await change(room, "edit", seq, { text: "at ten" });
    await fill(
      grace,
      room,
      Array.from({ length: 120 }, (_, at) => `more ${at}`),
    );
    const reply = await change(room, "reply", seq, { text: "agreed" });
    const page = await ada.context.newPage();
    await page.goto(`${server.page}/#/room/${room}/${reply.seq}`);
    await ada.stored("agreed", page).getByText("at ten").waitFor();
    await page.getByRole("button", { name: "Pinned messages" }).click();
    await page.getByRole("dialog").getByText("at ten").waitFor();
    await page.getByRole("button", { name: "Show in the room" }).click();
    await ada.hears(/at ten\s*\(edited\)/, page);
    await page.keyboard.press("Control+k");
    await page.getByRole("option", { name: "saved messages" }).click();
    await page.getByRole("region", { name: "Later" }).getByText("at ten").waitFor();
    await page.close();
    await ada.page.bringToFront();
  });

  test("only messages that can be read count as unread, and the last one stays in the list", async () => {
    const first = await post(room, "read on here");
    const second = await post(room, "the last word");
    await change(room, "edit", first, { text: "read on from here" });
    await choose("read on from here", "Mark unread from here");
    await open("Elsewhere");
    const count = listed("Board").locator(".count");
    await shows(count, "2 unread");
    const regretted = await post(room, "regretted");
    await shows(count, "3 unread");
    await change(room, "deletion", regretted);
    await shows(count, "2 unread");
    await post(room, "the very last word");
    for (const emoji of [..."😀😁😂😃😄😅😆😉😊😋😎😍"]) await change(room, "reaction", second, { emoji });
    await listed("Board").getByText("the very last word").waitFor({ state: "attached" });
    await ada.page.reload();
    await ada.ready();
    await listed("Board").getByText("the very last word").waitFor({ state: "attached" });
    await shows(count, "3 unread");
  });

  test("a new display name shows at once", async () => {
    await open("Board");
    await ada.stored(/./).getByText("grace", { exact: true }).first().waitFor();
    await grace.rest.changeMe({ display_name: "Admiral" });
    await ada.stored(/./).getByText("Admiral", { exact: true }).first().waitFor();
    await listed("Admiral").waitFor();
    await grace.rest.changeMe({ display_name: "grace" });
  });
});

describe("reading", () => {
  let room: Id;
  beforeAll(async () => void (room = await newRoom("غرفة الفريق")));

  test("Arabic names stand beside their signs, and no button covers the beginning of Arabic texts", async () => {
    const textBox = (element: Locator) =>
      element.evaluate((one) => {
        const range = document.createRange();
        range.selectNodeContents(one);
        return range.getBoundingClientRect().toJSON() as DOMRect;
      });
    const title = ada.page.getByRole("heading", { level: 1 });
    expect((await textBox(title)).left - (await box(title)).x).toBeLessThan(2);
    await post(room, "first");
    await post(room, "مرحبا بالجميع");
    await ada.stored("مرحبا").hover();
    const tools = await box(ada.stored("مرحبا").locator(".tools"));
    expect(tools.x + tools.width).toBeLessThan((await textBox(ada.stored("مرحبا").locator(".text p"))).left);
  });

  test("both hearts are one reaction, and copied messages have no buttons", async () => {
    const seq = await post(room, "lovely");
    await linus.rest.join(room);
    await change(room, "reaction", seq, { emoji: "❤" });
    await linus.rest.post(room, { kind: "reaction", target: seq, body: { emoji: "❤️" } });
    await shows(ada.stored("lovely").getByRole("listitem"), "❤️ 2");
    await ada.stored("lovely").hover();
    await ada.stored("lovely").locator(".tools").waitFor();
    const copied = await ada.page.locator(".rows").evaluate((rows) => {
      getSelection()!.selectAllChildren(rows);
      return getSelection()!.toString();
    });
    expect(copied).toMatch(/grace[^]*first[^]*lovely/);
    expect(copied).not.toMatch(/👍|❤/);
  });

  test("a long touch shows who has reacted, and adds no reaction", async () => {
    const reaction = ada.stored("lovely").getByRole("button", { name: "❤️ 2" });
    await reaction.dispatchEvent("pointerdown", { pointerType: "touch" });
    await ada.page.getByRole("dialog", { name: "Reactions" }).getByText("grace, linus").waitFor();
    await reaction.dispatchEvent("pointerup", { pointerType: "touch" });
    await reaction.dispatchEvent("click");
    await ada.isAccessible("who has reacted");
    await ada.page.keyboard.press("Escape");
    await ada.say("afterwards");
    await ada.hears("afterwards");
    expect(await reaction.getAttribute("aria-pressed")).toBe("false");
  });
});

test("with forced colours one sees what is chosen and where the focus is, and German keys have German names", async () => {
  const person = await (await Person.arrive("contrast", server.page, { forcedColors: true })).register();
  try {
    const { page } = person;
    const style = (element: Locator, name: string) => element.evaluate((one, name) => getComputedStyle(one).getPropertyValue(name), name);
    const differs = async (chosen: Locator, other: Locator) =>
      expect(await style(chosen, "background-color")).not.toBe(await style(other, "background-color"));
    await person.createRoom("Black");
    await person.createRoom("White");
    await differs(page.getByRole("link", { name: "White" }), page.getByRole("link", { name: "Black" }));
    await field(page).fill(":smil");
    await differs(page.getByRole("option").first(), page.getByRole("option").last());
    expect(await style(page.locator(".composer .box"), "outline-style")).toBe("solid");
    await person.shot("forced-colours");
    await page.keyboard.press("Control+k");
    await differs(page.getByRole("dialog").getByRole("option").first(), page.getByRole("dialog").getByRole("option").last());
    expect(await style(page.getByRole("searchbox"), "outline-style")).toBe("solid");
    await page.getByRole("option", { name: "Settings" }).click();
    await page.getByRole("tab", { name: "Appearance" }).click();
    await page.getByLabel("Language").selectOption("de");
    await page.getByText("Strg K").waitFor();
  } finally {
    await person.leave();
  }
});

test("an open room follows a mute on another device, and the erasure of an author", async () => {
  const room = await newRoom("Watched");
  const [phone, eve] = [new Rookery({ server: server.url }), await connectUser(server, "eve")];
  onTestFinished(() => [phone, eve].forEach((client) => client.close()));
  await eve.rest.join(room);
  await eve.rest.post(room, { kind: "message", body: { text: "My address" } });
  await ada.stored("My address").getByText("eve").first().waitFor();
  await phone.signIn("ada", PASSWORD);
  await phone.rest.setRoomNotifications(room, { level: "nothing", muted_until: null });
  await sidebar()
    .getByRole("link", { name: /^Watched.*No notifications/ })
    .waitFor();
  server.admin(["erase-user", "eve", "--yes"]);
  await ada.stored("My address").waitFor({ state: "detached" });
});
