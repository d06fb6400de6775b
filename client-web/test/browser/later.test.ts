/** Scheduled messages and reminders. Ada plans them in her browser, and her other device moves their times to the present. */
import { Rookery, type Id } from "@rookery/sdk";
import { afterAll, beforeAll, expect, test } from "vitest";
import { Server } from "../server.js";
import { PASSWORD } from "../users.js";
import { Person } from "./person.js";

const ZONE = "Asia/Kathmandu";

let server: Server;
let ada: Person;
let bob: Person;
let otherDevice: Rookery;
let room: Id;

const field = () => ada.page.getByRole("textbox", { name: "Message to Plans" });
const view = () => ada.page.getByRole("region", { name: "Later" });
const row = (text: string) => view().getByRole("listitem").filter({ hasText: text });
const press = (name: string) => ada.page.getByRole("button", { name, exact: true }).last().click();
const choose = (name: string) => ada.page.getByRole("menuitem", { name }).click();
const items = async () => (await otherDevice.rest.scheduled.list()).items;
const makeDue = async () => otherDevice.rest.scheduled.change((await items())[0]!.id, { at: 0 });

async function schedule(text: string, into = field()): Promise<void> {
  await into.fill(text);
  await press("Schedule for later");
  await choose("Tomorrow");
}

async function act(text: string, action: string): Promise<void> {
  await row(text).getByRole("button", { name: "More" }).click();
  await choose(action);
}

beforeAll(async () => {
  server = await (await new Server().start()).serveDist();
  const arrive = async (name: string) => (await Person.arrive(name, server.page, { timezone: ZONE })).register();
  [ada, bob] = await Promise.all([arrive("ada"), arrive("bob")]);
  otherDevice = new Rookery({ server: server.url });
  await otherDevice.signIn("ada", PASSWORD);
  room = await bob.createRoom("Plans");
  await ada.joinRoom("Plans");
  await bob.say("Who books the train?");
});
afterAll(async () => {
  const complaints = [...ada.complaints, ...bob.complaints];
  otherDevice.close();
  await Promise.all([ada.leave(), bob.leave()]);
  await server.stop();
  expect(complaints).toEqual([]);
});

test("a message is scheduled in the user's zone, survives a lost response, and is changed before it is sent", async () => {
  await ada.page.evaluate(() => {
    const { fetch } = window;
    window.fetch = async (url, options) => {
      const response = await fetch(url, options);
      if (options?.method !== "PUT" || !String(url).includes("/scheduled/")) return response;
      window.fetch = fetch;
      throw new TypeError("the response was lost");
    };
  });
  await schedule("Good morning");
  await ada.page.getByText("Your text is kept as a draft.").waitFor();
  expect(await field().inputValue()).toBe("Good morning");
  await press("Schedule for later");
  await choose("Choose a time");
  await ada.page.getByLabel("Time", { exact: true }).fill("08:15");
  await press("Schedule");
  await ada.page.getByText("Your message is scheduled").waitFor();
  expect(await field().inputValue()).toBe("");
  expect((await items()).map(({ at }) => new Date(at).toLocaleTimeString("en-GB", { timeZone: ZONE }))).toEqual(["08:15:00"]);
  // The second attempt has found the item of the first.
  expect(ada.complaints.splice(0)).toEqual([expect.stringContaining("status of 409")]);

  await ada.page.reload();
  await press("Show in Later");
  await act("Good morning", "Edit");
  const edited = ada.page.getByLabel("Text", { exact: true });
  await edited.fill("Good morning, ");
  await edited.press("Control+b");
  await edited.pressSequentially("@b");
  await ada.page.getByRole("option", { name: "bob" }).waitFor();
  await ada.shot("later-edit");
  await edited.press("Enter");
  await press("Save");
  await row("Good morning, @bob").getByText("8:15").waitFor();
  expect(await bob.stored("Good morning").count()).toBe(0);
  await act("Good morning", "Edit");
  expect(await edited.inputValue()).toBe("Good morning, **@bob**");
  await makeDue();
  await ada.page.getByRole("button", { name: "Save", disabled: true }).waitFor();
  await press("Cancel");
  await bob.page.locator("article.for-me", { hasText: "Good morning" }).waitFor();
  await view().getByText("Nothing is planned.").waitFor();
});

test("a reminder arrives as a notice, and is snoozed and completed", async () => {
  await field().fill("/remind me");
  await field().press("Enter");
  await ada.page.getByText("The time was not understood").waitFor();
  await field().fill("/remind me to water the plants every Monday");
  await field().press("Enter");
  await row("water the plants").getByText("Every week").waitFor();
  await press("Undo");
  await row("water the plants").waitFor({ state: "detached" });
  await ada.stored("the train").hover();
  await ada.stored("the train").getByRole("button", { name: "More" }).click();
  await choose("Remind me");
  await choose("Choose a time");
  await ada.page.getByLabel("Note (optional)").press("Enter");
  await ada.stored("the train").and(ada.page.locator(":focus-within")).waitFor();
  await row("the train").waitFor();
  await makeDue();
  await row("Due since").waitFor();
  await ada.page
    .getByRole("navigation")
    .getByRole("link", { name: /notices/i })
    .click();
  await ada.stored("You asked to be reminded").getByText("Who books the train?").waitFor();
  await ada.page.getByRole("link", { name: "Open the message" }).click();
  await field().waitFor();

  await ada.page.getByRole("button", { name: /^Later.*due/ }).click();
  await act("the train", "Remind me again");
  await choose("Tomorrow");
  await row("Reminder for").waitFor();
  await makeDue();
  await press("Mark as done");
  await view().getByText("Nothing is planned.").waitFor();
});

test("a message that may no longer be posted keeps its text, and a reply in a thread is still sent", async () => {
  await schedule("I have the tickets");
  await row("the tickets").waitFor();
  await bob.page.getByRole("button", { name: "About this room" }).click();
  await bob.page.getByLabel("Who can post").selectOption("admins");
  await field().waitFor({ state: "hidden" });
  await ada.page.getByText("A scheduled message can't be sent.").waitFor();
  await row("Only admins can post").getByRole("button", { name: "More" }).click();
  expect(await ada.page.getByRole("menuitem").allInnerTexts()).toEqual(["Copy text", "Cancel and keep as draft", "Delete"]);
  await ada.page.keyboard.press("Escape");
  await makeDue();
  await row("the tickets").getByText("You were not allowed to post this").waitFor();
  await ada.page
    .getByRole("navigation")
    .getByRole("link", { name: /notices/i })
    .click();
  await ada.stored("A scheduled message was not sent").getByRole("link", { name: "Show in Later" }).click();
  await row("the tickets").waitFor();
  await ada.isAccessible("the list of scheduled messages");
  await act("the tickets", "Cancel and keep as draft");
  await ada.page.waitForURL(`**/room/${room}`);
  expect(await field().inputValue()).toBe("I have the tickets");

  await ada.stored("the train").hover();
  await press("Thread");
  await schedule("I do", ada.page.getByRole("complementary", { name: "Thread" }).getByRole("textbox"));
  await act("I do", "Send now");
  await bob.stored("the train").getByText("1 reply").waitFor();
  expect(await bob.stored(/I do|the tickets/).count()).toBe(0);
});
