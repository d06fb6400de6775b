/** Second factors and device codes. The tests share a server and a browser, and run in order. */
import { Rookery } from "@rookery/sdk";
import { SignInFlows } from "@rookery/sdk/signin";
import type { Page } from "playwright-core";
import { afterAll, afterEach, beforeAll, expect, test } from "vitest";
import { freePort, Server, WITHOUT_LIMITS } from "../server.js";
import { totp } from "../totp.js";
import { PASSWORD } from "../users.js";
import { dialog, press } from "./encrypting.js";
import { isFirefox, Person } from "./person.js";

let server: Server;
let person: Person;
let page: Page;
let ada: Rookery, bob: Rookery;
let recoveryCodes: string[];

beforeAll(async () => {
  server = await (
    await new Server({ ...WITHOUT_LIMITS, ROOKERY__AUTH__REGISTRATION: "open" }, await freePort()).start()
  ).serveDistAtPublicUrl();
  [ada, bob] = [client(), client()];
  await ada.register({ name: "ada", display_name: "Ada", password: PASSWORD, setup_token: await server.setupToken() });
  await ada.auth.request("PATCH", "/v1/admin/settings", {});
  await bob.register({ name: "bob", display_name: "Bob", password: PASSWORD });
  // Passkeys need a host name.
  person = await Person.arrive("ada", server.page.replace("127.0.0.1", "localhost"), { fullBrowser: true });
  page = person.page;
});

afterEach(async ({ task }) => {
  if (task.result?.state === "fail") await person.shot("failed-second-factor");
  // The server asks for a second factor or a confirmation by refusing a request.
  expect(person.complaints.splice(0).filter((text) => !/status of 40[034].*\/v1\/(sessions|me|device-codes)\b/.test(text))).toEqual([]);
});

afterAll(async () => {
  await person.leave();
  for (const one of [ada, bob]) one.close();
  await server.stop();
});

const client = (deviceLabel = "") => new Rookery({ server: server.url, client: "sdk", deviceLabel });
const sees = (text: string) => page.getByText(text).first().waitFor();
const open = (hash: string) => page.evaluate((hash) => void (location.hash = hash), hash);

async function enterPassword(name: string): Promise<void> {
  await page.getByLabel("User name").fill(name);
  await page.getByLabel("Password", { exact: true }).fill(PASSWORD);
  await page.keyboard.press("Enter");
}

async function enter(label: string, code: string): Promise<void> {
  await page.getByLabel(label, { exact: true }).fill(code);
  await page.keyboard.press("Enter");
}

async function signOut(): Promise<void> {
  await open("#/");
  await person.openSettings();
  await press(page, "Sign out");
  await page.getByLabel("User name").waitFor();
}

/** Reads the secret as a user without a camera does, and returns it. */
async function addApp(): Promise<string> {
  await page.getByRole("img", { name: "QR code" }).waitFor();
  const secret = await page.locator("form code").innerText();
  await enter("Code from your authenticator app", totp(secret));
  await sees("Save your recovery codes");
  return secret;
}

/** The page learns that the user has a factor before it gets the recovery codes. In Firefox, Playwright can't replace responses. */
async function letProfileOvertakeNewFactor(): Promise<void> {
  await page.getByRole("img", { name: "QR code" }).waitFor();
  await page.route(
    "**/v1/second-factor/totp",
    async (route) => {
      const [profile, response] = await Promise.all([page.waitForResponse("**/v1/me"), route.fetch()]);
      await profile.finished();
      await page.evaluate(() => new Promise(requestAnimationFrame));
      await route.fulfill({ response });
    },
    { times: 1 },
  );
}

test("a program signs in with a device code, which the user approves after signing in", async () => {
  const kiosk = client("Kiosk");
  const flows = new SignInFlows(kiosk);
  const [code, foreign] = [await flows.requestDeviceCode(), await flows.requestDeviceCode()];
  await page.goto(`${person.url}/${new URL(code.verification_uri_complete).hash}`);
  await sees("approve your other device");
  await enterPassword("ada");
  for (const text of [code.user_code, "Kiosk", "127.0.0.1", "Approve only if"]) await sees(text);
  await person.shot("device-approval");
  await person.isAccessible("the approval of a device");
  await press(page, "Approve");
  await sees("Approved.");
  expect((await flows.withDeviceCode(code)).user.name).toBe("ada");
  expect((await kiosk.rest.devices()).items.find(({ current }) => current)?.label).toBe("Kiosk");

  await open("#/device");
  await enter("Code", code.user_code);
  await sees("This code is unknown");
  await enter("Code", foreign.user_code.toLowerCase().replace("-", " "));
  await press(page, "Deny");
  await sees("Denied.");
  await expect(flows.withDeviceCode(foreign)).rejects.toMatchObject({ code: "not_found" });
  kiosk.close();
});

test("an administrator who requires a second factor sets up an app at once, and signs in with its code or a recovery code", async () => {
  await open("#/admin/settings");
  await page.getByLabel("All people").check();
  await press(page, "Save");
  await press(page, /^Authenticator app/);
  if (!isFirefox) await letProfileOvertakeNewFactor();
  const secret = await addApp();
  await person.shot("recovery-codes");
  await person.isAccessible("the recovery codes");
  recoveryCodes = await page.getByRole("listitem").allInnerTexts();
  expect(recoveryCodes).toHaveLength(10);
  const saved = await person.download(() => page.getByRole("link", { name: "Download" }).click());
  expect(saved.bytes.toString()).toContain(recoveryCodes.join("\n"));
  // The codes are shown only once, so Escape leaves them there.
  await page.keyboard.press("Escape");
  await press(page, "I have saved them");
  await sees("Who needs a second factor");

  await signOut();
  await enterPassword("ada");
  await enter("Code from your authenticator app", totp(secret, -10));
  await sees("This code is wrong");
  await person.isAccessible("the second step");
  await enter("Code from your authenticator app", totp(secret, 1));

  await person.ready();
  await signOut();
  await enterPassword("ada");
  await press(page, "Use a recovery code");
  await enter("Recovery code for signing in", "01234-56789-ABCDE-FGHJK-MNPQR");
  await sees("so it was not sent");
  for (const code of recoveryCodes.slice(4)) await new SignInFlows(ada).withCode("ada", PASSWORD, code);
  await enter("Recovery code for signing in", recoveryCodes[0]!);
  await sees("You have only 3 recovery codes left.");
  await person.openSettings("Account");
  await sees("You have only 3 recovery codes left. Create new ones, so that");
  await press(page, "Create new codes");
  await press(dialog(person, "Create new recovery codes?"), "Create new codes");
  await press(page, "I have saved them");
  await sees("10 left");
  await press(page, "Close");
});

test("a user without a factor sets one up while signing in", async () => {
  await signOut();
  await enterPassword("bob");
  await sees("This server requires one");
  await press(page, /^Authenticator app/);
  await addApp();
  await press(page, "I have saved them");
  await person.openSettings("Account");
  await press(page, "Remove Authenticator app");
  await press(dialog(person, /^Remove/), "Remove");
  await page.getByRole("alert").getByText("Add another one before").waitFor();
  person.complaints.splice(
    person.complaints.findIndex((text) => text.includes("status of 409")),
    1,
  );
  await press(page, "Cancel");
  await press(page, "Close");
});

// Firefox has no virtual authenticator that Playwright can reach.
test.skipIf(isFirefox)("a passkey alone signs in, and confirms the reset of another user's factor", async () => {
  const devtools = await person.context.newCDPSession(page);
  await devtools.send("WebAuthn.enable");
  await devtools.send("WebAuthn.addVirtualAuthenticator", {
    options: { protocol: "ctap2", transport: "internal", hasResidentKey: true, hasUserVerification: true, isUserVerified: true },
  });
  await signOut();
  await enterPassword("ada");
  await sees("Your password was right");
  server.admin(["reset-second-factor", "ada"]);
  await enter("Code from your authenticator app", "123456");
  await sees("Your second factor was just reset");
  await press(page, "Back to signing in");
  await enterPassword("ada");
  await press(page, /^Passkey/);
  await page.getByLabel("Name of the passkey").fill("Laptop");
  await press(page, "Create passkey");
  await press(page, "I have saved them");
  await person.openSettings("Account");
  await page.getByRole("button", { name: "Remove Laptop" }).scrollIntoViewIfNeeded();
  await person.shot("factor-settings");
  await person.isAccessible("the second factors");
  await press(page, "Sign out");

  await press(page, "Sign in with a passkey");
  await person.ready();
  await open(`#/admin/people/${bob.me}`);
  await press(page, "Reset");
  await press(page, "Confirm with a passkey");
  await sees("You have confirmed");
  await page.keyboard.press("Enter");
  await sees("The second factor was reset.");
  await expect(bob.signIn("bob", PASSWORD)).rejects.toMatchObject({ secondFactor: { factors: [] } });
});
