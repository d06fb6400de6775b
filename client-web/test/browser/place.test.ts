/** The page keeps its user's place. Ada reads in a browser, and Bob writes with the SDK. */
import type { Id, Rookery } from "@rookery/sdk";
import type { Page } from "playwright-core";
import { afterAll, beforeAll, expect, test } from "vitest";
import { Server, until, WITHOUT_LIMITS } from "../server.js";
import { connectUser, fill } from "../users.js";
import { isFirefox, Person } from "./person.js";

let server: Server;
let bob: Rookery;
let ada: Person;
let yard: Id;

beforeAll(async () => {
  server = await (await new Server(WITHOUT_LIMITS).start()).serveDist();
  bob = await connectUser(server, "bob");
  ada = await (await Person.arrive("ada", server.page)).register();
  await ada.createRoom("Desk");
  yard = await ada.createRoom("Yard");
  // A room that is still opening would stop at the first unread message.
  await ada.say("The yard is open.");
  await ada.hears("The yard is open.");
  await bob.rest.join(yard);
  await fill(
    bob,
    yard,
    Array.from({ length: 250 }, (_, at) => `line ${at + 1}.`),
  );
  await sees("line 250.");
});
afterAll(async () => {
  const { complaints } = ada;
  await ada.shot("place-last");
  await ada.leave();
  bob.close();
  await server.stop();
  expect(complaints).toEqual([]);
});

const field = (page = ada.page) => page.getByRole("textbox", { name: /^Message to/ });
const sees = (text: string) => until(() => ada.isInSight(ada.stored(text)), `"${text}" in sight`);

async function open(name: string, page: Page = ada.page): Promise<void> {
  await page.getByRole("navigation", { name: "Rooms" }).getByRole("link", { name }).click();
  await page.getByRole("heading", { name, level: 1 }).waitFor();
}

test("a room opens where it was left, and the page in the last room, which its title names", async () => {
  await until(async () => {
    await ada.page.getByRole("log").evaluate((box) => box.scrollBy({ top: -200 }));
    return ada.isInSight(ada.stored("line 120."));
  }, "an old message");
  await open("Desk");
  expect(await ada.page.title()).toBe("Desk · Rookery");
  await fill(bob, yard, ["while she is away"]);
  await open("Yard");
  await sees("line 125.");

  await ada.page.goto("about:blank");
  await ada.page.goto(server.page);
  await ada.ready();
  await sees("line 125.");
  expect(await ada.page.title()).toBe("Yard · Rookery");
  await ada.page.getByRole("button", { name: "1 new" }).click();
  await sees("while she is away");
});

test("the day floats above the messages only while the user scrolls or uses it, and leads to other dates", async () => {
  const day = ada.page.getByRole("button", { name: "Today" }).first();
  const opacity = () => day.evaluate((button) => getComputedStyle(button.parentElement!).opacity);
  await ada.page.getByRole("log").hover();
  await until(async () => (await opacity()) === "0", "the day to disappear");
  await until(async () => (await ada.page.mouse.wheel(0, -20), (await opacity()) === "1"), "the day to appear");
  await day.press("Enter");
  const menu = ada.page.getByRole("dialog", { name: "Jump to a date" });
  await menu.getByLabel("Date").fill("2020-02-29");
  await ada.isAccessible("the menu of dates");
  await menu.getByRole("button", { name: "Jump" }).click();
  await sees("line 1.");
});

test("what is typed after a click on a reaction goes into the message field", async () => {
  const seq = await fill(bob, yard, ["Lunch?"]);
  await bob.rest.post(yard, { kind: "reaction", target: seq, body: { emoji: "🍕" } });
  await ada.page.getByRole("button", { name: /^\d+ new$/ }).click();
  await field().fill("count");
  await ada.stored("Lunch?").getByRole("button", { name: "🍕 1" }).click();
  await ada.page.keyboard.type(" me in");
  expect(await field().inputValue()).toBe("count me in");
  await ada.page.keyboard.press("Enter");
  await ada.hears("count me in");
  await ada.stored("Lunch?").getByRole("button", { name: "🍕 2" }).waitFor();
});

test("a draft and its files are there in another tab, also right after typing in that one", async () => {
  const second = await ada.context.newPage();
  await second.goto(server.page);
  await field(second).fill("typed a moment ago");
  await open("Desk", second);
  await ada.page.bringToFront();
  await field().fill("the draft");
  await ada.page
    .locator("form input[type=file]")
    .first()
    .setInputFiles({ name: "plan.txt", mimeType: "text/plain", buffer: Buffer.from("plan") });
  await second.bringToFront();
  await open("Yard", second);
  await until(async () => (await field(second).inputValue()) === "the draft", "the draft");
  await second.locator("form").getByText("plan.txt").waitFor();
  await field(second).press("Enter");
  await ada.hears("the draft");
  await ada.page.locator("form").getByText("plan.txt").waitFor({ state: "detached" });
  await second.close();
});

// Playwright intercepts the requests of service workers only in Chromium.
test.skipIf(isFirefox)("a page whose files the server has replaced offers to reload", async () => {
  ada.networkMayFail = true;
  await ada.context.route("**/assets/**", (route) => route.abort());
  await ada.context.route("**/sw.js", (route) => route.fulfill({ contentType: "text/javascript", body: "// Another version." }));
  await ada.page.getByRole("button", { name: "Emoji", exact: true }).click();
  const picker = ada.page.getByRole("dialog", { name: "Emoji" });
  await picker.getByText("A new version is available.").waitFor();
  await ada.context.unrouteAll();
  await picker.getByRole("link", { name: "Reload" }).click();
  await picker.waitFor({ state: "detached" });
  await ada.page.getByRole("button", { name: "Emoji", exact: true }).click();
  await picker.getByRole("button", { name: "grinning face", exact: true }).waitFor();
});
