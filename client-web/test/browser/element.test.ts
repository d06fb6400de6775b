/** `<rookery-chat>` and `<rookery-inbox>` in the page of another product. The tests share a server and a browser, and each has its own rooms. */
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { json } from "node:stream/consumers";
import { Rookery } from "@rookery/sdk";
import type { BackendEvent } from "@rookery/sdk/backend";
import type { Locator, Page } from "playwright-core";
import { afterAll, afterEach, beforeAll, expect, onTestFinished, test } from "vitest";
import type { CallError, Options, Sent } from "../../app/src/embed/contract.js";
import { releasedStorage } from "../released.js";
import { Server, until, WITHOUT_LIMITS } from "../server.js";
import { HostPage } from "./hostpage.js";
import { isFirefox, Person } from "./person.js";

interface Chat extends HTMLElement, Options {
  unread: number;
  token: () => string;
  restart(): void;
  send(text: unknown, options?: { room?: string; data?: unknown }): Promise<Sent>;
  prefill(text: string, options?: { room?: string }): Promise<boolean>;
}
type Heard = { type: string } & Record<string, unknown>;

const PNG = Buffer.from("iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAYAAAAfFcSJAAAADUlEQVR42mP8z8BQDwAEhQGAhKmMIQAAAABJRU5ErkJggg==", "base64");
let shop: HostPage;
let server: Server;
let person: Person;
let page: Page;

beforeAll(async () => {
  shop = await new HostPage().listen();
  server = await (
    await new Server({ ...WITHOUT_LIMITS, ROOKERY__LISTEN__ORIGINS: shop.url, ROOKERY__WEBHOOKS__ALLOWED_NETWORKS: "127.0.0.1/32" }).start()
  ).serveDist();
  shop.use(server);
  await shop.call("PUT", "users/sam", { name: "Sam", picture: `${shop.url}/picture.svg` });
  for (const [user, name] of [
    ["ada", "Ada"],
    ["bob", "Bob"],
  ])
    await shop.call("PUT", `users/${user}`, { name });
  person = await Person.arrive("ada", shop.url);
  page = person.page;
  await page.addInitScript(() => {
    const heard: object[] = [];
    Object.assign(window, { heard });
    for (const type of [
      "rookery-message",
      "rookery-unread",
      "rookery-error",
      "rookery-edit",
      "rookery-room",
      "rookery-user",
      "rookery-open",
      "keydown",
    ]) {
      addEventListener(type, (event) => heard.push({ type, ...(event instanceof CustomEvent && event.detail) }));
    }
  });
});

afterEach(() => {
  shop.user = "ada";
  expect(person.complaints.splice(0)).toEqual([]);
});

afterAll(async () => {
  await person.leave();
  await server.stop();
  shop.close();
});

const chat = (): Locator => page.locator("rookery-chat").first();
const field = (within = chat()): Locator => within.getByRole("textbox");
const heard = (type: string) =>
  page.evaluate((type) => (window as unknown as { heard: Heard[] }).heard.filter((one) => one.type === type), type);
const createRoom = (room: string, members = ["ada", "sam"]) => shop.call("PUT", `rooms/${room}`, { name: `Order ${room}`, members });

async function visit(room: string): Promise<void> {
  await page.goto(`${shop.url}/?room=${room}#details`);
  await field().waitFor();
}

async function say(text: string, within = chat()): Promise<void> {
  await field(within).fill(text);
  await field(within).press("Enter");
  await within.locator("article[data-seq]").filter({ hasText: text }).waitFor();
}

async function act(text: string, button: string): Promise<void> {
  await person.stored(text).first().hover();
  await chat().getByRole("button", { name: button, exact: true }).click();
}

test("the element has a width in a flex row and in a dialog, and shrinks where there is less space", async () => {
  await createRoom("width");
  await visit("width");
  const widths = await chat().evaluate((element) =>
    ["display: flex", "width: fit-content", "width: fit-content; max-width: 300px"].map((style) => {
      element.parentElement!.style.cssText = style;
      return element.getBoundingClientRect().width;
    }),
  );
  expect(widths).toEqual([402, 402, 300]);
});

test("a customer mentions others by their display names", async () => {
  for (const [user, name] of [
    ["tutor", "Samira Tutor"],
    ["li", "李明"],
  ])
    await shop.call("PUT", `users/${user}`, { name });
  await createRoom("course", ["ada", "tutor", "li"]);
  await visit("course");
  for (const [typed, name] of [
    ["@Sam", "Samira Tutor"],
    ["@李", "李明"],
  ] as const) {
    await field().pressSequentially(typed);
    await chat().getByRole("option", { name }).click();
  }
  expect(await field().inputValue()).toBe("@samira.tutor @李明 ");
  await field().press("Enter");
  await person.stored("@Samira Tutor @李明").waitFor();
  await field().press("ArrowUp");
  expect(await field().inputValue()).toBe("@samira.tutor @李明");
  for (const user of ["tutor", "li"]) {
    await expect.poll(() => shop.call("GET", `users/${user}/unread`), { timeout: 20_000 }).toMatchObject({ items: [{ mentions: 1 }] });
  }
});

test("a customer votes in a poll, and writes across the element's width", async () => {
  await createRoom("poll");
  const sam = new Rookery({ server: server.url, token: () => shop.token("sam") });
  onTestFinished(() => sam.close());
  await sam.start();
  const { id } = sam.rooms.find(({ external_id }) => external_id === "poll")!;
  await sam.rest.post(id, { kind: "message", body: { text: "When shall we deliver?\n1️⃣ Monday morning\n2️⃣ Tuesday", poll: {} } });
  await visit("poll");
  await chat().getByRole("button", { name: "Tuesday 0 votes" }).click();
  await chat().getByRole("button", { name: "Tuesday 1 vote", pressed: true }).waitFor();
  await field().fill("Please ring twice, because the bell at the gate is hard to hear from the garden.");
  await person.shot("element-poll");
  expect((await field().boundingBox())!.width).toBeGreaterThan(0.85 * (await chat().boundingBox())!.width);
});

test("a customer is not offered to edit a message with `trusted`", async () => {
  await createRoom("paid");
  await shop.say("paid", "A question", { from: "ada" });
  await shop.say("paid", "Paid 10 euros", { from: "ada", trusted: { paid: true } });
  await visit("paid");
  await person.stored("Paid 10 euros").hover();
  await chat().getByRole("button", { name: "Reply", exact: true }).waitFor();
  expect(await chat().getByRole("button", { name: "Edit", exact: true }).count()).toBe(0);
  await field().press("ArrowUp");
  expect(await field().inputValue()).toBe("A question");
});

test("a customer writes, replies, reacts, edits and sends a picture, and the page stays as it is", async () => {
  await createRoom("1");
  await shop.say("1", "Paid");
  const own = await shop.say("1", "Where is it?", { from: "ada", data: { item: 7 } });
  await shop.say("1", "On its way", { from: "sam" });
  await visit("1");
  const state = () =>
    page.evaluate(async () => ({
      href: location.href,
      title: document.title,
      history: [history.length, history.state],
      root: [...document.documentElement.attributes].map(({ name, value }) => name + value),
      styles: document.styleSheets.length + document.adoptedStyleSheets.length,
      workers: (await navigator.serviceWorker.getRegistrations()).length,
      kept: localStorage.length,
    }));
  const before = await state();
  expect(before).toMatchObject({ title: "Shop", root: ["langen"], styles: 1, workers: 0, kept: 0 });
  await person.hears("On its way");
  await page.keyboard.press("x");
  expect(await page.evaluate(() => document.activeElement?.tagName)).toBe("BODY");
  await chat().locator('img[src$="/picture.svg"]').waitFor();
  expect(await chat().locator("article.system").allInnerTexts()).toEqual([expect.stringContaining("Paid")]);

  await act("On its way", "Reply");
  await field().pressSequentially("/ok @");
  expect(await heard("keydown")).toHaveLength(1);
  await chat().getByRole("option").first().waitFor();
  expect(await chat().getByRole("listbox").innerText()).not.toContain("zz-");
  await say("/thanks");
  await chat()
    .getByRole("link", { name: /On its way/ })
    .click();
  await chat().locator("article.found").waitFor();

  await act("On its way", "React");
  await chat().getByRole("dialog").getByRole("button", { name: "🎉" }).click();
  await chat().getByRole("button", { name: "🎉 1" }).waitFor();
  await act("Where is it?", "Edit");
  await say("Where is my lamp?");
  const { items } = await shop.call<{ items: { type: string }[] }>("GET", "rooms/1/entries");
  expect(items.find(({ type }) => type === "edit")).toMatchObject({ target: own, body: { text: "Where is my lamp?", data: { item: 7 } } });

  await chat().locator("input[type=file]").setInputFiles({ name: "lamp.png", mimeType: "image/png", buffer: PNG });
  await chat().locator("form").getByText("lamp.png").or(chat().locator("form img")).first().waitFor();
  await say("This one");
  await chat()
    .getByRole("button", { name: /lamp.png/ })
    .click();
  await until(
    () =>
      chat()
        .getByRole("dialog")
        .locator("img")
        .last()
        .evaluate((image: HTMLImageElement) => image.naturalWidth),
    "the picture",
  );
  await page.keyboard.press("Escape");
  await chat().getByRole("dialog").waitFor({ state: "detached" });
  await person.isAccessible("the element");
  expect(await state()).toEqual(before);
});

test("it follows the page's colours and language, and counts what arrives while it is hidden", async () => {
  await createRoom("2");
  await shop.say("2", "Hello", { from: "sam" });
  await visit("2");
  await person.hears("Hello");
  const colour = () =>
    person
      .stored("Hello")
      .getByText("Hello")
      .evaluate((text) => getComputedStyle(text).color);
  expect(await colour()).toBe("rgb(43, 38, 32)");
  await page.evaluate(() => {
    document.body.className = "dark";
    document.documentElement.lang = "de-CH";
  });
  await until(async () => (await colour()) === "rgb(232, 234, 240)", "the dark theme");
  await chat().getByRole("textbox", { name: "Nachricht schreiben" }).waitFor();

  const unread = async (count: number) => until(async () => (await heard("rookery-unread")).at(-1)?.["count"] === count, `${count} unread`);
  await unread(0);
  // The element notices in the next frame.
  await chat().evaluate(
    (element: Chat) =>
      new Promise((resolve) => {
        element.hidden = true;
        new IntersectionObserver(resolve).observe(element);
      }),
  );
  await shop.say("2", "Shipped", { trusted: { state: "shipped" } });
  await unread(1);
  await until(async () => (await heard("rookery-message")).length, "the event");
  expect(await heard("rookery-message")).toMatchObject([
    { room: "2", text: "Shipped", own: false, system: true, trusted: { state: "shipped" } },
  ]);
  expect(await chat().evaluate((element: Chat) => element.unread)).toBe(1);
  await chat().evaluate((element: Chat) => (element.hidden = false));
  await unread(0);
});

test("it survives a move, another room and its removal, and shows the next user nothing of the last", async () => {
  await createRoom("3");
  await createRoom("4", ["ada", "bob"]);
  await visit("3");
  await say("first");
  await field().fill("a draft");
  await chat().evaluate((element) => document.querySelector("#aside")!.append(element));
  await person.hears("first");
  expect(await field().inputValue()).toBe("a draft");

  await chat().evaluate((element: Chat) => (element.room = "4"));
  await chat().getByText("Order 4").waitFor();
  await say("second");
  await field().fill("Ada's secret");
  const element = (await chat().elementHandle())!;
  const addAgain = async () => {
    await element.evaluate((one) => one.remove());
    await element.evaluate((one) => document.querySelector("#aside")!.append(one));
    await person.hears("second");
  };
  await addAgain();
  expect(await field().inputValue()).toBe("Ada's secret");
  shop.user = "bob";
  await addAgain();
  expect([await field().inputValue(), await chat().locator("article.own").count()]).toEqual(["", 0]);
});

test("two elements of two users talk to each other", async () => {
  await createRoom("5");
  await visit("5");
  await page.evaluate((token) => {
    document.querySelector("#aside")!.append(Object.assign(document.createElement("rookery-chat"), { room: "5", token: () => token }));
  }, shop.token("sam"));
  const other = page.locator("rookery-chat").last();
  await say("Can I help?", other);
  await chat().locator("article:not(.own)").filter({ hasText: "Can I help?" }).waitFor();
  await field().fill("Yes");
  await other.getByText("Ada is typing…").waitFor();
});

test("it says what is wrong, and opens a room that is created later", async () => {
  const says = async (code: string, text: string | RegExp) => {
    await chat().getByRole("alert").filter({ hasText: text }).waitFor();
    expect((await heard("rookery-error")).at(-1)).toMatchObject({ code });
  };
  await page.goto(`${shop.url}/?room=6`);
  await says("no_room", 'no room "6"');
  await createRoom("6");
  await field().waitFor();
  await shop.call("DELETE", "rooms/6/members/ada");
  await says("no_room", "you are not in it");

  shop.user = null;
  await chat().evaluate((element: Chat) => element.restart());
  await says("signed_out", "Sign in to this site");
  await chat().evaluate((element: Chat, token) => void (element.token = () => token), shop.token("ada", "another key"));
  await says("token_refused", "has refused your sign-in");

  shop.user = "ada";
  await page.goto(`${shop.url.replace("localhost", "127.0.0.1")}/?room=6`);
  await says("origin_refused", "listen.origins");
  await page.goto("about:blank");
  // The browser reports the refused requests, and the SDK the refused tokens. Of a logged error, Firefox reports only the type.
  const refusal = isFirefox ? /^error: Error http\S+\/embed\/client\.js/ : /Refusal/;
  expect(
    person.complaints.splice(0).filter((text) => !/status of 40[134]|CORS|Cross-Origin|ERR_FAILED/.test(text) && !refusal.test(text)),
  ).toEqual([]);
});

test("a draft that 0.2.0 has stored is in the field", async () => {
  const { room_id: room } = await shop.call<{ room_id: string }>("PUT", "rooms/released", { members: ["ada"] });
  const { user_id: user } = await shop.call<{ user_id: string }>("GET", "users/ada");
  await visit("released");
  await page.evaluate(
    (values) => void Object.assign(sessionStorage, values),
    releasedStorage("element", { server: server.page, user, room }),
  );
  await page.reload();
  expect(await field().inputValue()).toBe("a draft of 0.2.0");
});

const hearsLast = (type: string, detail: object) =>
  expect.poll(async () => (await heard(type)).at(-1), { timeout: 20_000 }).toMatchObject(detail);

test("the page has its own texts, draws messages, and hears of each change of its data", async () => {
  await shop.call("PUT", "users/eva", { name: "Eva", trusted: { stars: 4 } });
  await createRoom("own", ["ada", "eva"]);
  await shop.say("own", "", { data: { hidden: true } });
  const seq = await shop.say("own", "", { from: "eva", data: { item: "lamp" }, trusted: { price: 10 } });
  await shop.say("own", "Bonjour", { from: "eva" });
  await visit("own");
  await chat().evaluate((element: Chat) => {
    element.lang = "fr";
    element.style.setProperty("--accent", "rgb(1, 2, 3)");
    element.texts = { writeMessage: "Écrire", conversationClosed: "Terminé", happened: { closed: "{0} a fermé" } };
    element.renderMessage = ({ data, trusted, from }, { signal }) => {
      if (!trusted) return null;
      const button = Object.assign(document.createElement("button"), {
        textContent: [data, trusted, from.trusted].flatMap((one) => Object.values(one ?? {})).join(" "),
      });
      button.style.backgroundColor = "var(--accent)";
      signal.addEventListener("abort", () => (element.dataset["dropped"] = button.textContent));
      return button;
    };
  });
  const drawn = (name: string) => chat().getByRole("button", { name, exact: true });
  await chat().getByRole("textbox", { name: "Écrire" }).waitFor();
  expect(await drawn("lamp 10 4").evaluate((one) => [getComputedStyle(one).color, getComputedStyle(one).backgroundColor])).toEqual([
    "rgb(255, 0, 0)",
    "rgb(1, 2, 3)",
  ]);
  expect(await chat().locator("article").count()).toBe(2);
  expect(await chat().locator(".head time").first().innerText()).toMatch(/^\d+:\d\d$/);

  await shop.call("PATCH", `rooms/own/entries/${seq}`, { trusted: { price: 8 } });
  await shop.call("PATCH", `rooms/own/entries/${seq}`, { data: { item: "desk" } });
  await drawn("desk 8 4").waitFor();
  await hearsLast("rookery-edit", { room: "own", seq, data: { item: "desk" }, trusted: { price: 8 } });
  for (const user of ["eva", "ada"]) {
    await shop.call("PUT", `users/${user}`, { trusted: { stars: 5 } });
    await hearsLast("rookery-user", { own: user === "ada", trusted: { stars: 5 } });
  }
  await drawn("desk 8 5").waitFor();
  expect(await chat().evaluate((element) => [element.children.length, element.dataset["dropped"]])).toEqual([1, "desk 8 4"]);

  await field().fill("a draft");
  await shop.call("PUT", "rooms/own", { archived: true });
  for (const text of ["Terminé", "The Shop a fermé"]) await chat().getByText(text).waitFor();
  await shop.call("PUT", "rooms/own", { trusted: { refunded: true } });
  await hearsLast("rookery-room", { room: "own", closed: true, trusted: { refunded: true } });
  expect(await field().count()).toBe(0);
  await shop.call("PUT", "rooms/own", { archived: false });
  expect(await field().inputValue()).toBe("a draft");
});

test("a narrow inbox marks threads as read, translates an erased user, and shows what a closed conversation has refused", async () => {
  shop.user = "lea";
  await createRoom("narrow", ["lea", "sam", "gone"]);
  await shop.say("narrow", "Goodbye", { from: "gone" });
  await shop.call("DELETE", "users/gone");
  const root = await shop.say("narrow", "Is it new?", { from: "lea" });
  await shop.say("narrow", "Almost", { from: "sam", reply_to: root, thread: true });
  const lea = new Rookery({ server: server.url, token: () => shop.token("lea") });
  onTestFinished(() => lea.close());
  await lea.start();
  const unreadThreads = async () => (await lea.rest.findFollowedThreads({ unread: true })).items.length;
  await until(async () => (await unreadThreads()) === 1, "the unread thread");

  await page.goto(`${shop.url}/`);
  // Browsers report a socket that is closed while it connects.
  await person.ready();
  const inbox = page.locator("rookery-inbox");
  await inbox.evaluate((element) => {
    const narrow = Object.assign(element.cloneNode() as Chat, { room: "narrow" });
    narrow.style.width = "375px";
    element.replaceWith(narrow);
  });
  await until(async () => (await unreadThreads()) === 0, "the thread's read mark");
  expect((await field(inbox).boundingBox())!.height).toBeLessThan(50);

  // The message is held until the conversation is closed.
  await page.evaluate(() => {
    const { send } = WebSocket.prototype;
    WebSocket.prototype.send = function (frame) {
      if (String(frame).includes("Too late") && !("release" in window)) Object.assign(window, { release: () => send.call(this, frame) });
      else send.call(this, frame);
    };
  });
  await field(inbox).fill("Too late");
  await field(inbox).press("Enter");
  await inbox.getByRole("button", { name: "Back to the conversations" }).click();
  await until(() => page.evaluate(() => "release" in window), "the held message");
  await shop.call("PUT", "rooms/narrow", { archived: true });
  await page.evaluate(() => (window as unknown as { release(): void }).release());
  await inbox.getByRole("button", { name: /Closed.*Message not sent/ }).waitFor();
  await person.shot("inbox-unsent");
  await inbox.getByText("Message not sent").click();
  const refusal = inbox.getByRole("alert").filter({ hasText: "Not sent. The conversation had been closed." });
  await refusal.waitFor();
  expect(await refusal.getByRole("button").allTextContents()).toEqual(["Discard"]);
  await shop.call("PUT", "rooms/narrow", { archived: false });
  await refusal.getByRole("button", { name: "Send again" }).click();
  await inbox
    .locator("[part=list]")
    .getByText(/You: .?Too late/)
    .waitFor({ state: "attached" });

  await inbox.evaluate((element: Chat) => (element.lang = "de"));
  await inbox.getByText("(gelöscht)").last().waitFor();
});

async function connect(user: string): Promise<Rookery> {
  const client = new Rookery({ server: server.url, token: () => shop.token(user) });
  onTestFinished(() => client.close());
  await client.start();
  await until(() => client.connection.state === "ready", "the connection");
  return client;
}

async function chooseInHeader(item: string | RegExp, within = chat()): Promise<void> {
  await within.getByRole("button", { name: "Conversation options" }).click();
  await within.getByRole("menuitem", { name: item }).click();
}

/** Adds an element with a connection of its own, which stands for another device of the user. */
const addDevice = (room: string) =>
  page.evaluate((room) => {
    document.querySelector("#aside")!.append(Object.assign(document.createElement("rookery-chat"), { room, tokenUrl: "/token" }));
  }, room);

test("a customer blocks the other party on all devices, gets nothing more of them, and unblocks them", async () => {
  shop.user = "mia";
  await shop.call("PUT", "users/rex", { name: "Rex" });
  for (const room of ["bike", "lamp"]) await createRoom(room, ["mia", "rex"]);
  const rex = await connect("rex");
  const bike = rex.externalRoom("bike")!.id;
  const question = await shop.say("bike", "Is it new?", { from: "mia" });
  const insult = await shop.say("bike", "First insult", { from: "rex" });
  await shop.say("bike", "Be polite", { from: "mia", reply_to: insult });
  await shop.say("lamp", "Order placed");
  await page.goto(`${shop.url}/`);
  const inbox = page.locator("rookery-inbox");
  const lamp = inbox.getByRole("button", { name: /Order lamp/ });
  await lamp.filter({ hasText: "1 unread" }).waitFor();
  await addDevice("bike");
  await chat().getByText("First insult").first().hover();
  await chat().getByRole("button", { name: "More", exact: true }).click();
  await chat()
    .getByRole("menuitem", { name: /Block .?Rex/ })
    .waitFor();
  await chat()
    .getByRole("menuitem", { name: /Report/ })
    .click();
  await chat()
    .getByRole("checkbox", { name: /Also block/ })
    .check();
  await person.shot("element-report");
  await chat().getByRole("button", { name: "Report", exact: true }).click();
  await chat()
    .getByText(/You have blocked .?Rex/)
    .waitFor();
  await inbox.getByRole("button", { name: /Order bike/ }).click();
  await inbox.getByText(/You have blocked .?Rex/).waitFor();

  await rex.rest.post(bike, { kind: "reaction", target: question, body: { emoji: "🤡" } });
  await rex.rest.post(bike, { kind: "edit", target: insult, body: { text: "Edited insult" } });
  await shop.say("bike", "Threaded insult", { from: "rex", reply_to: question, thread: true });
  await shop.say("lamp", "Hidden insult", { from: "rex" });
  await shop.say("lamp", "Order shipped");
  await shop.say("lamp", "Last insult", { from: "rex" });
  await shop.say("bike", "The end");
  const showsNothingOfRex = async () => {
    await inbox.getByRole("log").getByText("The end").waitFor();
    await lamp.filter({ hasText: /Order shipped\s*2 unread/ }).waitFor();
    await expect.poll(() => inbox.evaluate((element: Chat) => element.unread), { timeout: 20_000 }).toBe(2);
    expect(await page.getByText(/insult|🤡/).count()).toBe(0);
    expect(JSON.stringify([await heard("rookery-message"), await heard("rookery-edit")])).not.toContain("insult");
  };
  await showsNothingOfRex();
  await page.reload();
  await inbox.getByRole("button", { name: /Order bike/ }).click();
  await showsNothingOfRex();
  await person.isAccessible("a conversation with a blocked user");
  await person.shot("element-blocked");

  await addDevice("bike");
  await chat().getByRole("button", { name: "Unblock" }).click();
  await inbox.getByText("Threaded insult").waitFor();
  await lamp.filter({ hasText: /Last insult\s*4 unread/ }).waitFor();
  await chooseInHeader(/Block .?Rex/);
  await chat().getByRole("dialog").getByRole("button", { name: "Block", exact: true }).click();
  await showsNothingOfRex();
  await chooseInHeader("Blocked people", inbox);
  await inbox.getByRole("dialog").getByRole("button", { name: "Unblock" }).click();
  await chat().getByText("Threaded insult").waitFor();
});

test("a block that was made while the element was offline applies to the messages that it has missed", async () => {
  shop.user = "ivy";
  await shop.call("PUT", "users/rex", { name: "Rex" });
  await createRoom("vase", ["ivy", "rex"]);
  const [ivy, rex] = [await connect("ivy"), await connect("rex")];
  await shop.say("vase", "Order placed");
  await page.goto(`${shop.url}/`);
  await addDevice("vase");
  await chat().getByText("Order placed").waitFor();
  // The next frame ends its connection, and the following connection waits with its `identify`.
  const held = await page.evaluateHandle(() => {
    const [{ send }, frames] = [WebSocket.prototype, [] as (() => void)[]];
    WebSocket.prototype.send = function (data) {
      if (String(data).includes('"identify"')) frames.push(() => send.call(this, data));
      else this.close();
    };
    return { frames, restore: () => (WebSocket.prototype.send = send) };
  });
  await field().pressSequentially("Hi");
  await until(() => held.evaluate(({ frames }) => frames.length), "the next connection");
  await ivy.rest.block(rex.me);
  await shop.say("vase", "Missed insult", { from: "rex" });
  await shop.say("vase", "Order shipped");
  await held.evaluate(({ frames, restore }) => (restore(), frames.forEach((release) => release())));
  await expect.poll(async () => JSON.stringify(await heard("rookery-message")), { timeout: 20_000 }).toContain("Order shipped");
  expect(JSON.stringify(await heard("rookery-message"))).not.toContain("insult");
  expect((await heard("rookery-unread")).filter(({ count }) => Number(count) > 1)).toEqual([]);
  await field().fill("");
});

test("a muted conversation is muted on all devices, and causes no `unread` event", async () => {
  shop.user = "noa";
  for (const room of ["loud", "quiet"]) await createRoom(room, ["noa", "sam"]);
  await shop.call("PUT", "settings", { unread_after_s: 1 });
  onTestFinished(async () => void (await shop.call("PUT", "settings", { unread_after_s: 60 })));
  await page.goto(`${shop.url}/`);
  const inbox = page.locator("rookery-inbox");
  const sign = inbox.getByRole("button", { name: /Order quiet/ }).getByRole("img", { name: "Muted" });
  await inbox.getByText("Order quiet").waitFor();
  await addDevice("quiet");
  await chooseInHeader("Mute conversation");
  await sign.waitFor();
  await chat().evaluate((element) => element.remove());

  let cursor = "";
  const notified: string[] = [];
  const hearsOf = (text: string) =>
    until(async () => {
      const feed = await shop.call<{ events: BackendEvent[]; cursor: string }>(
        "GET",
        `feed?wait=1${cursor && `&after=${encodeURIComponent(cursor)}`}`,
      );
      cursor = feed.cursor;
      notified.push(...feed.events.filter(({ type, user }) => type === "unread" && user === "noa").map(({ body }) => String(body?.text)));
      return notified.includes(text);
    }, `the event for "${text}"`);
  await shop.say("quiet", "Psst", { from: "sam" });
  await hearsLast("rookery-message", { text: "Psst", muted: true });
  await shop.say("loud", "Hello", { from: "sam" });
  await hearsLast("rookery-message", { text: "Hello", muted: false });
  await hearsOf("Hello");
  await page.reload();
  await sign.waitFor();
  await person.shot("element-muted");

  await inbox.getByText("Order quiet").click();
  await chooseInHeader("Unmute conversation", inbox);
  await sign.waitFor({ state: "detached" });
  await page.goto("about:blank");
  await shop.say("quiet", "Again", { from: "sam" });
  await hearsOf("Again");
  expect(notified).toEqual(["Hello", "Again"]);
});

test("a mute that can't be sent shows at once, and reaches the server after a reload", async () => {
  shop.user = "uma";
  await createRoom("lamp", ["uma"]);
  const uma = await connect("uma");
  await page.goto(`${shop.url}/`);
  await addDevice("lamp");
  await field().waitFor();
  person.networkMayFail = true;
  await page.route("**/v1/rooms/*/notifications", (route) => route.abort());
  const failed = page.waitForEvent("requestfailed", (request) => request.url().endsWith("/notifications"));
  await chooseInHeader("Mute conversation");
  await chat().getByRole("img", { name: "Muted" }).waitFor();
  await failed;
  await page.goto("about:blank");
  await page.unroute("**/v1/rooms/*/notifications");
  expect((await uma.rest.notifications()).rooms).toEqual([]);
  await page.goto(`${shop.url}/`);
  await expect.poll(async () => (await uma.rest.notifications()).rooms, { timeout: 20_000 }).toMatchObject([{ level: "nothing" }]);
});

test("the page sends and prefills, also before the element has connected, and learns the hook's verdict", async () => {
  for (const room of ["ask", "other"]) await createRoom(room);
  const hook = createServer(async (request, response) => {
    const { text } = (await json(request)) as { text: string };
    response.end(JSON.stringify({ action: ["replace", "reject"].includes(text) ? text : "accept", text: "***", reason: "No numbers" }));
  }).listen(0, "127.0.0.1");
  await once(hook, "listening");
  await shop.call("PUT", "message-hook", { url: `http://127.0.0.1:${(hook.address() as AddressInfo).port}/`, timeout_ms: 3_000 });
  onTestFinished(async () => void (await shop.call("DELETE", "message-hook").finally(() => hook.close())));
  await visit("other");
  const early = await chat().evaluate((old) => {
    const element = document.createElement("rookery-chat") as Chat;
    const calls = Promise.all([element.send("One", { data: { item: 7 } }), element.send("Two"), element.prefill("About the bike")]);
    old.replaceWith(Object.assign(element, { room: "ask", tokenUrl: "/token" }));
    return calls;
  });
  expect(early).toMatchObject([{ room: "ask", text: "One", verdict: "accepted" }, { seq: early[0].seq + 1 }, true]);
  expect((await shop.call<{ items: unknown[] }>("GET", "rooms/ask/timeline")).items).toMatchObject([
    { body: { text: "One", data: { item: 7 } } },
    { body: { text: "Two" } },
  ]);

  const prefill = (text: string) => chat().evaluate((element: Chat, text) => element.prefill(text), text);
  const send = (text: unknown, options = {}) =>
    chat().evaluate(
      (element: Chat, { text, options }) => element.send(text, options).catch(({ code, reason }: CallError) => ({ code, reason })),
      { text, options },
    );
  expect([await field().inputValue(), await prefill("About the lamp"), await field().inputValue()]).toEqual([
    "About the bike",
    true,
    "About the lamp",
  ]);
  await field().fill("My own words");
  expect(await prefill("About the bike")).toBe(false);
  expect(await send("replace")).toMatchObject({ verdict: "replaced", text: "***", reason: "No numbers" });
  expect(await send("replace", { room: "other" })).toMatchObject({ room: "other", verdict: "replaced" });
  expect(await send("reject")).toEqual({ code: "rejected", reason: "No numbers" });
  expect(await field().inputValue()).toBe("My own words");
  await shop.call("PUT", "rooms/ask", { archived: true });
  await chat().getByText("This conversation is closed.").waitFor();
  const failures = [
    await send("Late"),
    await send(" "),
    await send(7),
    await send("x".repeat(20_000), { room: "other" }),
    await send("Hi", { room: "missing" }),
  ];
  expect(failures).toMatchObject(["closed", "invalid", "invalid", "too_large", "no_room"].map((code) => ({ code })));
  await chat().getByRole("button", { name: "Discard" }).click();

  shop.user = null;
  expect(
    await chat().evaluate((element: Chat) => (element.restart(), element.send("Who am I?").catch(({ code }: CallError) => code))),
  ).toBe("signed_out");
  // The element would go on asking for a token during the next test.
  await page.goto("about:blank");
  expect(person.complaints.splice(0).filter((text) => !/status of 40[134]/.test(text))).toEqual([]);
});

test("a bot is labelled, names a conversation only without a person, and can't be blocked", async () => {
  shop.user = "oda";
  await shop.call("PUT", "users/robin", { name: "Robin", bot: true });
  await shop.call("PUT", "settings", { read_receipts: true });
  await createRoom("help", ["oda", "robin"]);
  await shop.say("help", "Hello?", { from: "oda" });
  await shop.say("help", "How can I help?", { from: "robin" });
  await page.goto(`${shop.url}/`);
  const inbox = page.locator("rookery-inbox");
  await inbox.getByRole("button", { name: /Robin.* \(Bot\)/ }).click();
  await inbox.getByRole("article", { name: /^Robin, Bot/ }).waitFor();
  await shop.call("PUT", "rooms/help/members/sam", {});
  await shop.say("help", "I take over", { from: "sam" });
  await inbox.getByText(/^Read by .?Sam.?$/).waitFor();
  await inbox
    .locator("[part=header]")
    .getByText(/^.?Sam.?$/)
    .waitFor();
  await inbox.getByRole("button", { name: "Conversation options" }).click();
  await expect.poll(() => inbox.getByRole("menuitem", { name: /^Block / }).allTextContents()).toEqual([expect.stringContaining("Sam")]);
  await person.shot("element-bot");
});

test("an inbox loads its conversations in pages, finds and follows the others, and fits a phone", async () => {
  const count = process.env["ROOKERY_TEST_LONG"] ? 2_000 : 104;
  shop.user = "kim";
  for (const room of ["oldest", "older", "old"]) await createRoom(room, ["kim", "sam"]);
  for (let at = 3; at < count; at += 10)
    await Promise.all(Array.from({ length: Math.min(10, count - at) }, (_, more) => createRoom(`k${at + more}`, ["kim", "bob"])));
  await page.goto(`${shop.url}/`);
  const inbox = page.locator("rookery-inbox");
  const rows = inbox.locator("[part=list] li button:visible");
  await rows.first().getByText("Bob").waitFor();
  expect(await rows.count()).toBe(100);

  await shop.say("old", "Still there?", { from: "sam" });
  await rows
    .first()
    .filter({ hasText: /Sam.*Order old.*Still there\?.*1 unread/ })
    .locator('img[src$="/picture.svg"]')
    .waitFor();
  await hearsLast("rookery-message", { room: "old", text: "Still there?" });
  await hearsLast("rookery-unread", { count: 1 });
  await inbox.getByRole("button", { name: "Unread", exact: true }).click();
  await rows.click();
  await hearsLast("rookery-unread", { count: 0 });
  await say("Yes", inbox);
  await shop.call("PUT", "rooms/old/members/bob", {});
  await rows.filter({ hasText: /Bob.*You: Yes/ }).waitFor();
  await inbox.getByRole("button", { name: "Unread", exact: true }).click();
  await person.shot("inbox-element");

  await inbox.evaluate((element: Chat) => (element.room = "older"));
  await inbox.locator("[part=header]").getByText("Order older").waitFor();
  await shop.call("PUT", "rooms/oldest", { archived: true });
  await inbox.evaluate((element) => (element.style.width = "360px"));
  await inbox.getByRole("button", { name: "Back to the conversations" }).click();
  await inbox.getByRole("searchbox").fill("OLDEST");
  await rows.filter({ hasText: "Closed" }).press("Enter");
  await inbox.getByText("This conversation is closed.").waitFor();
  expect([await inbox.getAttribute("room"), await rows.count()]).toEqual(["oldest", 0]);
  await person.isAccessible("the narrow inbox");
  await page.keyboard.press("Enter");
  await rows.and(page.locator(":focus")).waitFor();
  expect((await heard("rookery-open")).map(({ room }) => room)).toEqual(["old", "", "oldest", ""]);

  await inbox.getByRole("searchbox").fill("");
  for (let shown = 100; shown < count; shown = await rows.count()) {
    await rows.first().press("End");
    await rows.nth(shown).waitFor();
  }
  await rows.last().click();
  shop.user = "newcomer";
  await inbox.evaluate((element: Chat) => element.restart());
  await inbox.getByText("No conversations yet").waitFor();
  await shop.say("older", "Can anybody help?", { from: "sam" });
  await shop.call("PUT", "rooms/older/members/newcomer", { unread: true });
  await rows.filter({ hasText: /Can anybody help\?.*1 unread/ }).waitFor();
}, 600_000);
