/** Single sign-on with a real provider. The tests share a server and a browser, and run in order. */
import { Rookery, type Id } from "@rookery/sdk";
import type { Locator, Page } from "playwright-core";
import { afterAll, afterEach, beforeAll, expect, test } from "vitest";
import { Provider } from "../provider.js";
import { freePort, Server, WITHOUT_LIMITS } from "../server.js";
import { PASSWORD } from "../users.js";
import { createRoomToEncrypt, dialog, press, saveCode, switchOn } from "./encrypting.js";
import { Person } from "./person.js";

const settings: Record<string, string> = { ...WITHOUT_LIMITS, ROOKERY__AUTH__REGISTRATION: "open" };
/** Refused sign-ins, requests that a logout has overtaken, and the manifest of a window that closes while it loads. */
const EXPECTED = /status of 40[34].*\/v1\/sessions\b|status of 401|Manifest: /;
let provider: Provider;
let server: Server;
let person: Person;
let page: Page;
let ada: Rookery;
let room: Id;

beforeAll(async () => {
  provider = await new Provider().start();
  Object.assign(settings, provider.settings("acme"));
  for (const [name, shown] of [
    ["ada", "Ada"],
    ["grace", "Grace"],
  ] as const) {
    await provider.account(name, { preferred_username: name, name: shown, email: `${name}@example.org`, email_verified: true });
  }
  server = await (await new Server(settings, await freePort()).start()).serveDistAtPublicUrl();
  await provider.client(server.page, "acme");
  ada = new Rookery({ server: server.url, client: "sdk" });
  await ada.register({ name: "ada", display_name: "Ada", password: PASSWORD, setup_token: await server.setupToken() });
  await ada.auth.request("PATCH", "/v1/admin/settings", {});
  room = (await ada.rest.createRoom({ name: "plans", visibility: "private" })).id;
  person = await Person.arrive("grace", server.page);
  page = person.page;
});

afterEach(async ({ task }) => {
  if (task.result?.state === "fail") await person.shot("failed-sso");
  expect(person.complaints.splice(0).filter((text) => !EXPECTED.test(text))).toEqual([]);
});

afterAll(async () => {
  await person.leave();
  ada.close();
  await Promise.all([server.stop(), provider.stop()]);
});

const sees = (text: string | RegExp) => page.getByText(text).first().waitFor();
const open = (hash: string) => page.evaluate((hash) => void (location.hash = hash), hash);
const SIGN_IN = /^Sign in with .?Acme/;

async function signInAt(providerPage: Page, user: string): Promise<void> {
  await providerPage.getByLabel("User", { exact: true }).fill(user);
  await press(providerPage, "Sign in");
}

/** Clicks something that opens the provider's window, and signs in there. The provider has no session, so it always asks. */
async function visitProvider(opener: Locator, user: string): Promise<void> {
  await person.context.clearCookies({ name: /^session_/ });
  const [popup] = await Promise.all([person.context.waitForEvent("page"), opener.click()]);
  await Promise.all([popup.waitForEvent("close"), signInAt(popup, user)]);
}

test("a cancelled, a foreign and a replayed response are explained, and a first sign-in leads to the invitation", async () => {
  await page.goto(`${server.page}/#/invite/${room}/${(await ada.rest.createInvite(room)).secret}`);
  await press(page, SIGN_IN);
  await press(page, "Cancel");
  await sees("The sign-in was cancelled");
  await press(page, "Back to signing in");

  await press(page, SIGN_IN);
  const [callback] = await Promise.all([page.waitForRequest(/\/v1\/sso\/acme\/callback/), signInAt(page, "grace")]);
  await page.getByRole("heading", { name: "plans", level: 1 }).waitFor();

  const { url } = await ada.auth.askAnonymously<{ url: string }>("POST", "/v1/sso/acme/authorizations");
  for (const response of [new URL(callback.url()).search.slice(1), await provider.authorize(url, "ada")]) {
    await open(`#/sso/acme?${response}`);
    await sees("This sign-in was not started in this tab");
    expect(new URL(page.url()).hash).toBe("#/");
    await press(page, "Back to your rooms");
  }
  await person.openSettings("Account");
  await sees("signs in only through a linked provider");
  await sees(/Linked to .?grace@example.org/);
  expect(await page.getByText("Change password").count()).toBe(0);
  await press(page, "Close");
});

test("the open room and its keys outlast a back-channel logout", async () => {
  await createRoomToEncrypt(person, "vault");
  await switchOn(person);
  await saveCode(person);
  await person.say("before the logout");
  await person.hears("before the logout");

  const body = new URLSearchParams({ logout_token: await provider.logoutToken("grace") });
  expect((await fetch(`${server.url}/v1/sso/acme/logout`, { method: "POST", body })).ok).toBe(true);
  await sees("this device is still unlocked");
  // The provider still has its session, and asks nothing.
  await press(page, SIGN_IN);
  await person.hears("before the logout");
  await person.say("after it");
  await person.hears("after it");
  await person.openSettings();
  await press(page, "Sign out");
  await press(dialog(person, "Do you have your recovery code?"), "Sign out");
  await page.getByLabel("User name").waitFor();
});

test("an administrator links their account, confirms a grave action at the provider, and tests it", async () => {
  await page.getByLabel("User name").fill("ada");
  await page.getByLabel("Password", { exact: true }).fill(PASSWORD);
  await page.keyboard.press("Enter");
  await person.openSettings("Account");
  await press(page, "Link Acme");
  await sees(/your account signs in only through .?Acme/);
  await visitProvider(page.getByRole("button", { name: /^Continue to/ }), "ada");
  await page.getByRole("button", { name: "Unlink Acme" }).waitFor();
  await press(page, "Close");

  await open("#/admin/backends");
  await press(page, "New backend");
  const form = dialog(person, "New backend");
  await form.getByLabel("Name", { exact: true }).fill("shop");
  // As a browser does that blocks pop-ups.
  await page.evaluate(() => void (window.open = () => null));
  await press(form, /^Confirm with .?Acme/);
  await form.getByRole("link", { name: "Open it now" }).waitFor();
  await person.shot("confirm-with-provider");
  await person.isAccessible("the confirmation");
  await visitProvider(form.getByRole("link", { name: "Open it now" }), "ada");
  await sees("You have confirmed");
  await page.keyboard.press("Enter");
  await page.getByRole("dialog", { name: /shop/ }).waitFor();

  await open("#/admin/sso");
  await page.reload();
  await sees(`${server.page}/v1/sso/acme/callback`);
  await press(page, "Test");
  await page.getByRole("listitem").filter({ hasText: "Signing keys" }).getByText("OK", { exact: true }).waitFor();
  await visitProvider(page.getByRole("button", { name: "Trial sign-in" }), "grace");
  await page.getByRole("list", { name: "Results" }).getByText("Claims", { exact: true }).waitFor();
  await person.shot("provider-test");
  await person.isAccessible("the providers");
  await open("#/");
  await person.openSettings();
  await press(page, "Sign out");
  await page.getByLabel("User name").waitFor();
});

test("without passwords and with the provider down, a sign-in link lets an administrator in", async () => {
  settings["ROOKERY__AUTH__PASSWORDS"] = "false";
  await server.kill();
  await Promise.all([server.start(), provider.down(true)]);
  await page.reload();
  await press(page, SIGN_IN);
  await sees("The provider can't be used at the moment");
  expect(person.complaints.splice(0).filter((text) => !text.includes("status of 503"))).toEqual([]);
  expect(await page.locator("input").count()).toBe(0);

  const link = `#${/#(\/sign-in\/[\w.~-]+)/.exec(JSON.stringify(server.admin(["sign-in-link", "ada"])))![1]}`;
  await open(link);
  await sees("This link signs you in once");
  await page.reload();
  await press(page, "Sign in");
  await person.ready();
  await open("#/admin/people");
  await page.getByRole("link", { name: "Grace" }).click();
  await press(page, "Unlink");
  await sees("You have confirmed");
  await press(dialog(person, /^Unlink/), "Unlink");
  await sees("They have no password that works.");

  await open(link);
  await press(page, "Sign in");
  await sees("This link has expired or was used before");
});
