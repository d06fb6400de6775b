/** The main paths of the application and the element in WebKit, the engine of Safari. Each test continues the one before it. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { inThread, withMentions, type Id, type Rookery } from "@rookery/sdk";
import { afterAll, afterEach, beforeAll, expect, test } from "vitest";
import { sunrise } from "../../demo/pictures.js";
import { HostPage } from "../browser/hostpage.js";
import { Server, until, WITHOUT_LIMITS } from "../server.js";
import { connectUser, PASSWORD } from "../users.js";
import { ENTER, ESCAPE, WebKit } from "./webkit.js";

const browser = new WebKit();
const shop = new HostPage();
let server: Server;
let ada: Rookery;
let bob: Rookery;
let yard: Id;
let recoveryCode: string;

beforeAll(async () => {
  await shop.listen();
  server = await (await new Server({ ...WITHOUT_LIMITS, ROOKERY__LISTEN__ORIGINS: shop.url }).start()).serveDist();
  [ada, bob] = [await connectUser(server, "ada"), await connectUser(server, "bob")];
  yard = (await ada.rest.createRoom({ name: "Yard", visibility: "public" })).id;
  await bob.rest.join(yard);
  await browser.start(server.folder);
});
afterEach(async () => expect(await browser.takeErrors()).toEqual([]));
afterAll(async () => {
  browser.stop();
  for (const one of [ada, bob, shop]) one.close();
  await server.stop();
});

const hears = (text: string) => browser.find("article[data-seq]", RegExp(text));
const showsPicture = () =>
  until(
    () => browser.run('return [...document.querySelectorAll("article[data-seq] img")].some((one) => one.naturalWidth > 200)'),
    "the picture",
  );

async function signIn(): Promise<void> {
  await browser.click("button[aria-pressed]", /^Sign in$/);
  await browser.type("#name", "ada");
  await browser.type("input[type=password]", PASSWORD + ENTER);
  await browser.find('[data-connection="ready"]');
}

async function say(text: string): Promise<void> {
  await browser.lacks("dialog[open]");
  await browser.type("textarea", text + ENTER);
  await hears(text);
}

async function sendPicture(text: string): Promise<void> {
  const file = join(server.folder, "sunrise.png");
  writeFileSync(file, sunrise());
  await browser.type("input[type=file]", file);
  await browser.find("button", /sunrise\.png/);
  await say(text);
  await showsPicture();
}

test("a user signs in, and exchanges messages and a picture", async () => {
  await browser.load(server.page);
  await signIn();
  await browser.click("nav a", /Yard/);
  await say("Hello from WebKit");
  await bob.rest.post(yard, { kind: "message", body: { text: "Hello **back**" } });
  await hears("Hello back");
  await sendPicture("A picture");
});

test("a mention in a thread is answered beside the inbox", async () => {
  const { seq } = await bob.rest.post(yard, { kind: "message", body: { text: "Plans for Friday" } });
  await bob.rest.post(yard, { kind: "reply", target: seq, body: inThread(withMentions("@ada, are you in?", { users: [ada.me] })) });
  await browser.click("button", /^Inbox/);
  await browser.click(".list-view .item", /are you in/);
  await hears("are you in");
  await say("Count me in");
  await browser.type("aside textarea", ESCAPE);
  await browser.lacks("aside");
  await browser.click("button", /^Close “Inbox”/);
  await browser.lacks(".list-view");
});

test("an encrypted room has messages and a picture, also after a reload", async () => {
  await browser.click("button", /^Create a room$/);
  await browser.type("dialog input[required]", "Secret");
  await browser.click("dialog label", /^Encrypt end to end/);
  await browser.click("dialog button", /^Create$/);
  await browser.click("dialog button", /^Switch on for good$/);
  recoveryCode = await browser.text("dialog code");
  await browser.click("dialog button", /^I have saved it$/);
  await browser.find("textarea", /Secret/);
  await say("Only for members");
  const stored = JSON.stringify(await ada.rest.entries(await browser.run('return location.hash.split("/").at(-1)')));
  expect(stored).toContain("sealed");
  expect(stored).not.toContain("Only for");
  await sendPicture("A secret picture");
  expect(await browser.takeErrors()).toEqual([]);

  await browser.load();
  await hears("Only for members");
  await showsPicture();
  await say("Still here");
});

test("the recovery code unlocks a browser that has deleted its storage, as Safari does after seven days", async () => {
  const room = await browser.run<string>("return location.href");
  await browser.load(`${server.page}/rook.svg`);
  await browser.run(`localStorage.clear();
    sessionStorage.clear();
    const remove = ({ name }) => new Promise((resolve) => (indexedDB.deleteDatabase(name).onsuccess = () => resolve(name)));
    return indexedDB.databases().then((all) => Promise.all(all.map(remove)));`);
  await browser.load(room);
  await signIn();
  await browser.click("button", /^Unlock this device$/);
  await browser.type("dialog form input", recoveryCode + ENTER);
  await hears("Still here");
  await say("Back again");
});

test("the element chats in a page of another origin", async () => {
  shop.use(server);
  await shop.call("PUT", "rooms/order", { name: "Order", members: ["ada"] });
  await browser.load(`${shop.url}/?room=order`);
  await say("Where is my parcel");
  await shop.say("order", "It has shipped");
  await hears("It has shipped");
});
