/** Ordinary events after which nothing is lost, as one story: each test goes on where the one before has ended. */
import { afterAll, afterEach, beforeAll, expect, test } from "vitest";
import { Server, until, WITHOUT_LIMITS } from "../server.js";
import { PASSWORD } from "../users.js";
import { createRoomToEncrypt, dialog, openRoom, press, saveCode, signIn, switchOn } from "./encrypting.js";
import { Person } from "./person.js";

let server: Server;
let ada: Person, phone: Person;
let plainRoom: string, room: string;

beforeAll(async () => {
  server = await (await new Server(WITHOUT_LIMITS).start()).serveDist();
  [ada, phone] = await Promise.all([Person.arrive("ada", server.page), Person.arrive("ada", server.page)]);
  // As in Safari 16.
  await ada.page.addInitScript(() => void Reflect.deleteProperty(URL, "canParse"));
  await ada.register();
});
afterEach(async ({ task }) => {
  if (task.result?.state === "fail") await Promise.all([ada.shot("failed-losses"), phone.shot("failed-losses-phone")]);
});
afterAll(async () => {
  await Promise.all([ada.leave(), phone.leave()]);
  await server.stop();
});

const field = () => ada.page.getByRole("textbox", { name: /^Message to/ });
const stored = () => ada.page.evaluate(() => JSON.stringify(localStorage)).catch(() => "rookery.keys");

/** From now on, the page's open IndexedDB connections fail, without an event. `reopens`: new ones work. */
const breakStorage = (reopens: boolean) =>
  ada.page.evaluate((reopens) => {
    const [{ transaction }, { open }, opened] = [IDBDatabase.prototype, IDBFactory.prototype, new Set<IDBOpenDBRequest>()];
    IDBFactory.prototype.open = function (...parameters) {
      const request = open.apply(this, parameters);
      if (reopens) request.addEventListener("success", () => opened.add(request));
      return request;
    };
    IDBDatabase.prototype.transaction = function (...parameters) {
      if (![...opened].some(({ result }) => result === this))
        throw new DOMException("Connection to Indexed Database server lost", "UnknownError");
      return transaction.apply(this, parameters);
    };
  }, reopens);

/** With an unsaved recovery code, on the narrowest screen. */
async function expectNothingCoveredOnPhone(): Promise<void> {
  const { page } = ada;
  const size = page.viewportSize()!;
  await page.evaluate(() => void (location.hash = "#/"));
  await page.setViewportSize({ width: 320, height: 568 });
  await page.getByRole("button", { name: "Show recovery code" }).waitFor();
  await page.getByRole("button", { name: /^Find/ }).click({ trial: true, timeout: 5_000 });
  await ada.shot("code-reminder-phone");
  await openRoom(ada, room);
  const isCut = await page
    .locator("main header")
    .getByText("Encrypted")
    .evaluate((word) => {
      const [own, line] = [word.getBoundingClientRect(), word.closest("p")!.getBoundingClientRect()];
      return own.top < line.bottom - 2 && own.right > line.right;
    });
  expect(isCut).toBe(false);
  await ada.shot("encrypted-header-phone");
  await page.setViewportSize(size);
}

test("messages after a reload arrive although storage has failed before it", async () => {
  plainRoom = await ada.createRoom("Yard");
  await breakStorage(false);
  await ada.say("ok");
  await ada.hears("ok");
  await ada.page.reload();
  await ada.hears("ok");
  for (const text of ["ok", "after the reload"]) await ada.say(text);
  await ada.hears("after the reload");
  expect(await ada.stored(/\bok\b/).count()).toBe(2);
});

test("a message that can't be stored says so, and the tab asks before it closes", async () => {
  await breakStorage(false);
  await server.kill();
  await ada.say("only here");
  await ada.page.getByText("It exists only in this tab").waitFor();
  const asks = () => ada.page.evaluate(() => !dispatchEvent(new Event("beforeunload", { cancelable: true })));
  expect(await asks()).toBe(true);
  await server.start();
  await ada.hears("only here");
  await until(async () => !(await asks()), "the end of the question");
  await ada.page.reload();
  await ada.ready();
});

test("storage whose connection has died is opened again, and keeps what is written offline", async () => {
  await breakStorage(true);
  await server.kill();
  await ada.say("from a tunnel");
  await ada.page.locator('[data-pending="queued"]').waitFor();
  await ada.page.goto("about:blank");
  await server.start();
  await ada.page.goto(`${server.page}/#/room/${plainRoom}`);
  await ada.hears("from a tunnel");
});

test.skipIf(process.env["ROOKERY_TEST_CASSANDRA"])(
  "a device reads on after the restore of a backup that lacks its new recovery code",
  async () => {
    room = await createRoomToEncrypt(ada, "Vault");
    await switchOn(ada);
    await saveCode(ada);
    await ada.say("secret plan");
    await ada.hears("secret plan");
    await field().fill("secret draft");
    const restore = server.backUp();
    await ada.openSettings("Account");
    for (const button of ["I have lost my recovery code", "Get a new code"]) await press(ada.page, button);
    const code = await dialog(ada, "Your recovery code").locator("code").innerText();
    await restore();
    await ada.page.getByText("this device is still unlocked").waitFor();
    await signIn(ada);
    await expectNothingCoveredOnPhone();
    await openRoom(ada, plainRoom);
    await press(ada.page, "Show recovery code");
    expect(await saveCode(ada)).toBe(code);
    await openRoom(ada, room);
    await ada.hears("secret plan");
    expect(await field().inputValue()).toBe("secret draft");
  },
);

test.skipIf(process.env["ROOKERY_TEST_CASSANDRA"])(
  "a new password asks first on a device without keys, and then deletes those of the others",
  async () => {
    await signIn(phone);
    await openRoom(phone, room);
    await phone.page.getByText("can't read your encrypted messages yet").waitFor();
    await phone.openSettings("Account");
    await phone.page.locator("summary", { hasText: "Change password" }).click();
    await phone.page.getByLabel("Current password").last().fill(PASSWORD);
    await phone.page.getByLabel("New password").fill(`${PASSWORD}!`);
    await phone.page.getByLabel("New password").press("Enter");
    expect(await stored()).toMatch(/rookery\.keys.*secret draft|secret draft.*rookery\.keys/);
    await press(dialog(phone, "Do you have your recovery code?"), "Change password");
    await until(async () => !/rookery\.keys|secret/.test(await stored()), "the deletion");
    await ada.page.getByText("You have been signed out.").waitFor();
  },
);
