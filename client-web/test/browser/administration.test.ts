/** The administrators' page: the main actions of each section. The tests share a server and a browser, and run in order. */
import { Rookery, type Id } from "@rookery/sdk";
import { readFileSync } from "node:fs";
import type { Locator, Page } from "playwright-core";
import { afterAll, afterEach, beforeAll, expect, test } from "vitest";
import { logo } from "../../demo/pictures.js";
import { enter, newDevice, registerWithKeys } from "../keyusers.js";
import { MailServer } from "../mailserver.js";
import { freePort, Server, until, WITHOUT_LIMITS } from "../server.js";
import { PASSWORD } from "../users.js";
import { Person } from "./person.js";

const MARKUP = "<img src=x onerror=alert(1)>";

const settings: Record<string, string> = { ...WITHOUT_LIMITS, ROOKERY__AUTH__REGISTRATION: "open" };
let mails: MailServer;
let server: Server;
let person: Person;
let page: Page;
let bob: Rookery;
let eve: Rookery;
let lim: Rookery;
let room: Id;
const clients: Rookery[] = [];

async function register(name: string, more: object = {}): Promise<Rookery> {
  const rookery = new Rookery({ server: server.url, client: "sdk" });
  clients.push(rookery);
  await rookery.register({ name, password: PASSWORD, ...more });
  return rookery;
}

/** Opens the page in a new browser. */
async function signIn(name: string): Promise<void> {
  person = await Person.arrive(name, server.page);
  page = person.page;
  await page.goto(`${server.page}/#/admin`);
  await page.getByRole("button", { name: "Sign in", exact: true }).first().click();
  await page.getByLabel("e-mail address").fill(name);
  await page.getByLabel("Password", { exact: true }).fill(PASSWORD);
  await page.getByLabel("Password", { exact: true }).press("Enter");
}

beforeAll(async () => {
  mails = await new MailServer().start();
  const port = await freePort();
  Object.assign(settings, mails.settings(`http://127.0.0.1:${port}`));
  server = await (await new Server(settings, port).start()).serveDist();
  await register("ada", { display_name: "Ada", setup_token: await server.setupToken() });
  [bob, eve] = [await register("bob", { display_name: "Bob" }), await register("eve", { display_name: MARKUP })];
  room = (await bob.rest.createRoom({ name: "plans", visibility: "private" })).id;
  await eve.rest.join(room, (await bob.rest.createInvite(room)).secret);
  await bob.rest.incomingHooks.create(room, "Alerts");
  for (const text of ["<b>rude</b>", "harmless", "left over"]) {
    const { seq } = await eve.rest.post(room, { kind: "message", body: { text } });
    await bob.rest.report(room, seq, "<i>why</i>");
  }
  await signIn("ada");
});

afterEach(() => expect(person.complaints.splice(0)).toEqual([]));

afterAll(async () => {
  await person.leave();
  for (const client of clients) client.close();
  await server.stop();
  mails.stop();
});

const dialog = (): Locator => page.getByRole("dialog").last();
const press = (name: string, within: Locator = page.getByRole("main")) => within.getByRole("button", { name, exact: true }).click();
const sees = (text: string | RegExp, within: Locator = page.getByRole("main")) => within.getByText(text).first().waitFor();
const item = (text: string): Locator => page.getByRole("main").getByRole("listitem").filter({ hasText: text }).first();
const choose = (name: string) => dialog().getByRole("button", { name }).click();

async function open(section: string): Promise<void> {
  await page.getByRole("navigation").getByRole("link", { name: section }).click();
  await page.getByRole("heading", { name: section, level: 1 }).waitFor();
}

async function isAccessible(what: string): Promise<void> {
  await page.locator('[aria-busy="true"]').waitFor({ state: "detached" });
  await person.isAccessible(what);
}

/** Answers the open question, and waits until its action has succeeded. */
async function confirm(act: string, password?: string): Promise<void> {
  const question = page.getByRole("dialog").filter({ has: page.getByRole("button", { name: "Cancel" }) });
  if (password) await question.getByLabel("Your password").fill(password);
  await press(act, question);
  await question.waitFor({ state: "detached" });
}

test("reports are counted and shown as text; a message is deleted, a report dismissed and an author disabled", async () => {
  await page.getByRole("link", { name: "Reports 3 open" }).waitFor();
  await open("Reports");
  for (const text of ["<b>rude</b>", "<i>why</i>", MARKUP, "in plans"]) await sees(text, item("rude"));
  await isAccessible("the reports");
  await press("Delete message", item("rude"));
  await confirm("Delete");
  await press("Dismiss", item("harmless"));
  await confirm("Dismiss");
  await page.getByRole("link", { name: "Reports 1 open" }).waitFor();
  const log = JSON.stringify(await bob.rest.entries(room));
  expect([log.includes("rude"), log.includes("harmless")]).toEqual([false, true]);
  await press("Disable author");
  await confirm("Disable");
  await expect(eve.rest.me()).rejects.toThrow();
});

test("people are found, enabled, renamed, appointed and erased, and a reset link needs the right password", async () => {
  await open("People");
  await page.getByRole("searchbox").fill("eve");
  await page.getByRole("link", { name: "Bob" }).waitFor({ state: "detached" });
  await page.getByRole("link", { name: MARKUP }).click();
  await press("Enable");
  await confirm("Enable");
  await press("Rename");
  await dialog().getByLabel("Display name").fill("Eve");
  await confirm("Save");
  await page.getByRole("heading", { name: "Eve", level: 1 }).waitFor();
  await press("Make administrator");
  await confirm("Make administrator", PASSWORD);
  await press("Erase");
  await confirm("Erase", PASSWORD);
  await sees("Erased");
  await page.getByRole("main").getByRole("link", { name: "People" }).click();
  await page.getByRole("searchbox").fill("");
  await sees("Erased", page.getByRole("table"));

  await page.getByRole("link", { name: "Bob" }).click();
  await press("Create a reset link");
  await sees("take over the account", dialog());
  await dialog().getByLabel("Your password").fill("not the password");
  await press("Create a link", dialog());
  await sees("This is not your password.", dialog());
  expect(person.complaints.splice(0)).toEqual([expect.stringContaining("reset-link")]);
  await isAccessible("a question");
  await confirm("Create a link", PASSWORD);
  expect(await dialog().getByRole("textbox").inputValue()).toContain(`${server.page}/#/reset-password/`);
  await press("Continue", dialog());
});

test("invitations are made by link and by mail, name who used them, and are revoked", async () => {
  await open("Invitations");
  await person.doubleClick(page.getByRole("button", { name: "Invite people" }));
  await press("Add a room", dialog());
  await choose("plans");
  await confirm("Create a link");
  const [, , to, secret] = new URL(await dialog().getByRole("textbox").inputValue()).hash.split("/");
  await press("Continue", dialog());
  lim = await register("lim", { display_name: "Lim", invite: { room: to, secret } });
  expect((await lim.rest.room(room)).role).toBe("member");

  await press("Invite people");
  await press("By e-mail", dialog());
  await dialog().getByLabel("E-mail").fill("Nora New <new@example.com>\nbroken@");
  await dialog().getByLabel("Invite as guests").check();
  await press("Add a room", dialog());
  await choose("plans");
  await confirm("Send invitations");
  for (const text of ["1 person invited", "No valid address"]) await sees(text, dialog());
  await isAccessible("the outcomes of a list");
  await press("Continue", dialog());
  await sees("Guest", item("new@example.com"));
  expect(await mails.link()).toContain("/invite/");
  for (const text of ["Used by Lim", "1 used, no limit", "Bob (@bob)"]) {
    await press("Revoke", item(text));
    await confirm("Revoke");
  }
  await page.reload();
  for (const text of ["new@example.com", "No room has an invitation link.", "No reset link is open."]) await sees(text);
  expect(await page.getByText("Used by Lim").count()).toBe(0);
});

test("an imported colleague is listed until they have used the link in their mail", async () => {
  const records = [
    { type: "archive", version: 1, source: "forum" },
    { type: "user", id: 1, name: "ivy", email: "ivy@example.com" },
  ];
  server.admin(["import", "-"], records.map((record) => JSON.stringify(record)).join("\n"));
  await page.reload();
  await sees("Not arrived yet: 1 person");
  await press("Send links");
  await confirm("Send links");
  await sees(/Link sent/, item("ivy@example.com"));
  await isAccessible("the imported accounts");
  await bob.auth.askAnonymously("PUT", "/v1/account-claim", { token: (await mails.link()).split("/").at(-1), new_password: PASSWORD });
  await page.reload();
  await sees("No reset link is open.");
  expect(await page.getByText("Not arrived yet").count()).toBe(0);
});

test("settings are saved, and those of the configuration are fixed", async () => {
  await open("Settings");
  await sees("auth.registration");
  expect(await page.getByRole("radio", { name: "Nobody" }).isDisabled()).toBe(true);
  await page.getByLabel("Name of the server").fill("Acme");
  await page.getByLabel("Who can create rooms").selectOption("administrators");
  await isAccessible("the settings");
  await press("Save");
  await sees("No changes");
  await sees("Acme", page.getByRole("banner"));
  await expect(bob.rest.createRoom({ name: "more", visibility: "public" })).rejects.toMatchObject({ code: "forbidden" });
});

test("health says what to do, draws charts and sends a test mail", async () => {
  await open("Health");
  await sees("backup.to", item("There is no backup yet."));
  await page.getByRole("img", { name: "Messages on each of the last 30 days" }).waitFor();
  await page.getByLabel("Recipient's address").fill("ada@example.com");
  await press("Send a test mail");
  await sees("has accepted the mail");
  await sees("No uploaded files were found.");
  await isAccessible("health");
});

test("the report of an encrypted message has its text and its picture", async () => {
  const [author, reporter] = [await newDevice(server), await newDevice(server)];
  clients.push(author.rookery, reporter.rookery);
  await Promise.all([registerWithKeys(author, "mallory"), registerWithKeys(reporter, "rita")]);
  const { id } = await author.rookery.rest.direct(reporter.rookery.me);
  await reporter.rookery.rest.direct(author.rookery.me);
  await author.keys.encrypt(id, [reporter.rookery.me]);
  await enter(author, id);
  author.rookery.files.send(
    id,
    [Object.assign(new Blob([new Uint8Array(logo())], { type: "image/png" }), { name: "proof.png" })],
    "sealed insult",
  );
  const seq = await until(() => author.rookery.messages(id)[0]?.seq, "the message");
  await reporter.keys.report(id, seq, await reporter.keys.evidence(id, seq));
  await open("Reports");
  await press("Refresh");
  const report = item("sealed insult");
  await sees("the author really wrote this", report);
  await report.getByText("Reported files").click();
  await press("Show picture", report);
  await until(
    () => report.getByRole("img", { name: "proof.png" }).evaluate((picture: HTMLImageElement) => picture.naturalWidth === 256),
    "the picture",
  );
  await press("Dismiss", report);
  await confirm("Dismiss");
});

test("the report of a plain message has its picture after the author has deleted it", async () => {
  const [author, reporter] = [await newDevice(server), await newDevice(server)];
  clients.push(author.rookery, reporter.rookery);
  await Promise.all([registerWithKeys(author, "pest"), registerWithKeys(reporter, "kim")]);
  const { id } = await author.rookery.rest.direct(reporter.rookery.me);
  await enter(author, id);
  author.rookery.files.send(
    id,
    [Object.assign(new Blob([new Uint8Array(logo())], { type: "image/png" }), { name: "plain.png" })],
    "plain insult",
  );
  const seq = await until(() => author.rookery.messages(id)[0]?.seq, "the message");
  await reporter.rookery.auth.request("POST", `/v1/rooms/${id}/entries/${seq}/report`, {});
  await author.rookery.auth.request("POST", `/v1/rooms/${id}/entries`, { kind: "deletion", target: seq, body: {} });
  await open("Reports");
  await press("Refresh");
  const report = item("plain insult");
  await report.getByText("Reported files").click();
  await press("Show picture", report);
  await until(
    () => report.getByRole("img", { name: "plain.png" }).evaluate((picture: HTMLImageElement) => picture.naturalWidth === 256),
    "the picture",
  );
  await press("Dismiss", report);
  await confirm("Dismiss");
});

test("a webhook is switched off and handed over", async () => {
  await open("Bots and webhooks");
  await press("Switch off", item("Alerts"));
  await confirm("Switch off");
  expect((await bob.rest.incomingHooks.list(room)).items).toMatchObject([{ switched_off: true }]);
  const known = await bob.rest.incomingHooks.create(room, "Builds");
  await page.goto(`${server.page}/#/admin/people/${bob.me}`);
  await press("Hand over");
  await choose("@lim");
  expect(await dialog().getByLabel("Replace tokens and secrets").isChecked()).toBe(true);
  await confirm("Hand over", PASSWORD);
  await sees("Handed over: 1 room, 0 bots and 2 webhooks.", page.locator("body"));
  const renewed = await dialog().getByLabel("Builds", { exact: true }).inputValue();
  const post = async (url: string) =>
    (
      await fetch(server.url + new URL(url).pathname, {
        method: "POST",
        headers: { "content-type": "application/json" },
        body: '{"text":"green"}',
      })
    ).ok;
  expect([await post(known.url!), await post(renewed)]).toEqual([false, true]);
  await page.keyboard.press("Escape");
});

test("a room loses and gets a member, gets an owner and a retention, and is archived", async () => {
  await open("Rooms");
  await page.getByRole("link", { name: "plans" }).click();
  await page.getByRole("button", { name: /^Remove .?Bob/ }).click();
  await confirm("Remove");
  await item("@bob").waitFor({ state: "detached" });
  await press("Add somebody");
  await choose("@ada");
  await sees("Its members will see that you have added yourself.", dialog());
  await confirm("Add");
  await press("Change owner");
  await choose("@bob");
  await confirm("Make owner", PASSWORD);
  expect((await bob.rest.room(room)).role).toBe("owner");
  await press("Set retention");
  await dialog().getByLabel("Delete old messages").check();
  await dialog().getByLabel("Days to keep").fill("30");
  await sees("blocks of 4,096 entries", dialog());
  await confirm("Save", PASSWORD);
  await sees("Messages are kept for 30 days");
  await press("Archive");
  await confirm("Archive");
  await expect(bob.rest.post(room, { kind: "message", body: { text: "late" } })).rejects.toMatchObject({ code: "forbidden" });
});

test("the activity log is filtered by room, person and day", async () => {
  await page.getByRole("link", { name: "Show activity" }).click();
  for (const text of ["Ada archived plans.", "Ada added themselves to plans.", "Ada made Bob the owner of plans.", "Bob created plans."])
    await sees(text);
  expect(await page.getByText("sent a test mail").count()).toBe(0);
  await press("Person");
  await choose("@bob");
  await page.getByText("Ada archived plans.").waitFor({ state: "detached" });
  await sees("Bob created plans.");
  await page.getByLabel("Day").fill("2001-02-03");
  await sees("No activity found.");
  await press("Errors");
  await page.getByRole("heading", { name: "This server" }).waitFor();
});

test("a room is deleted on a phone", async () => {
  await page.setViewportSize({ width: 390, height: 844 });
  await open("Rooms");
  await page.getByRole("link", { name: "plans" }).click();
  await press("Delete");
  await confirm("Delete", PASSWORD);
  await page.getByRole("link", { name: "general" }).waitFor();
  expect(await page.getByRole("link", { name: "plans" }).count()).toBe(0);
  expect(await page.getByRole("main").evaluate((main) => main.scrollWidth - main.clientWidth)).toBe(0);
  await isAccessible("the rooms on a phone");
});

test("an account in admin.accounts can only dismiss reports and read the activity log", async () => {
  const direct = (await lim.rest.direct(bob.me!)).id;
  await bob.rest.report(direct, (await lim.rest.post(direct, { kind: "message", body: { text: "between us" } })).seq);
  await person.leave();
  await server.kill();
  settings["ROOKERY__ADMIN__ACCOUNTS"] = bob.me!;
  await server.start();
  await signIn("bob");
  await sees("between us");
  expect(await page.getByRole("navigation").getByRole("link").allInnerTexts()).toEqual([expect.stringContaining("Reports"), "Activity"]);
  expect(await item("between us").getByRole("button").allInnerTexts()).toEqual(["Dismiss"]);
  await press("Dismiss");
  await confirm("Dismiss");
  await open("Activity");
  await sees("Bob dismissed a report");
});

test("other users' browsers store nothing of the page", () => {
  for (const file of ["index.html", "sw.js"])
    expect(readFileSync(new URL(`../../dist/${file}`, import.meta.url), "utf8")).not.toContain("AdminPage");
});
