/** Notifications from the server, by Web Push. The browser's push service is replaced: tests reach none. */
import { randomBytes } from "node:crypto";
import { Rookery } from "@rookery/sdk";
import { afterAll, beforeAll, expect, test } from "vitest";
import { Server, until } from "../server.js";
import { connectUser, PASSWORD } from "../users.js";
import { Person } from "./person.js";

/** The worker's globals, with the newest call that shows a notification, and whether each was silent. */
type Scope = { registration: ServiceWorkerRegistration; showing?: Promise<void>; silences: boolean[] };

let server: Server;
let grace: Rookery;
let ada: Person;
let garden: string;
let harbour: string;

beforeAll(async () => {
  server = await (await new Server().start()).serveDist();
  ada = await Person.arrive("ada", server.page, { fullBrowser: true });
  await ada.context.grantPermissions(["notifications"]);
  await ada.context.addInitScript(
    ({ endpoint, keys }) => {
      if (!("PushManager" in globalThis)) return;
      const key = "subscribed";
      const subscription = {
        endpoint,
        options: {},
        toJSON: () => ({ endpoint, keys }),
        unsubscribe: async () => localStorage.removeItem(key),
      };
      const get = async () => (localStorage.getItem(key) ? subscription : null);
      const subscribe = async ({ applicationServerKey }: { applicationServerKey: string }) => {
        localStorage.setItem(key, applicationServerKey);
        return subscription;
      };
      Object.assign(PushManager.prototype, { getSubscription: get, subscribe });
    },
    {
      endpoint: `${server.url.replace("http:", "https:")}/push`,
      keys: { p256dh: Buffer.concat([Buffer.of(4), randomBytes(64)]).toString("base64url"), auth: randomBytes(16).toString("base64url") },
    },
  );
  await ada.register();
  garden = await ada.createRoom("Garden");
  grace = await connectUser(server, "grace");
  grace.learnRoom(await grace.rest.join(garden));
  harbour = await ada.createRoom("Harbour");
  await ada.inWorker(() => {
    const scope = globalThis as unknown as Scope;
    const show = scope.registration.showNotification.bind(scope.registration);
    scope.silences = [];
    scope.registration.showNotification = (title, options) =>
      (scope.showing = show(title, options).then(() => void scope.silences.push(options?.silent ?? false)));
  });
});
afterAll(async () => {
  const { complaints } = ada;
  await ada.leave();
  grace.close();
  await server.stop();
  expect(complaints).toEqual([]);
});

const push = (message: object) =>
  ada.push(JSON.stringify({ type: "message", at: Date.now(), from_name: "Grace", is_direct: false, is_mentioned: false, ...message }));
const shown = () =>
  ada.inWorker(async () => {
    const scope = globalThis as unknown as Scope;
    // Chromium forgets a notification if it is asked for all while that one is about to appear.
    for (let last; last !== scope.showing;) await (last = scope.showing);
    return (await scope.registration.getNotifications()).map(({ title, body, tag }) => ({ title, body, tag }));
  });
const answer = (method: string) =>
  ada.page.waitForResponse((one) => one.url().includes("/v1/me/push") && one.request().method() === method);
const openSettings = () => ada.openSettings("Notifications");

test("the browser is subscribed at each start, until the user turns notifications off", async () => {
  const { page } = ada;
  const box = page.getByLabel("Show notifications on this device");
  await openSettings();
  const [subscribed] = await Promise.all([answer("PUT"), box.check()]);
  expect(subscribed.status()).toBe(200);
  expect(await page.evaluate(() => localStorage.getItem("subscribed"))).toMatch(/^[\w-]{87}$/);
  const [again] = await Promise.all([answer("PUT"), page.reload()]);
  expect(again.status()).toBe(200);
  await openSettings();
  const [ended] = await Promise.all([answer("DELETE"), box.uncheck()]);
  expect(ended.status()).toBe(204);
  expect(await page.evaluate(() => localStorage.getItem("subscribed"))).toBeNull();
  await Promise.all([answer("PUT"), box.check()]);
});

test("choices count on all devices", async () => {
  const { page } = ada;
  const phone = new Rookery({ server: server.url });
  await phone.signIn("ada", PASSWORD);
  await page.getByLabel("Show the text of messages").check();
  await page.getByLabel("Quiet hours").check();
  await until(async () => (await phone.rest.notifications()).quiet_hours, "the quiet hours");
  expect(await phone.rest.notifications()).toMatchObject({ show_text: true, quiet_hours: { from: "22:00", until: "07:00" }, rooms: [] });
  await phone.rest.setRoomNotifications(garden, { level: "nothing", muted_until: null });
  await phone.rest.setNotifications({ quiet_hours: null, show_text: false });
  await page.reload();
  await page.getByRole("link", { name: /^Garden.*No notifications/ }).waitFor();
  await openSettings();
  expect(await page.getByLabel("Show the text of messages").isChecked()).toBe(false);
  expect(await page.getByLabel("Quiet hours").isChecked()).toBe(false);
  await page.keyboard.press("Escape");
  await phone.signOut();
});

test("the worker shows what the server sends, and a click leads to the message", async () => {
  const { page } = ada;
  await page.getByRole("heading", { name: "Harbour", level: 1 }).waitFor();
  // Both are unread: the page closes notifications of other messages.
  const first = await grace.rest.post(garden, { kind: "message", body: { text: "look" } });
  const { seq } = await grace.rest.post(garden, { kind: "message", body: { text: "the fields are wet" } });
  await push({ room: harbour, room_name: "Harbour", seq: 1, text: "in sight already" });
  await push({ room: garden, room_name: "Garden", seq: first.seq, is_mentioned: true });
  await until(async () => (await shown()).map(({ tag }) => tag).join() === garden, "one notification");
  expect(await shown()).toEqual([{ title: "Grace in Garden", body: "Mentions you", tag: garden }]);
  await push({ room: garden, room_name: "Garden $& ROOM", seq, text: "<b>wet</b> &amp; **cold**" });
  await until(async () => (await shown())[0]?.body.includes("wet"), "the next one");
  expect(await shown()).toEqual([{ title: "Grace in Garden $& ROOM", body: "<b>wet</b> &amp; **cold**", tag: garden }]);
  await ada.inWorker(async () => {
    const scope = globalThis as unknown as {
      registration: ServiceWorkerRegistration;
      dispatchEvent(event: Event): void;
      NotificationEvent: new (type: string, init: object) => Event;
    };
    const [notification] = await scope.registration.getNotifications();
    scope.dispatchEvent(new scope.NotificationEvent("notificationclick", { notification }));
  });
  await page.getByRole("heading", { name: "Garden", level: 1 }).waitFor();
  expect(new URL(page.url()).hash).toBe(`#/room/${garden}/${seq}`);
  await ada.hears("the fields are wet");
});

test("a notification closes when its message is read", async () => {
  const { page } = ada;
  await page.getByRole("link", { name: /^Harbour/ }).click();
  await page.getByRole("heading", { name: "Harbour", level: 1 }).waitFor();
  // While the page leaves the room, what comes counts as read: then the next message is notified of.
  await until(async () => {
    const { seq } = await grace.rest.post(garden, { kind: "message", body: { text: "and cold" } });
    await push({ room: garden, room_name: "Garden", seq });
    return until(async () => (await shown()).length, "the notification", 2_000).catch(() => false);
  }, "a notification");
  await page.getByRole("link", { name: /^Garden/ }).click();
  await ada.hears("and cold");
  await until(async () => !(await shown()).length, "its end");
});

test("every push shows a notification, which is silent if the user does not need it", async () => {
  await ada.inWorker(() => void (globalThis as unknown as Scope).silences.splice(0));
  // Garden is in sight. The reply in its thread stays unread.
  const reply = { room: garden, room_name: "Garden", seq: 1_000, thread: 3, text: "in a thread" };
  const pushes: [string, () => Promise<unknown>, boolean][] = [
    ["a new message", () => push(reply), false],
    ["one that is shown already", () => push(reply), true],
    ["an older one", () => push({ ...reply, seq: 999, text: "older" }), true],
    ["one in sight", () => push({ room: garden, seq: 1_001 }), true],
    ["an unknown kind", () => push({ type: "call" }), true],
    ["no JSON", () => ada.push("ping"), true],
    ["no data", () => ada.push(""), true],
  ];
  for (const [what, send, isSilent] of pushes) {
    await send();
    const silences = await until(
      () =>
        ada.inWorker(() => {
          const { silences } = globalThis as unknown as Scope;
          return silences.length > 0 && silences.splice(0);
        }),
      what,
    );
    expect(silences, what).toEqual([isSilent]);
    await until(async () => (await shown()).map(({ body }) => body).join() === reply.text, `only the reply after ${what}`);
  }
});

test("the worker speaks the language that the user has chosen", async () => {
  const { page } = ada;
  const choose = async (label: string, code: string) => {
    await page.getByLabel(label).selectOption(code);
    await until(() => page.evaluate(async (code) => (await (await caches.match("/language"))?.text()) === code, code), "the language");
  };
  await ada.openSettings("Appearance");
  await choose("Language", "de");
  await push({ room: harbour, seq: 1_000 });
  await until(async () => (await shown()).some(({ body }) => body === "Neue Nachricht"), "the German notification");
  await choose("Sprache", "en");
  await page.keyboard.press("Escape");
});

test("signing out ends the subscription", async () => {
  await openSettings();
  await ada.page.getByRole("button", { name: "Sign out", exact: true }).click();
  await ada.page.getByRole("heading", { name: "Welcome back" }).waitFor();
  expect(await ada.page.evaluate(() => localStorage.getItem("subscribed"))).toBeNull();
});
