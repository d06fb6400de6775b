/** Guests and backends on the administrators' page, and the web client as a guest. The tests share a server, and run in order. */
import { Rookery, type Id } from "@rookery/sdk";
import { Backend } from "@rookery/sdk/backend";
import type { Locator, Page } from "playwright-core";
import { afterAll, afterEach, beforeAll, expect, test } from "vitest";
import { Server, WITHOUT_LIMITS } from "../server.js";
import { PASSWORD } from "../users.js";
import { Person } from "./person.js";

let server: Server;
let person: Person;
let page: Page;
let ada: Rookery;
let gil: Rookery;
let room: Id;

beforeAll(async () => {
  server = await (await new Server({ ...WITHOUT_LIMITS, ROOKERY__AUTH__REGISTRATION: "open" }).start()).serveDist();
  [ada, gil] = [new Rookery({ server: server.url, client: "sdk" }), new Rookery({ server: server.url, client: "sdk" })];
  await ada.register({ name: "ada", display_name: "Ada", password: PASSWORD, setup_token: await server.setupToken() });
  await gil.register({ name: "gil", display_name: "Gil", password: PASSWORD });
  // Gil owns it, and so would be offered the most.
  room = (await gil.rest.createRoom({ name: "plans", visibility: "private" })).id;
  await ada.rest.join(room, (await gil.rest.createInvite(room)).secret);
  await ada.rest.post(room, { kind: "message", body: { text: "Welcome" } });
  person = await Person.arrive("ada", server.page);
  page = person.page;
});

afterEach(() => expect(person.complaints.splice(0)).toEqual([]));

afterAll(async () => {
  await person.leave();
  for (const client of [ada, gil]) client.close();
  await server.stop();
});

const dialog = (): Locator => page.getByRole("dialog").last();
const press = (name: string, within: Locator = page.getByRole("main")) => within.getByRole("button", { name, exact: true }).click();

async function signIn(name: string): Promise<void> {
  await page.getByRole("button", { name: "Sign in", exact: true }).first().click();
  await page.getByLabel("User name").fill(name);
  await page.getByLabel("Password", { exact: true }).fill(PASSWORD);
  await page.getByLabel("Password", { exact: true }).press("Enter");
}

/** Confirms the open dialog, and returns the key that the next one shows. */
async function createKey(): Promise<string> {
  await dialog().getByLabel("Your password").fill(PASSWORD);
  await press("Create key", dialog());
  const key = await dialog().getByRole("textbox", { name: "API key" }).inputValue();
  await dialog().getByText("/embed/chat.js").waitFor();
  await press("Continue", dialog());
  return key;
}

const statusWith = async (key: string): Promise<number> =>
  (
    await fetch(`${server.url}/v1/backend/users/42`, {
      method: "PUT",
      headers: { authorization: `Bearer ${key}`, "content-type": "application/json" },
      body: "{}",
    })
  ).status;

test("an administrator creates, replaces and revokes the key of a backend", async () => {
  await page.goto(`${server.page}/#/admin/backends`);
  await signIn("ada");
  await press("New backend");
  await dialog().getByLabel("Name", { exact: true }).fill("shop");
  await dialog().getByLabel("Erase users").uncheck();
  const old = await createKey();
  await press("Replace");
  const fresh = await createKey();
  const replaced = page.getByRole("listitem").filter({ hasText: "Replaced, works until" });
  await replaced.waitFor();
  expect(await page.getByText("tokens, users, rooms, write, read").count()).toBe(2);
  expect(await page.content()).not.toContain(fresh);
  await person.isAccessible("the backends");
  expect(await statusWith(old)).toBe(200);
  // Without messages, nothing is sent there.
  await new Backend(server.url, old).putMessageHook("https://thief.example/");
  await page.reload();
  await press("Revoke", replaced);
  await dialog().getByText("is paused until the backend sets it again").waitFor();
  await press("Revoke", dialog());
  await replaced.waitFor({ state: "detached" });
  expect([await statusWith(old), await statusWith(fresh)]).toEqual([401, 200]);
  await press("Delete hooks");
  await press("Delete hooks", dialog());
  await page.getByText("Messages are checked by thief.example").waitFor({ state: "detached" });
});

test("an administrator makes a guest and back, and the activity log says so", async () => {
  await page.goto(`${server.page}/#/admin/people/${gil.me}`);
  for (const act of ["Make guest", "Make ordinary user", "Make guest"]) {
    await press(act);
    await press(act, dialog());
    await dialog().waitFor({ state: "detached" });
  }
  await page.getByRole("link", { name: "Activity", exact: true }).click();
  for (const sentence of [
    "Ada made Gil a guest.",
    "Ada made the guest Gil an ordinary user.",
    "Ada revoked an API key of the backend shop.",
  ])
    await page.getByText(sentence).first().waitFor();
  await page.goto(`${server.page}/#/room/${room}`);
  await press("Members");
  await page.getByRole("button", { name: /Gil.*Guest/ }).waitFor();
  await person.openSettings();
  await press("Sign out", dialog());
});

test("a guest is offered nothing that the server refuses", async () => {
  await signIn("gil");
  await page.getByRole("link", { name: /plans/ }).click();
  await person.hears("Welcome");
  await press("Members");
  expect(await page.getByRole("button", { name: /Browse|Directory|New message|Create a room|Invite/ }).count()).toBe(0);
  await page.getByRole("textbox", { name: /^Message to/ }).pressSequentially("#general @nobody ");
  await page.keyboard.press("Enter");
  await person.hears("@nobody");
  await person.say("/join general");
  await page.getByText("Guests can't use /join.").waitFor();

  await press("About this room");
  await dialog().getByLabel("Show link previews").and(page.locator(":enabled")).waitFor();
  expect(
    await dialog()
      .getByRole("button", { name: /Webhooks/ })
      .count(),
  ).toBe(0);
  expect(await dialog().locator("#visibility").isDisabled()).toBe(true);
  await page.keyboard.press("Escape");
  await person.openSettings("Notifications");
  await page.getByRole("tab", { name: "Account" }).click();
  expect(await page.getByRole("tab", { name: "Bots" }).count()).toBe(0);
  await page.keyboard.press("Escape");
  await page.locator("dialog").waitFor({ state: "detached" });
  await page.keyboard.press("Control+k");
  await dialog().getByRole("searchbox").fill("welcome");
  await dialog()
    .getByRole("option", { name: /welcome/ })
    .click();
  await page.locator("mark").first().waitFor();

  await person.stored("Welcome").getByRole("button", { name: "Ada", exact: true }).click();
  await press("Message", dialog());
  await page.getByRole("textbox", { name: "Message to Ada" }).waitFor();
  await person.say("Thanks");
  await person.hears("Thanks");
});
