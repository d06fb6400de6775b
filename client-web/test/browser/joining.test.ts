/** Joining and leaving through a provider, on a phone. The tests share a server and a browser, and run in order. */
import { Rookery, type Id } from "@rookery/sdk";
import { SignInFlows } from "@rookery/sdk/signin";
import type { Page } from "playwright-core";
import { afterAll, afterEach, beforeAll, expect, test } from "vitest";
import { MailServer } from "../mailserver.js";
import { Provider } from "../provider.js";
import { freePort, Server, WITHOUT_LIMITS } from "../server.js";
import { PASSWORD } from "../users.js";
import { dialog, press } from "./encrypting.js";
import { Person } from "./person.js";

const SIGN_IN = /^Sign in with .?Acme/;
/** Refused sign-ins and roles, requests that a sign-out has overtaken, and the manifest of a window that closes while it loads. */
const EXPECTED = /status of 403.*\/v1\/sessions\b|status of 409.*\/role|status of 401|Manifest: /;
let provider: Provider;
let mails: MailServer;
let server: Server;
let person: Person;
let page: Page;
let ada: Rookery, kim: Rookery, lee: Rookery;
let room: Id;

beforeAll(async () => {
  [provider, mails] = await Promise.all([new Provider().start(), new MailServer().start()]);
  for (const name of ["ada", "kim", "lee"]) {
    await provider.account(name, {
      preferred_username: name,
      name,
      email: `${name}@example.org`,
      email_verified: true,
      groups: name === "ada" ? ["chiefs"] : [],
    });
  }
  const port = await freePort();
  const settings = {
    ...WITHOUT_LIMITS,
    ...provider.settings("acme"),
    ...mails.settings(`http://127.0.0.1:${port}`),
    ROOKERY__SSO__ACME__ADMIN_GROUPS: "chiefs",
  };
  server = await (await new Server(settings, port).start()).serveDistAtPublicUrl();
  await provider.client(server.page, "acme");
  [ada, kim, lee] = [client(), client(), client()];
  person = await Person.arrive("visitor", server.page, { phone: true });
  page = person.page;
});

afterEach(async ({ task }) => {
  if (task.result?.state === "fail") await person.shot("failed-joining");
  expect(person.complaints.splice(0).filter((text) => !EXPECTED.test(text))).toEqual([]);
});

afterAll(async () => {
  await person.leave();
  for (const one of [ada, kim, lee]) one.close();
  await Promise.all([server.stop(), provider.stop()]);
  mails.stop();
});

const client = () => new Rookery({ server: server.url, client: "sdk" });
const sees = (text: string | RegExp) => page.getByText(text).first().waitFor();
const open = (hash: string) => page.evaluate((hash) => void (location.hash = hash), hash);
const invite = async (options: object) => new URL((await ada.auth.request<{ url: string }>("POST", "/v1/invites", options)).url).hash;

async function signInAt(providerPage: Page, user: string): Promise<void> {
  await providerPage.getByLabel("User", { exact: true }).fill(user);
  await press(providerPage, "Sign in");
}

async function enterPassword(name: string): Promise<void> {
  await page.getByLabel("User name").fill(name);
  await page.getByLabel("Password", { exact: true }).fill(PASSWORD);
  await page.keyboard.press("Enter");
}

async function signOut(): Promise<void> {
  await open("#/");
  await page.getByRole("button", { name: /profile and settings/ }).click();
  await page.getByRole("menuitem", { name: "Sign out" }).click();
  await page.getByLabel("User name").waitFor();
}

async function fitsAndIsAccessible(what: string): Promise<void> {
  await person.shot(what);
  expect(await page.getByRole("main").evaluate((main) => main.scrollWidth - main.clientWidth)).toBe(0);
  await person.isAccessible(what);
}

test("the first administrator comes through another host name and a provider, and sees the set-up after their deep link", async () => {
  await page.goto(`${server.page.replace("127.0.0.1", "localhost")}/#/admin/people`);
  await press(page, SIGN_IN);
  await signInAt(page, "ada");
  await page.getByRole("heading", { name: "People", level: 1 }).waitFor();
  await open("#/");
  await page.getByLabel("Name of the server").fill("Works");
  await press(page, "Continue");
  await press(page, "Start chatting");
  await signOut();

  const flows = new SignInFlows(ada);
  const { url, secret } = await flows.authorize("acme");
  await flows.withProvider({ provider: "acme", secret, response: await provider.authorize(url, "ada") });
  room = (await ada.rest.createRoom({ name: "plans", visibility: "private" })).id;
  for (const [name, user] of Object.entries({ kim, lee })) {
    const [, , to, secret] = (await invite({ email: `${name}@example.org` })).split("/");
    await user.register({ name, password: PASSWORD, invite: { room: to!, secret: secret! } });
  }
  await kim.rest.bots.create({ name: "weather" });
});

test("after a sign-out the provider asks again, and a user with an account signs in as before and links it", async () => {
  await open(`#/invite/${room}/${(await ada.rest.createInvite(room)).secret}`);
  await press(page, SIGN_IN);
  await signInAt(page, "kim");
  await press(page, "Sign in as before");
  await enterPassword("kim");
  await sees("You are signed in as @kim");
  await fitsAndIsAccessible("link-provider");
  const [popup] = await Promise.all([person.context.waitForEvent("page"), press(page, /^Continue to/)]);
  await Promise.all([popup.waitForEvent("close"), signInAt(popup, "kim")]);
  await sees("Your account is linked");
  await page.getByRole("heading", { name: "plans", level: 1 }).waitFor();
  await signOut();
});

test("while single sign-on is required, only guests register, and a password leads to the provider with its invitation", async () => {
  await ada.auth.request("PATCH", "/v1/admin/settings", { require_sso: true });
  await open(await invite({ rooms: [room], guest: true, email: "gil@example.com" }));
  await page.reload();
  await sees(/gil@example.com.*You will be a guest/s);
  await page.getByLabel("Your name").waitFor();
  await fitsAndIsAccessible("guest-invitation");

  await open(await invite({ rooms: [room] }));
  await sees("Sign in with your organisation's account to begin");
  expect(await page.getByRole("button", { name: "Create account" }).count()).toBe(0);
  await enterPassword("lee");
  await press(page, /^Continue to/);
  await signInAt(page, "lee");
  await person.ready();
  expect((await ada.rest.members(room)).items.map(({ user }) => user.name)).toContain("lee");
});

test("a browser that was signed out from elsewhere and has forgotten that is sent to the provider again", async () => {
  // Providers name the time of an authentication in whole seconds, and the server allows for that.
  await expect.poll(Date.now, { timeout: 10_000 }).toBeGreaterThan(Date.now() + 2_000);
  const { user } = (await ada.rest.members(room)).items.find(({ user }) => user.name === "lee")!;
  await ada.auth.request("POST", `/v1/admin/users/${user.id}/sign-out`);
  await sees("You have been signed out");
  await page.evaluate(() => localStorage.clear());
  await press(page, SIGN_IN);
  await signInAt(page, "ada");
  await person.ready();
});

test("an administrator suspends a user, exempts their bot, finds them by their state and enables them", async () => {
  await open(`#/admin/people/${kim.me}`);
  await press(page, "Suspend");
  await press(dialog(person, /^Suspend/), "Suspend");
  await sees("The account was suspended.");

  await open("#/admin/integrations");
  const paused = page.getByText("Paused", { exact: true });
  await paused.waitFor();
  await fitsAndIsAccessible("paused-bot");
  await page.getByRole("switch").click();
  await page.getByRole("switch", { checked: true }).waitFor();
  expect(await paused.count()).toBe(0);

  await open("#/admin/people");
  await page.getByLabel("State").selectOption({ label: "Suspended (1)" });
  await expect.poll(() => page.getByRole("table").getByRole("link").count(), { timeout: 30_000 }).toBe(1);
  await fitsAndIsAccessible("suspended-people");
  await page.getByRole("link", { name: "kim" }).click();
  await press(page, "Enable");
  await press(dialog(person, /^Enable/), "Enable");
  await sees("The account was enabled.");
});

test("a role that a group grants is not removed, and the page names the group", async () => {
  await open(`#/admin/people/${ada.me}`);
  await press(page, "Remove role");
  const [popup] = await Promise.all([person.context.waitForEvent("page"), press(page, /^Confirm with/)]);
  await signInAt(popup, "ada");
  await sees("You have confirmed");
  await press(dialog(person, /^Remove/), "Remove role");
  await sees("The group chiefs at Acme grants this role");
});
