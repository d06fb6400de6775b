/**
 * Single sign-on with a real Keycloak: a browser uses its login page, and the REST API shows the result. Keycloak is a large download
 * and starts slowly, so these tests run only with `ROOKERY_TEST_KEYCLOAK=1`, which `make test-keycloak` sets.
 */
import type { OwnProfile, Session } from "@rookery/sdk";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { Keycloak } from "../keycloak.js";
import { freePort, Server, until, WITHOUT_LIMITS } from "../server.js";
import { PASSWORD } from "../users.js";
import { Person } from "./person.js";

interface Check {
  name: string;
  outcome: "ok" | "warning" | "error";
  detail: string;
}

const NAME = "keycloak";
/** With the download. */
const START_MS = 600_000;

const keycloak = new Keycloak();
/** The server reads them at each start. */
const settings: Record<string, string> = { ...WITHOUT_LIMITS };
let server: Server;
let browser: Person;
/** The first administrator, who has a password. */
let root: Session;

function request(method: string, path: string, session?: Session, body?: object): Promise<Response> {
  const headers = {
    ...(body && { "content-type": "application/json" }),
    ...(session && { authorization: `Bearer ${session.access_token}` }),
  };
  return fetch(`${server.url}/v1${path}`, { method, headers, ...(body && { body: JSON.stringify(body) }) });
}

/** The body of a response that must be a success. */
async function ask<T>(...what: Parameters<typeof request>): Promise<T> {
  const response = await request(...what);
  if (!response.ok) throw new Error(`${what[0]} ${what[1]} returned ${response.status}: ${await response.text()}`);
  return (await response.json()) as T;
}

/** Starts an authorization at `path`, enters the user's password at Keycloak, and returns the body that completes the authorization. */
async function authorize(user: string, path: string, session?: Session, body?: object): Promise<object> {
  const { url, secret } = await ask<{ url: string; secret: string }>("POST", path, session, body);
  const { page } = browser;
  await page.goto(url);
  // Keycloak does not ask for the name of a user who is already signed in.
  if (await page.locator("input[name=username]").count()) await page.locator("input[name=username]").fill(user);
  await page.locator("input[name=password]").fill(PASSWORD);
  const [callback] = await Promise.all([
    page.waitForResponse((response) => response.url().startsWith(`${server.url}/v1/sso/${NAME}/callback?`)),
    page.getByRole("button", { name: "Sign In" }).click(),
  ]);
  const [, response] = callback.headers()["location"]!.split(`/#/sso/${NAME}?`);
  // Otherwise the navigation to the web client could interrupt the next one.
  await page.waitForURL(`${server.url}/**`);
  return { provider: NAME, secret, response };
}

/** Signs in with a new session at Keycloak. */
async function signIn(user: string): Promise<Session> {
  await browser.context.clearCookies();
  return ask("POST", "/sessions/sso", undefined, { ...(await authorize(user, `/sso/${NAME}/authorizations`)), client: "sdk" });
}

const stateOf = async ({ device }: Session) => (await ask<{ state: string }>("GET", `/sessions/${device}/state`)).state;
const expiryOf = (session: Session) => until(async () => (await stateOf(session)) === "expired", "the expiry of the session");
const testConfiguration = async () => (await ask<{ checks: Check[] }>("POST", `/admin/sso/${NAME}/test`, root)).checks;
const withOutcome = (checks: Check[], outcome: Check["outcome"]) => checks.filter((check) => check.outcome === outcome);

describe.runIf(process.env["ROOKERY_TEST_KEYCLOAK"])("Keycloak", () => {
  beforeAll(async () => {
    await keycloak.start();
    const port = await freePort();
    const url = `http://127.0.0.1:${port}`;
    Object.assign(settings, { ROOKERY__LISTEN__PUBLIC_URL: url }, await keycloak.addClient(url, NAME));
    server = await new Server(settings, port).start();
    root = await ask("POST", "/accounts", undefined, {
      name: "founder",
      password: PASSWORD,
      setup_token: await server.setupToken(),
      client: "sdk",
    });
    browser = await Person.arrive("browser", url);
  }, START_MS);
  afterAll(async () => {
    await Promise.all([browser?.leave(), server?.stop(), keycloak.stop()]);
  });

  // The server asks Keycloak about its sessions every 5 minutes, so only a back-channel logout can end one here.
  describe("with three settings", () => {
    test("the test of the configuration finds no error", async () => {
      const checks = await testConfiguration();
      expect(withOutcome(checks, "error")).toEqual([]);
      expect(withOutcome(checks, "ok").map(({ name }) => name)).toEqual(
        expect.arrayContaining(["discovery", "keys", "client", "redirect_uri"]),
      );
    });

    test("the test of the configuration names a wrong secret", async () => {
      const checks = await keycloak.withClient({ secret: "another-secret" }, testConfiguration);
      expect(withOutcome(checks, "error")).toMatchObject([{ name: "client", detail: expect.stringContaining("secret") }]);
    });

    test("the test of the configuration names a redirect URI that is not registered", async () => {
      const checks = await keycloak.withClient({ redirectUris: [`${server.url}/elsewhere`] }, testConfiguration);
      expect(withOutcome(checks, "error")).toMatchObject([
        { name: "redirect_uri", detail: expect.stringContaining(`/v1/sso/${NAME}/callback`) },
      ]);
    });

    test("the first sign-in creates an account, and the second finds it", async () => {
      await keycloak.addUser("ada", "Ada", "Lovelace");
      const first = await signIn("ada");
      expect(first.user).toMatchObject({ name: "ada", display_name: "Ada Lovelace", email: "ada@example.com" });
      expect(await ask("GET", "/me/sign-in", first)).toMatchObject({
        password: false,
        identities: [{ provider: NAME, issuer: keycloak.issuer }],
      });
      expect((await signIn("ada")).user.id).toBe(first.user.id);
    });

    test("a logout at Keycloak expires the session that came from it, and no other", async () => {
      await keycloak.addUser("bob", "Bob", "Kahn");
      const [other, session] = [await signIn("bob"), await signIn("bob")];
      await browser.page.goto(`${keycloak.issuer}/protocol/openid-connect/logout`);
      await browser.page.getByRole("button", { name: "Logout" }).click();
      await expiryOf(session);
      expect((await request("POST", "/sessions/refresh", undefined, { refresh_token: session.refresh_token })).status).toBe(401);
      expect(await stateOf(other)).toBe("active");
    });

    test("Keycloak's administrator can sign a user out", async () => {
      await keycloak.addUser("claude", "Claude", "Shannon");
      const session = await signIn("claude");
      await keycloak.signOut("claude");
      await expiryOf(session);
    });

    test("sign-in and logout work with a new signing key", async () => {
      await keycloak.addUser("whit", "Whitfield", "Diffie");
      const { user } = await signIn("whit");
      await keycloak.signOut("whit");
      const key = await keycloak.signingKey();
      await keycloak.rotateKeys();
      expect(await keycloak.signingKey()).not.toBe(key);
      const session = await signIn("whit");
      expect(session.user.id).toBe(user.id);
      await keycloak.signOut("whit");
      await expiryOf(session);
    });
  });

  describe("with groups, and a check of the sessions every second", () => {
    let room: string;

    const rightsOf = async (session: Session) => ({
      administration: (await ask<OwnProfile>("GET", "/me", session)).permissions?.administration,
      isMember: (await ask<{ items: { id: string }[] }>("GET", "/rooms", session)).items.some(({ id }) => id === room),
    });

    beforeAll(async () => {
      await keycloak.addGroup("operators");
      ({ id: room } = await ask<{ id: string }>("POST", "/rooms", root, { name: "operations", visibility: "private" }));
      Object.assign(settings, {
        ROOKERY__SSO__KEYCLOAK__ADMIN_GROUPS: "operators",
        ROOKERY__SSO__KEYCLOAK__ROOMS: `operators=${room}`,
        ROOKERY__AUTH__PROVIDER_CHECK_S: "1",
      });
      await server.kill("SIGTERM");
      await server.start();
    });

    async function signInOperator(user: string, firstName: string, lastName: string): Promise<Session> {
      await keycloak.addUser(user, firstName, lastName);
      await keycloak.setMember(user, "operators", true);
      return signIn(user);
    }

    test("a group grants the role and a room, and leaving the last group takes both from a running session", async () => {
      const session = await signInOperator("grace", "Grace", "Hopper");
      expect(await rightsOf(session)).toEqual({ administration: "full", isMember: true });
      // Keycloak now omits the claim, instead of sending an empty list.
      await keycloak.setMember("grace", "operators", false);
      await expect.poll(() => rightsOf(session), { timeout: 30_000 }).toEqual({ administration: undefined, isMember: false });
      expect(await stateOf(session)).toBe("active");
    });

    test("a trial sign-in finds no fault", async () => {
      await keycloak.addUser("edsger", "Edsger", "Dijkstra");
      await keycloak.setMember("edsger", "operators", true);
      await browser.context.clearCookies();
      const response = await authorize("edsger", `/me/sso/${NAME}/authorizations`, root, { purpose: "test" });
      const { checks } = await ask<{ checks: Check[] }>("POST", "/me/sso/responses", root, response);
      expect(withOutcome(checks, "ok")).toEqual(checks);
      expect(checks.find(({ name }) => name === "groups")?.detail).toContain("operators");
    });

    test("an administrator without a password confirms at Keycloak, which asks for its password again", async () => {
      const session = await signInOperator("radia", "Radia", "Perlman");
      const createLink = () => request("POST", `/admin/users/${root.user.id}/reset-link`, session, {});
      expect(await (await createLink()).json()).toMatchObject({ code: "invalid", fields: [{ field: "password" }] });
      await ask(
        "POST",
        "/me/sso/responses",
        session,
        await authorize("radia", `/me/sso/${NAME}/authorizations`, session, { purpose: "confirm" }),
      );
      expect((await createLink()).status).toBe(201);
    });

    test("the session of a disabled user expires", async () => {
      await keycloak.addUser("dennis", "Dennis", "Ritchie");
      const session = await signIn("dennis");
      expect(await stateOf(session)).toBe("active");
      await keycloak.disable("dennis");
      await expiryOf(session);
    });
  });
});
