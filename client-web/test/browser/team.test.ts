/** Calls, user groups and custom emoji. Ada is the administrator. No link to the meeting service is opened. */
import { mentionsOf, Rookery, textOf, type Id } from "@rookery/sdk";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { logo } from "../../demo/pictures.js";
import { Server } from "../server.js";
import { connectUser, PASSWORD } from "../users.js";
import { createRoomToEncrypt, dialog, invite, openRoom, press, saveCode, setUp, switchOn } from "./encrypting.js";
import { Person } from "./person.js";

const SERVICE = "http://127.0.0.1:9/team-";
const LONG_NAME = "a_rook_with_a_name_that_no_reaction_can_hold";

let server: Server;
let ada: Person;
let bob: Person;
let eve: Rookery;
let adasOtherDevice: Rookery;
let room: Id;

const field = ({ page }: Person) => page.getByRole("textbox", { name: /^Message to/ });
const administer = (section: string) => ada.page.evaluate((section) => (location.hash = `#/admin/${section}`), section);
const forBob = (text: string) => bob.stored(text).and(bob.page.locator(".for-me"));

/** Imports a private room of Ada and Bob with these further members, and opens it for Ada. */
async function importRoom(name: string, others: string[], more: object[]): Promise<Id> {
  const users = ["ada", "bob", ...others];
  const records = [
    { type: "archive", version: 1, source: name },
    ...users.map((id) => ({ type: "user", id, name: id })),
    { type: "room", id: "1", name, members: users.map((user) => ({ user })) },
    ...more,
  ];
  const file = join(server.folder, `${name}.jsonl`);
  writeFileSync(file, records.map((record) => `${JSON.stringify(record)}\n`).join(""));
  server.admin(["import", file, "--map", "ada=ada", "--map", "bob=bob"]);
  await ada.page.getByRole("link", { name }).first().click();
  await ada.page.getByRole("heading", { name, level: 1 }).waitFor();
  return new URL(ada.page.url()).hash.split("/").at(-1)!;
}

beforeAll(async () => {
  server = await (await new Server().start()).serveDist();
  const arrive = async (name: string) => (await Person.arrive(name, server.page)).register();
  [ada, bob, eve] = await Promise.all([arrive("ada"), arrive("bob"), connectUser(server, "eve")]);
  // An open page would lead the new administrator to the setup.
  await ada.page.goto("about:blank");
  server.admin(["appoint", "ada"]);
  adasOtherDevice = new Rookery({ server: server.url });
  await adasOtherDevice.signIn("ada", PASSWORD);
  await adasOtherDevice.auth.request("PATCH", "/v1/admin/settings", {});
  await ada.page.goto(server.page);
  room = await ada.createRoom("Plans");
  await bob.joinRoom("Plans");
});
afterAll(async () => {
  const complaints = [...ada.complaints, ...bob.complaints];
  for (const client of [eve, adasOtherDevice]) client.close();
  await Promise.all([ada.leave(), bob.leave()]);
  await server.stop();
  expect(complaints).toEqual([]);
});

test("a call gets a button to join, which no sender can point elsewhere", async () => {
  expect(await ada.page.getByRole("button", { name: "Start a call" }).count()).toBe(0);
  await administer("settings");
  await ada.page.getByLabel("URL of your meeting service").fill(`${SERVICE}{room}`);
  await press(ada.page, "Save");
  await ada.page.getByText("No changes").waitFor();
  await openRoom(ada, room);
  await adasOtherDevice.auth.request("POST", `/v1/rooms/${room}/entries`, {
    kind: "message",
    body: { text: "Over here", call: { url: `http://127.0.0.1:7/team-${"a".repeat(32)}` } },
  });
  await bob.hears("Over here");
  await press(ada.page, "Start a call");

  const button = bob.page.getByRole("link", { name: "Join the call" });
  const link = await bob.stored("I have started a call").getByRole("link", { name: "Join the call" }).getAttribute("href");
  expect(link).toMatch(new RegExp(`^${SERVICE}[0-9a-f]{32}$`));
  expect(await button.count()).toBe(1);
  expect(textOf((await adasOtherDevice.rest.timeline(room, {})).items.at(-1)!)).toBe(`I have started a call: ${link}`);
});

test("a user group mentions its people in the room, and the sender learns whom it does not reach", async () => {
  await administer("groups");
  await press(ada.page, "Create a group");
  const form = dialog(ada, "Create a group");
  await form.getByLabel("Name").fill("design");
  await form.getByLabel("Description").fill("Shapes and colours");
  for (const name of ["bob", "eve"]) {
    await press(form, "Add a person");
    await dialog(ada, "Add a person")
      .getByRole("button", { name: `@${name}` })
      .click();
  }
  await ada.isAccessible("the form of a user group");
  await press(form, "Save");
  await ada.page.getByText("2 members").waitFor();

  await openRoom(ada, room);
  await field(ada).pressSequentially("Sketches for @des");
  await ada.page.getByRole("option", { name: "Shapes and colours" }).click();
  await field(ada).press("Enter");
  expect(await forBob("Sketches for").locator(".mention.me").innerText()).toBe("@design");
  await ada.page.getByText(/In @design, but not in this room.*eve/).waitFor();

  await ada.say("Forgot them");
  await ada.hears("Forgot them");
  await field(ada).press("ArrowUp");
  await ada.say("Forgot them, @design.");
  await ada.page.getByRole("button", { name: /^Notify/ }).click();
  await forBob("@bob").waitFor();

  await field(ada).fill("Tomorrow, @design.");
  await press(ada.page, "Schedule for later");
  await ada.page.getByRole("menuitem", { name: "Tomorrow" }).click();
  await ada.page.getByText("Your message is scheduled").waitFor();
  const [scheduled] = (await adasOtherDevice.rest.scheduled.list()).items;
  expect(mentionsOf({ kind: "message", body: scheduled!.body! }).users).toEqual([(await eve.rest.findUsers("bob")).items[0]!.id]);

  await ada.stored("Sketches for").hover();
  await press(ada.stored("Sketches for"), "Thread");
  const reply = ada.page.getByRole("textbox", { name: "Reply in the thread" });
  await reply.pressSequentially("Well, @des");
  await ada.page.getByRole("option", { name: "Shapes and colours" }).click();
  await reply.press("Enter");
  await bob.page.getByRole("button", { name: /^1 reply/ }).click();
  await forBob("Well,").waitFor();
});

test("a group beyond the limit is announced before sending, and the rest can be notified afterwards", async () => {
  const crowd = Array.from({ length: 55 }, (_, at) => `user${at}`);
  const hall = await importRoom("Hall", crowd, [{ type: "user_group", name: "crowd", members: crowd }]);
  // The tab's list of groups is older than the import.
  await ada.page.reload();
  await field(ada).fill("Lunch, @crowd.");
  await ada.page.getByText("names 55 people in this room. It can notify only 50").waitFor();
  await field(ada).press("Enter");
  await press(ada.page, "Notify them");
  await ada.hears(/@user\d+, @user/);
  const mentioned = (await adasOtherDevice.rest.timeline(hall, {})).items
    .map((entry) => mentionsOf(entry).users)
    .filter(({ length }) => length);
  expect([mentioned.map(({ length }) => length), new Set(mentioned.flat()).size]).toEqual([[50, 5], 55]);
});

test("a group in a large room is mentioned in full by a message that is sent at once or offline", async () => {
  const staff = Array.from({ length: 300 }, (_, at) => `staff${at}`);
  const office = await importRoom("Office", staff, [{ type: "user_group", name: "desk", members: staff.slice(-15) }]);
  const expectMentions = async (text: string, count: number) => {
    await ada.hears(text);
    const entries = (await adasOtherDevice.rest.timeline(office, {})).items.filter((entry) => textOf(entry).includes(text));
    expect(entries.map((entry) => [mentionsOf(entry).users.length, entry.body?.["groups"]])).toEqual([[count, ["desk"]]]);
  };
  await ada.page.reload();
  await ada.say("At once, @desk, please");
  await expectMentions("At once", 15);

  await ada.page.reload();
  await ada.hears("At once");
  await ada.offline(true);
  await ada.say("Offline, @desk and @staff200 and @staff299, please");
  await ada.offline(false);
  await expectMentions("Offline", 16);
  expect(await ada.page.getByText("not notified").count()).toBe(0);

  await ada.offline(true);
  await ada.say("Reloaded, @desk, please");
  await ada.page.locator("article").filter({ hasText: "Reloaded" }).waitFor();
  await ada.page.goto("about:blank");
  await ada.offline(false);
  await ada.page.goto(`${server.page}#/room/${office}`);
  await expectMentions("Reloaded", 15);

  await ada.page.reload();
  await ada.stored("At once").hover();
  await press(ada.stored("At once"), /^More/);
  await ada.page.getByRole("menuitem", { name: "Forward" }).click();
  await press(dialog(ada, /^Forward/), /Office/);
  await ada.offline(true);
  await dialog(ada, /^Forward to/)
    .getByRole("textbox")
    .fill("Forwarded, @desk, please");
  await press(dialog(ada, /^Forward to/), "Forward");
  await dialog(ada, /^Forward to/).waitFor({ state: "hidden" });
  await ada.offline(false);
  await expectMentions("Forwarded", 15);
});

test("a custom emoji is suggested, picked, and shown in messages and in imported reactions", async () => {
  await administer("emoji");
  await press(ada.page, "Add an emoji");
  await ada.page.getByLabel("Picture").setInputFiles({ name: `${LONG_NAME}.png`, mimeType: "image/png", buffer: logo() });
  await press(ada.page, "Save");
  await ada.page.getByText(`:${LONG_NAME}:`).waitFor();
  await ada.isAccessible("the list of emoji");
  await openRoom(ada, room);
  const reactions = [{ emoji: `:${LONG_NAME}:`, users: ["ada"] }];
  await openRoom(
    bob,
    await importRoom("Attic", [], [{ type: "message", id: "1", room: "1", from: "ada", at: Date.now(), text: "Old news", reactions }]),
  );

  const picture = { name: `:${LONG_NAME}:` };
  await bob.stored("Old news").getByRole("list", { name: "Reactions" }).getByRole("img", picture).waitFor();
  await bob.stored("Old news").hover();
  await bob.stored("Old news").locator(".tools button:not(.quick)").first().click();
  await press(bob.page, "Your team's emoji");
  await press(bob.page.getByRole("group", { name: "Your team's emoji" }), LONG_NAME);
  await ada
    .stored("Old news")
    .getByRole("button", { name: `:${LONG_NAME}: 2` })
    .waitFor();

  await field(bob).pressSequentially("Look :a_rook");
  await bob.page.getByRole("option", { name: LONG_NAME }).click();
  await field(bob).press("Enter");
  const shown = ada.stored("Look").getByRole("img", picture);
  await expect.poll(() => shown.evaluate((image: HTMLImageElement) => image.naturalWidth)).toBeGreaterThan(0);
});

test("all three work in an encrypted room", async () => {
  const secret = await createRoomToEncrypt(ada, "Vault");
  await switchOn(ada);
  await saveCode(ada);
  await invite(ada, "bob");
  await openRoom(bob, secret, true);
  await setUp(bob);
  await bob.say("I am in");
  await ada.hears("I am in");

  await field(ada).pressSequentially(`Quiet :${LONG_NAME}: @des`);
  await ada.page.getByRole("option", { name: "Shapes and colours" }).click();
  await field(ada).press("Enter");
  await forBob("Quiet")
    .getByRole("img", { name: `:${LONG_NAME}:` })
    .waitFor();
  await press(ada.page, "Start a call");
  await bob.page.getByRole("link", { name: "Join the call" }).waitFor();
  expect(JSON.stringify(await adasOtherDevice.auth.request("GET", `/v1/rooms/${secret}/entries`))).not.toMatch(/design|team-|a_rook/);
});
