/**
 * Encrypted rooms, as one story: each test goes on where the one before has ended. `ROOKERY_TEST_LONG=1` adds the rarer paths, the checks
 * of accessibility, and screenshots; Firefox always has them.
 */
import { Rookery } from "@rookery/sdk";
import type { Locator, Page } from "playwright-core";
import { afterAll, afterEach, beforeAll, expect, test } from "vitest";
import { Server, until, WITHOUT_LIMITS } from "../server.js";
import { connectUser, fill, PASSWORD } from "../users.js";
import type { Options } from "./driver.js";
import {
  compareNumbers,
  confirmDevice,
  createRoomToEncrypt,
  dialog,
  ENCRYPT,
  invite,
  letIn,
  makeNewKeys,
  openRoom,
  press,
  saveCode,
  setUp,
  signIn,
  signOutLostDevice,
  switchOn,
  unlockWithCode,
  unlockWithDevice,
} from "./encrypting.js";
import { isFirefox, Person } from "./person.js";

const isLong = isFirefox || !!process.env["ROOKERY_TEST_LONG"];
const longTest = test.runIf(isLong);
/** Browsers report each refused request: lost races for a commit, and the last requests of a device that was signed out. */
const EXPECTED = /status of 409.*\/(group|keys)|status of 401/;

let server: Server;
let ada: Person, grace: Person, phone: Person;
let room: string, plainRoom: string, code: string;
const people: Person[] = [];
/** All requests and frames of the browsers. The word "secret" must not be in them. */
const sent: string[] = [];

beforeAll(async () => {
  server = await (await new Server(WITHOUT_LIMITS).start()).serveDist();
  [ada, grace, phone] = await Promise.all([arrive("ada"), arrive("grace", { dark: true }), arrive("grace", { phone: true })]);
  await Promise.all([ada.register(), grace.register()]);
});
afterAll(async () => {
  await Promise.all(people.map((person) => person.leave()));
  await server.stop();
});
afterEach(async ({ task }) => {
  if (task.result?.state === "fail")
    for (const [name, person] of Object.entries({ ada, grace, phone })) await person.shot(`failed-encryption-${name}`);
  expect(people.flatMap((person) => person.complaints.splice(0)).filter((text) => !EXPECTED.test(text))).toEqual([]);
  expect(sent.filter((text) => /secret|🦉/.test(text))).toEqual([]);
});

async function arrive(name: string, options?: Options): Promise<Person> {
  const person = await Person.arrive(name, server.page, { fullBrowser: true, ...options });
  person.context.on("request", (request) => sent.push(`${request.url()} ${request.postData()}`));
  person.page.on("websocket", (socket) => socket.on("framesent", ({ payload }) => sent.push(String(payload))));
  people.push(person);
  return person;
}

const sees = ({ page }: Person, text: string) => page.getByText(text).first().waitFor();

async function look(person: Person, text: string, name: string): Promise<void> {
  await sees(person, text);
  if (!isLong) return;
  await person.isAccessible(name);
  await person.shot(`encryption-${name}`);
}

async function choose(person: Person, message: string, item: RegExp): Promise<void> {
  await person.stored(message).first().hover();
  await press(person.stored(message), "More");
  await person.page.getByRole("menuitem", { name: item }).click();
}

/** All that a page has in `localStorage`, and the records in IndexedDB with the names of their databases. `removals` has only hashes. */
const storedBy = (page: Page): Promise<string> =>
  page.evaluate(async () => {
    const result = <T>(request: IDBRequest<T>) => new Promise<T>((resolve) => (request.onsuccess = () => resolve(request.result)));
    const all: unknown[] = Object.entries(localStorage);
    for (const { name } of await indexedDB.databases()) {
      const database = await result(indexedDB.open(name!));
      for (const table of database.objectStoreNames) {
        const store = database.transaction(table).objectStore(table);
        const [keys, records] = await Promise.all([result(store.getAllKeys()), result(store.getAll())]);
        all.push(
          records.map((record, at) => (String(keys[at]).endsWith(",removals") ? "removals" : [name, ArrayBuffer.isView(record) || record])),
        );
      }
      database.close();
    }
    return JSON.stringify(all);
  });

async function signOutLast(person: Person): Promise<void> {
  await person.page.evaluate(() => (location.hash = "#/"));
  await person.openSettings();
  await press(person.page, "Sign out");
  await look(person, "none of your devices can read", "last-device");
  await press(dialog(person, "Do you have your recovery code?"), "Sign out");
  await person.page.getByLabel("Password", { exact: true }).waitFor();
}

test("without encrypted rooms, neither the page nor its service worker loads anything for them", async () => {
  plainRoom = await ada.createRoom("Yard");
  await ada.say("Hello");
  await ada.hears("Hello");
  const worker = await (await fetch(`${server.page}/sw.js`)).text();
  expect([...sent, worker].filter((text) => /assets\/encryption|\.wasm|\/me\/keys/.test(text))).toEqual([]);
});

test("a room is encrypted after its limits were shown, and an invited person reads all of it", async () => {
  room = await createRoomToEncrypt(ada, "Vault");
  await look(ada, "no outside expert has checked", "switch-on");
  expect(await dialog(ada, ENCRYPT).getByRole("listitem").count()).toBe(3);
  await ada.page.getByText("What else changes").click();
  await sees(ada, "This web app comes from the server");
  await switchOn(ada);
  await look(ada, "Your recovery code", "code");
  await saveCode(ada);
  await ada.say("secret plan for @secretary at https://secret.invalid/");
  await ada.hears("secret plan");
  await invite(ada, "grace");
  await sees(ada, "Not set up for encryption yet");
  const adasPage = ada.page.url();
  await ada.page.goto("about:blank");
  await openRoom(grace, room, true);
  await look(grace, "set up encryption once", "invited");
  code = await setUp(grace);
  await look(grace, "You are waiting for", "first-wait");
  expect(await grace.page.getByRole("button", { name: /Restart|Nobody can/ }).count()).toBe(0);
  await ada.page.goto(adasPage);
  await grace.hears("secret plan");
  await grace.say("secret answer");
  await ada.hears("secret answer");
  await ada.page.getByRole("link", { name: /Vault.*Encrypted/ }).waitFor();
  await look(ada, "switched on encryption", "room");
});

test("sending takes one write and waits for no lock, unless another tab has changed the keys", async () => {
  const { page } = grace;
  await page.evaluate(() => {
    const { put } = IDBObjectStore.prototype;
    sessionStorage["writes"] = "";
    IDBObjectStore.prototype.put = function (...row) {
      if (this.name === "sends") sessionStorage["writes"] += row[0].sealed ? "sealed;" : "plain;";
      return put.apply(this, row);
    };
    return new Promise<void>(
      (held) =>
        void navigator.locks.request(`rookery.keys ${localStorage["rookery.keys"]}`, () => {
          held();
          return new Promise((release) => addEventListener("release", release));
        }),
    );
  });
  const writes = () => page.evaluate(() => sessionStorage["writes"]);
  await grace.say("secret at once");
  await grace.hears("secret at once");
  expect(await writes()).toBe("sealed;");

  // What a tab does before it stores a record.
  await page.evaluate(() => localStorage.setItem("rookery.keys.revision", "of another tab"));
  await grace.say("secret after a change");
  await page.locator('[data-pending="queued"]').waitFor();
  await page.evaluate(() => dispatchEvent(new Event("release")));
  await ada.hears("secret after a change");
  expect(await writes()).toBe("sealed;plain;sealed;");
});

test("what would tell the server a text says why it does not work, or asks first", async () => {
  await ada.say("/deploy secret");
  await sees(ada, "Commands that programs answer");
  const field = ada.page.getByRole("textbox", { name: /^Message to/ });
  await field.fill(":owl:");
  await until(async () => (await field.inputValue()) === "🦉", "the emoji");
  await choose(ada, "secret answer", /^Forward/);
  await press(dialog(ada, /^Forward/), "Yard");
  await press(dialog(ada, "Forward without encryption?"), "Cancel");
  await press(dialog(ada, /^Forward/), "Close");
  expect(sent.filter((text) => text.includes(`${room}/previews`))).toEqual([]);
});

test("encrypted rooms are searched on the device, and the server receives only the words that are meant for it", async () => {
  const { page } = ada;
  const panel = page.getByRole("complementary", { name: "Search messages" });
  const [field, hits] = [panel.getByRole("searchbox"), panel.getByRole("list", { name: "Found messages" }).getByRole("button")];
  const askServer = panel.getByRole("button", { name: "Search these rooms" });
  /** Timers fire in order, so this one follows those after which the page would ask the server. */
  const typeAndPause = (into: Locator, text: string) =>
    into.fill(text).then(() => page.evaluate(() => new Promise((over) => setTimeout(over, 260))));

  await page.keyboard.press("Control+k");
  await typeAndPause(page.getByRole("searchbox"), "secret answ");
  await page.getByRole("option", { name: /^Search messages for/ }).click();
  await hits.filter({ hasText: "secret answer" }).waitFor();
  await look(ada, "There are no older ones", "search");
  for (const text of ["from:grace secret", 'in:"Vault" secret', 'in:"Yard" secret']) await typeAndPause(field, text);
  await askServer.waitFor();
  await field.fill("hello");
  await askServer.click();
  await hits.filter({ hasText: "Hello" }).waitFor();
  expect(await panel.evaluate((all) => all.contains(document.activeElement))).toBe(true);
  await typeAndPause(field, "hello secret");
  await panel.getByText("Press Enter to search the other rooms").waitFor();
  await field.fill("hell");
  await field.press("Enter");
  await hits.filter({ hasText: "Hello" }).waitFor();
  await panel.getByRole("checkbox", { name: /^Always search/ }).check();
  await press(panel, "Close the search");

  await press(page.getByRole("main"), /^Search/);
  await field.fill("secret -from:me -change -once");
  await field.press("Enter");
  await typeAndPause(field, await field.inputValue());
  await until(async () => (await hits.count()) === 1, "one hit");
  expect(await askServer.count()).toBe(0);
  await press(panel, /Vault.*remove this filter/);
  await askServer.waitFor();
  await field.fill("");
  await page.getByRole("navigation").getByRole("link", { name: /Yard/ }).click();
  await page.getByRole("heading", { name: "Yard", level: 1 }).waitFor();
  await field.fill("hel");
  await hits.filter({ hasText: "Hello" }).waitFor();
  await press(panel, "Close the search");
  await openRoom(ada, room);
  expect(sent.flatMap((text) => /\/v1\/search\?q=([^&]*)/.exec(text)?.[1] ?? [])).toEqual(["hello", "hell", "hel"]);
});

test("a report shows what it reveals, and the room's administrators read all versions", async () => {
  await grace.say("rude remark");
  await grace.hears("rude remark");
  const field = grace.page.getByRole("textbox", { name: /^Message to/ });
  await field.press("ArrowUp");
  await until(async () => (await field.inputValue()) === "rude remark", "the message in the field");
  await grace.say("kind remark");
  await ada.hears("kind remark");
  await choose(ada, "kind remark", /^Report/);
  const form = dialog(ada, /^Report/);
  await form
    .getByRole("listitem")
    .filter({ hasText: /Version 1.*rude remark/s })
    .waitFor();
  await look(ada, "All other messages stay encrypted", "report");
  await press(form, "Report");
  await form.waitFor({ state: "detached" });
  await press(ada.page, "About this room");
  const reports = ada.page.getByRole("region", { name: "Reported messages" });
  await look(ada, "the author really wrote this", "reports");
  expect(await reports.locator("blockquote").allInnerTexts()).toEqual(["rude remark", "kind remark"]);
  await press(ada.page.getByRole("dialog"), "Close");
});

test("a new device shows one notice, and everything after six digits", async () => {
  await choose(ada, "secret plan", /^Pin/);
  await signIn(phone);
  await openRoom(phone, room);
  await look(phone, "can't read your encrypted messages yet", "locked");
  await grace.openSettings("Account");
  const devices = grace.page.getByRole("region", { name: "Signed-in devices" }).getByRole("listitem");
  await devices.filter({ hasText: "Can read your encrypted messages", hasNot: grace.page.getByRole("button") }).waitFor();
  await look(grace, "Not unlocked for encrypted messages", "devices");
  await press(grace.page.getByRole("dialog"), "Close");
  expect(await phone.page.locator("article").count()).toBe(0);
  await unlockWithDevice(phone, async (digits) => {
    await look(grace, "A new device asks", "request");
    await confirmDevice(grace, () => look(phone, "Type these digits", "digits").then(digits));
  });
  await phone.hears("secret plan");
  await press(phone.page, "Room menu");
  await phone.page.getByRole("menuitem", { name: "Pinned messages" }).click();
  await dialog(phone, "Pinned messages").getByText("secret plan").waitFor();
  await press(phone.page, "Close");
  await look(phone, "switched on encryption", "phone");
});

test("a lost device is signed out in all rooms, and keeps only the drafts of other rooms", async () => {
  await openRoom(phone, plainRoom, true);
  await phone.page.getByRole("textbox", { name: /^Message to .*Yard/ }).fill("plain draft");
  await openRoom(phone, room);
  await phone.hears("secret plan");
  await phone.page.getByRole("textbox", { name: /^Message to/ }).fill("secret draft");
  for (const text of ["secret plan", plainRoom]) await phone.hasCopied(text);
  expect(await storedBy(phone.page)).toContain("rookery.keys");
  await phone.page.goto("about:blank");
  await signOutLostDevice(grace, code, 1);
  await ada.say("secret after the loss");
  await grace.hears("secret after the loss");
  await phone.page.goto(server.page);
  await phone.page.getByLabel("Password", { exact: true }).waitFor();
  // The page reloads meanwhile.
  await until(
    () =>
      storedBy(phone.page).then(
        (all) => !/rookery\.keys|secret/.test(all),
        () => false,
      ),
    "the deletion",
  );
  expect(await until(() => storedBy(phone.page).catch(() => ""), "the storage")).toContain("plain draft");
});

longTest("two tabs write with the same keys, and what is written offline outlasts a reload", async () => {
  const tab = await ada.context.newPage();
  await tab.goto(ada.page.url());
  await ada.say("secret from a tab", tab);
  await ada.hears("secret from a tab");
  await tab.close();
  await ada.hasCopied("secret from a tab");
  await ada.offline(true);
  await ada.page.reload();
  await ada.hears("secret from a tab");
  await ada.say("secret from a tunnel");
  await ada.page.locator('[data-pending="queued"]').waitFor();
  await ada.page.reload();
  await ada.offline(false);
  await grace.hears("secret from a tunnel");
});

longTest("a device that is signed out keeps no draft of an encrypted room, also without its copy of the rooms", async () => {
  const laptop = await arrive("grace");
  await signIn(laptop);
  await openRoom(laptop, room);
  await unlockWithCode(laptop, code);
  await laptop.page.getByRole("textbox", { name: /^Message to/ }).fill("secret draft");
  await until(async () => (await laptop.page.evaluate(() => JSON.stringify(localStorage))).includes("secret draft"), "the draft");
  await laptop.page.goto("about:blank");
  await signOutLostDevice(grace, code, 1);
  // Firefox runs it in the blank page, too, which has no storage.
  await laptop.page.addInitScript(() => void (location.host && indexedDB.deleteDatabase("rookery.cache")));
  await laptop.page.goto(server.page);
  await laptop.page.getByLabel("Password", { exact: true }).waitFor();
  await until(
    () =>
      storedBy(laptop.page).then(
        (all) => !/rookery\.keys|secret/.test(all),
        () => false,
      ),
    "the deletion",
  );
});

longTest("a thread has its replies and their edits", async () => {
  await grace.stored("secret plan").hover();
  await press(grace.stored("secret plan"), /thread/i);
  const field = grace.page.getByRole("textbox", { name: /thread/ });
  for (const text of ["secret aside", "secret aside, corrected"]) {
    await field.press("ArrowUp");
    await field.fill(text);
    await field.press("Enter");
    await grace.hears(text);
  }
  await press(ada.stored("secret plan"), /1 reply/);
  await ada.hears("secret aside, corrected");
  await press(ada.page, /^Close.* thread/);
});

longTest("a mention in a room that is not open is counted, and its notification has the text", async () => {
  await ada.context.grantPermissions(["notifications"]);
  await openRoom(ada, plainRoom);
  await ada.openSettings("Notifications");
  for (const label of ["Show notifications on this device", "Show the text of messages"]) await ada.page.getByLabel(label).check();
  await press(ada.page, "Close");
  await grace.say("@ada secret call");
  await ada.page.getByRole("link", { name: /Vault.*@1/ }).waitFor();
  const shown = () => ada.page.evaluate(async () => (await (await navigator.serviceWorker.ready).getNotifications())[0]?.body);
  expect(await until(shown, "the notification")).toBe("@ada secret call");
  await openRoom(ada, room);
  await ada.hears("secret call");
});

longTest("the last device warns before it signs out, and the recovery code brings everything back", async () => {
  await signOutLast(grace);
  expect(await storedBy(grace.page)).not.toMatch(/rookery\.keys|secret|removals/);
  await ada.say("secret while away");
  await signIn(phone);
  await openRoom(phone, room);
  await press(phone.page, "Unlock this device");
  await phone.page.getByLabel("Recovery code").fill(code.slice(1));
  await press(phone.page, "Use recovery code");
  await look(phone, "has a typing error", "mistyped");
  await press(phone.page, "Close");
  await unlockWithCode(phone, code);
  for (const text of ["secret while away", "secret plan"]) await phone.hears(text);
});

longTest("a browser that has lost its keys is unlocked again", async () => {
  await phone.page.evaluate(() => new Promise((resolve) => (indexedDB.deleteDatabase("rookery.keys").onsuccess = () => resolve(null))));
  await phone.page.reload();
  await unlockWithCode(phone, code);
  await ada.say("secret after a full disk");
  await phone.hears("secret after a full disk");
});

longTest("new keys open what follows when a member lets them in, and the history after comparing numbers", async () => {
  await signIn(grace);
  await openRoom(grace, room);
  expect(await makeNewKeys(grace)).not.toBe(code);
  await look(grace, "You are waiting for", "waiting");
  await sees(phone, "can't read your encrypted messages yet");
  await look(ada, "has set up encryption again", "new-keys");
  await letIn(ada);
  await look(grace, "before you were let in", "withheld");
  await until(() => grace.isInSight(grace.page.getByText("before you were let in")), "the reason in sight");
  await ada.say("secret for new keys");
  await grace.hears("secret for new keys");
  expect(await grace.stored("secret plan").count()).toBe(0);
  expect(await compareNumbers(grace, "ada")).toBe(await compareNumbers(ada, "grace", true));
  await grace.hears("secret plan");
  await press(ada.page, "Encrypted");
  await look(ada, "safety number compared", "people");
  await press(ada.page, "Safety number with grace");
  await look(ada, "in person or in a call", "safety-number");
});

longTest("somebody with keys who is missing from the members is pointed out", async () => {
  // Only administrators can tell them from people who are invited.
  for (const [person, text] of [
    [ada, "is not in its list of members"],
    [grace, "but has not joined it"],
  ] as const) {
    const { page } = person;
    await page.addInitScript(() => {
      const { fetch } = window;
      window.fetch = async (url, init) =>
        String(url).includes("/members?") && sessionStorage["hides"] ? Response.json({ items: [] }) : fetch(url, init);
    });
    await page.evaluate(() => sessionStorage.setItem("hides", "yes"));
    await page.reload();
    await look(person, text, `unlisted-${person.name}`);
    await page.evaluate(() => sessionStorage.removeItem("hides"));
  }
});

longTest("a text that the server has put in place of a message is hidden", async () => {
  await ada.page.evaluate(() => {
    const { parse } = JSON;
    JSON.parse = (text) =>
      parse(text.includes?.('"type":"entries"') ? text.replace(/"body":\{[^{}]*"sealed"[^{}]*\}/, '"body":{"text":"planted"}') : text);
  });
  await grace.say("secret original");
  await look(ada, "A message is hidden", "rejected");
  expect(await ada.page.getByText("planted").count()).toBe(0);
  await ada.page.reload();
  await ada.hears("secret original");
});

longTest("a direct room is encrypted later, and a group on a phone when it begins", async () => {
  await ada.writeTo("grace");
  await ada.say("in the clear");
  await grace.writeTo("ada");
  await press(ada.page, "About this conversation");
  await press(ada.page, ENCRYPT);
  await dialog(ada, ENCRYPT).getByText("@grace").waitFor();
  await switchOn(ada);
  await look(ada, "Links get no previews", "about");
  await press(ada.page, "Close");
  await sees(grace, "switched on encryption");
  await grace.say("secret for two");
  for (const text of ["in the clear", "secret for two"]) await ada.hears(text);

  (await connectUser(server, "alan")).close();
  await unlockWithDevice(phone, (digits) => confirmDevice(grace, digits));
  await phone.page.getByRole("link", { name: /^Back/ }).click();
  await press(phone.page, "New message");
  for (const name of ["ada", "alan"]) {
    await phone.page.getByRole("searchbox").fill(name);
    await press(phone.page, new RegExp(`^Choose ${name}`));
  }
  await phone.page.getByLabel(ENCRYPT).check();
  await press(phone.page, "Write a message");
  await look(phone, "@alan", "group");
  await switchOn(phone);
  await phone.say("secret for three");
  await press(phone.page, "Send");
  // The list of rooms shows last messages only on phones.
  await ada.page.getByText("secret for three").first().waitFor({ state: "attached" });
});

longTest("somebody whom nobody lets in restarts encryption, and the others are asked", async () => {
  await openRoom(ada, plainRoom);
  await openRoom(grace, room);
  await grace.openSettings("Account");
  for (const button of ["I have lost my recovery code", "Get a new code"]) await press(grace.page, button);
  await saveCode(grace);
  for (const button of ["Close", "Encrypted", "Nobody can let me in", "Restart encryption"]) await press(grace.page, button);
  await grace.say("secret after the restart");
  await openRoom(ada, room);
  await look(ada, "who they seem to be", "unconfirmed");
  await press(ada.page, "It is really them");
  await ada.hears("secret after the restart");
});

longTest("a search goes back on request, and can be stopped", async () => {
  const other = new Rookery({ server: server.url });
  await other.signIn("ada", PASSWORD);
  const { id } = await other.rest.createRoom({ name: "Attic", visibility: "private" });
  await other.start();
  await until(() => other.connection.state === "ready", "the connection");
  await fill(other, id, ["heirloom", ...Array<string>(500).fill("dust")]);
  other.close();
  const { page } = ada;
  await openRoom(ada, id);
  for (const button of ["About this room", ENCRYPT]) await press(page, button);
  await switchOn(ada);
  await press(page.getByRole("dialog"), "Close");
  await press(page.getByRole("main"), /^Search/);
  const panel = page.getByRole("complementary", { name: "Search messages" });
  await panel.getByRole("searchbox").fill("heirloom");
  await panel.getByText("Nothing found in the messages").waitFor();
  await page.evaluate(() => {
    const { fetch } = window;
    const released = new Promise((release) => addEventListener("release", release));
    window.fetch = (url, init) => (String(url).includes("/entries?") ? released.then(() => fetch(url, init)) : fetch(url, init));
  });
  await press(panel, "Search older messages");
  await panel.getByRole("progressbar").waitFor();
  await look(ada, "back to", "search-back");
  await press(panel, "Stop");
  await page.evaluate(() => dispatchEvent(new Event("release")));
  await press(panel, "Search older messages");
  await panel.getByText("Searched 501 messages. There are no older ones.").waitFor();
  await panel.getByRole("button", { name: /heirloom/ }).click();
  await ada.hears("heirloom");
  await press(panel, "Close the search");
  await openRoom(ada, room);
  await page.getByRole("heading", { name: "Vault", level: 1 }).waitFor();
});

longTest("a browser remembers whom it saw removed when the server ends its sign-in", async () => {
  const other = new Rookery({ server: server.url });
  await other.signIn("ada", PASSWORD);
  await other.rest.kick(room, (await other.rest.findUsers("grace")).items[0]!.id);
  await ada.say("secret alone");
  await ada.hears("secret alone");
  await other.rest.signOutEverywhere();
  other.close();
  await ada.page.getByLabel("Password", { exact: true }).waitFor();
  expect((await storedBy(ada.page)).match(/rookery\.keys|secret|removals/g)).toEqual(["removals"]);
});

longTest("it speaks German", async () => {
  await grace.openSettings("Appearance");
  await grace.page.getByLabel("Language").selectOption("de");
  await press(phone.page, "Gerät entsperren");
  await look(phone, "Wiederherstellungscode verwenden", "german");
});
