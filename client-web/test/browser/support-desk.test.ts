/** `examples/support-desk/`, and staff in the web client. The tests share a server, and run in order. */
import { readFileSync } from "node:fs";
import { Backend } from "@rookery/sdk/backend";
import type { Locator } from "playwright-core";
import { afterAll, afterEach, beforeAll, expect, test } from "vitest";
import { Example } from "../../demo/example.js";
import { askQuestion, QUESTION, write } from "../../demo/supportdesk.js";
import { until } from "../server.js";
import { Person } from "./person.js";

const desk = new Example("support-desk");
let backend: Backend;
let mara: Person;

beforeAll(async () => {
  await desk.start();
  backend = new Backend(desk.server.url, desk.key);
  mara = await Person.arrive("mara", desk.server.page);
});
afterEach(() => expect(mara.complaints.splice(0)).toEqual([]));
afterAll(() => Promise.all([mara?.leave(), desk.stop()]));

const dialog = (): Locator => mara.page.getByRole("dialog").last();
const press = (name: string | RegExp, within = mara.page.getByRole("main")) => within.getByRole("button", { name, exact: true }).click();
const assigned = async () => (await backend.members("c42-1")).flatMap(({ staff }) => staff ?? []).sort();

test("the backend has at most 70 lines", () => {
  expect(
    readFileSync(new URL("../../../examples/support-desk/backend.ts", import.meta.url), "utf8")
      .trimEnd()
      .split("\n").length,
  ).toBeLessThanOrEqual(70);
});

test("an agent gets a question with the customer's data, brings in a colleague, closes the conversation and reopens it", async () => {
  const { page } = mara;
  const shop = await askQuestion(desk, mara);
  await shop.getByRole("link", { name: "Order R-2041" }).waitFor();
  await until(async () => (await page.title()).startsWith("(2)"), "the question and the greeting in the title");
  const ticket = page.getByRole("navigation").getByRole("link", { name: /ticket 1/ });
  await ticket.click();
  await mara.hears(QUESTION);
  const details = page.getByRole("complementary", { name: "Customer details" });
  await details.getByText("Summit Club").waitFor();
  await details
    .locator("section", { has: page.getByRole("heading", { name: "Team" }) })
    .getByRole("button", { name: /Ridgeline Assistant\s*Bot/ })
    .waitFor();
  expect(await details.getByText("Ridgeline Assistant").count(), "the assistant is no customer").toBe(1);
  await backend.putUser("c42", { data: { page: "https://example.org/<b>" } });
  await details
    .getByRole("group", { name: /Not verified/ })
    .getByText("https://example.org/<b>")
    .waitFor();
  expect(await details.getByRole("link").allTextContents()).toEqual(["example.org/R-2041"]);
  await backend.putRoom("c42-1", { trusted: { refund: "12 euros" } });
  await details.getByText("12 euros").waitFor();
  await mara.say("A new pole is on its way.");
  await mara.hears("A new pole", shop);

  await mara.stored(QUESTION).hover();
  await press(/thread/i);
  const thread = page.getByRole("complementary", { name: "Thread" });
  await thread.getByText("Customers see replies in threads, too.").waitFor();
  await thread.getByRole("textbox").fill("It ships today.");
  await page.keyboard.press("Enter");
  await mara.hears("It ships today.", shop);
  expect((await backend.entries("c42-1")).at(-1)?.body).toMatchObject({ thread: true, also_in_room: true });
  await press(/^Close/, thread);

  await press("Bring in a colleague");
  await press(/Tomás/, dialog());
  await details.getByText("@tomas").waitFor();
  expect(await assigned()).toEqual(["mara", "tomas"]);
  await mara.isAccessible("a customer's conversation");

  await press("Close conversation");
  await shop.getByRole("textbox").waitFor({ state: "detached" });
  await until(() => desk.output.includes("mara has closed c42-1"), "the backend's event");
  expect((await fetch(`${desk.url}/tickets/1/token`)).status, "the customer can still open it").toBe(200);
  const conversation = page.url();
  await page.goto(`${mara.url}/#/`);
  await ticket.waitFor({ state: "detached" });

  await page.setViewportSize({ width: 390, height: 780 });
  await page.goto(conversation);
  await mara.hears(QUESTION);
  expect(await details.count(), "the panel does not cover a phone's messages").toBe(0);
  // The panel opens while the browser is still leaving the history entry of a closed menu.
  const menu = page.getByRole("main").locator("header [aria-haspopup=menu]");
  await page.evaluate(() => void (history.back = () => void Reflect.deleteProperty(history, "back")));
  await menu.click();
  await page.keyboard.press("Escape");
  await until(() => page.evaluate(() => !Object.hasOwn(history, "back")), "the step back");
  await menu.click();
  await page.getByRole("menuitem", { name: "Customer details" }).click();
  await details.waitFor();
  await page.evaluate(
    () =>
      new Promise<void>((resolve) => {
        addEventListener("popstate", () => resolve(), { once: true });
        history.back();
      }),
  );
  await press("Reopen conversation");
  await shop.getByRole("textbox").waitFor();
});

test("the assistant answers, hands over to an agent, and keeps quiet until the agent has left", async () => {
  const [room, shop] = ["c42-2", await mara.context.newPage()];
  const staff = async () => (await backend.members(room)).flatMap(({ staff }) => staff ?? []);
  const answered = async () => {
    const entries = await backend.entries(room);
    return entries.filter(({ answer }) => answer).map(({ target }) => entries.find(({ seq }) => seq === target)!.text);
  };
  await shop.goto(`${desk.url}/?ticket=2`);
  await write(shop, "Where is my order?");
  await mara.hears("Your order R-2041 has shipped.", shop);
  await shop.getByText("Ridgeline Assistant").first().waitFor();
  expect(await staff()).toEqual([]);

  await write(shop, "I would like to talk to a person.");
  await mara.hears("Mara Lindqvist will be with you shortly", shop);
  await until(async () => (await staff()).length, "the agent");
  await mara.page.bringToFront();
  await mara.page.goto(`${mara.url}/#/room/${(await backend.getRoom(room)).room_id}`);
  await mara.hears("Your order R-2041 has shipped.");
  await mara.say("Where shall we send it?");
  await mara.hears("Where shall we send it?", shop);
  await write(shop, "Where you sent the last one.");
  await mara.hears("Where you sent the last one.");

  await backend.removeStaff(room, "mara");
  await mara.stored("Where shall we send it?").waitFor({ state: "detached" });
  await write(shop, "Can I track it?");
  await until(async () => (await answered()).length > 1, "the second answer");
  expect(await answered()).toEqual(["Where is my order?", "Can I track it?"]);
  await shop.close();
});

test("an agent is notified of an assignment, and deletes a customer's message", async () => {
  const { page } = mara;
  await page.addInitScript(() => {
    localStorage.setItem("rookery.notify", "true");
    Object.defineProperty(Notification, "permission", { value: "granted" });
    ServiceWorkerRegistration.prototype.showNotification = async (title) => localStorage.setItem("shown", title);
  });
  await page.reload();
  await mara.ready();
  await page.evaluate(async () => void (await navigator.serviceWorker.ready));
  await backend.putRoom("c42-3", { name: "Ticket 3", members: ["c42"] });
  const seq = await backend.send("c42-3", "My card is 4111 1111", { from: "c42" });
  await backend.deleteMessage("c42-3", await backend.send("c42-3", "Sorry", { from: "c42" }));
  await backend.send("c42-3", "An agent is on the way.");
  await backend.putStaff("c42-3", "mara", { unread: true, role: "admin" });
  expect(await until(() => page.evaluate(() => localStorage.getItem("shown")), "the notification")).toMatch(/Ada Okafor.*Ticket 3/);

  await page
    .getByRole("navigation")
    .getByRole("link", { name: /Ticket 3/ })
    .click();
  await mara.stored("My card is").hover();
  await press("More");
  await page.getByRole("menuitem", { name: /Delete/ }).click();
  await press("Delete", dialog());
  await until(async () => (await backend.entries("c42-3", { after: seq - 1 }))[0]!.masked, "the deletion");
});

test("an administrator sees the message hook, and removes and adds staff", async () => {
  const { page } = mara;
  await backend.putMessageHook(desk.url);
  await page.goto(`${mara.url}/#/admin/backends`);
  await page.getByText("Messages are checked by 127.0.0.1").waitFor();
  const tomas = page.getByRole("listitem").filter({ hasText: "@tomas", has: page.getByRole("link") });
  await press("Remove", tomas);
  await press("Remove", dialog());
  await tomas.waitFor({ state: "detached" });
  await until(async () => (await assigned()).join() === "mara", "the removal from the room");
  await press("Add staff");
  await press(/Tomás/, dialog());
  await press("Add staff", dialog());
  await tomas.waitFor();
  expect(await backend.staff()).toHaveLength(2);
  await backend.removeStaff("c42-1", "mara");
  expect(await assigned()).toEqual([]);
});
