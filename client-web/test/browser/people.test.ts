/** What two people in two browsers do beside writing in rooms: group conversations, status texts, reports, threads. */
import type { Rookery } from "@rookery/sdk";
import { afterAll, beforeAll, expect, test } from "vitest";
import { Server, until } from "../server.js";
import { connectUser } from "../users.js";
import { Person } from "./person.js";

let server: Server;
let ada: Person;
let grace: Person;
/** Without browsers. */
let bob: Rookery;
let dan: Rookery;

beforeAll(async () => {
  server = await (await new Server().start()).serveDist();
  ada = await (await Person.arrive("ada", server.page)).register();
  grace = await (await Person.arrive("grace", server.page)).register();
  [bob, dan] = await Promise.all([connectUser(server, "bob"), connectUser(server, "dan")]);
  const yard = await ada.createRoom("Yard");
  await grace.joinRoom("Yard");
  for (const one of [bob, dan]) one.learnRoom(await one.rest.join(yard));
  // Who shares a private room is in a conversation at once. Bob shares only the public one.
  const { id: shed } = await dan.rest.createRoom({ name: "Shed", visibility: "private" });
  const { secret } = await dan.rest.createInvite(shed);
  for (const person of [ada, grace]) {
    await person.page.goto(`${server.page}/#/invite/${shed}/${secret}`);
    await person.page.getByRole("button", { name: "Join the room" }).click();
    await person.page.getByRole("textbox", { name: "Message to Shed" }).waitFor();
  }
});
afterAll(async () => {
  const people = [ada, grace];
  for (const person of people) await person.shot(`people-last-${person.name}`);
  const complaints = people.flatMap((person) => person.complaints);
  for (const person of people) await person.leave();
  bob.close();
  dan.close();
  await server.stop();
  expect(complaints).toEqual([]);
});

/** Checks the page in both colours. */
async function accessible(person: Person, what: string): Promise<void> {
  for (const colorScheme of ["dark", "light"] as const) {
    await person.colorScheme(colorScheme);
    await person.isAccessible(`${what} (${colorScheme})`);
  }
}
/** Both go to the room that everybody shares. */
async function openYard(): Promise<void> {
  for (const person of [ada, grace]) {
    await person.page.getByRole("navigation").getByRole("link", { name: /^Yard/ }).click();
    await heading(person, "Yard").waitFor();
  }
}
const heading = (person: Person, name: string) => person.page.getByRole("heading", { name, level: 1 });

test("several people talk in a conversation, add somebody, name it and leave it", async () => {
  await ada.choosePeople("grace", "bob");
  await ada.page.getByRole("heading", { name: /^(bob, grace|grace, bob)$/, level: 1 }).waitFor();
  const waiting = ada.page.getByText("bob has not joined yet");
  await waiting.waitFor();
  await bob.rest.join(ada.page.url().split("/").at(-1)!);
  await waiting.waitFor({ state: "detached" });
  await ada.say("To both of you");
  const conversation = (person: Person, name: string | RegExp) => person.page.getByRole("navigation").getByRole("link", { name });
  await conversation(grace, /ada/).filter({ hasText: "To both of you" }).click();
  await grace.hears("To both of you");
  await accessible(grace, "a group conversation");
  await grace.shot("group");

  const details = grace.page.getByRole("dialog", { name: /^About / });
  await grace.page.getByRole("button", { name: "About this conversation" }).click();
  expect(await details.getByRole("listitem").allTextContents()).toHaveLength(3);
  await details.getByRole("button", { name: "Add somebody" }).click();
  await details.getByRole("searchbox").fill("dan");
  await details.getByRole("button", { name: /^Add dan/ }).click();
  await accessible(grace, "the choice of how to add somebody");
  await grace.shot("group-add");
  await details.getByRole("button", { name: /^Add here/ }).click();
  await details.waitFor({ state: "detached" });
  await ada.page.getByRole("heading", { name: /dan/, level: 1 }).waitFor();

  await ada.page.getByRole("button", { name: "About this conversation" }).click();
  await ada.page.getByLabel("Name of the conversation").fill("Picnic");
  await ada.page.getByRole("button", { name: "Save" }).click();
  await heading(grace, "Picnic").waitFor();
  await grace.page.getByRole("button", { name: "About this conversation" }).click();
  await details.getByRole("button", { name: "Leave" }).click();
  await details.getByText("Leave this conversation?").waitFor();
  await details.getByRole("button", { name: "Leave" }).click();
  await conversation(grace, /Picnic/).waitFor({ state: "detached" });
  await ada.page.getByText("grace left").waitFor();
  await until(
    async () => !(await ada.page.getByRole("main").locator("header p").textContent())!.includes("grace"),
    "the list without grace",
  );
});

test("a status text, and that somebody is away, are seen by others", async () => {
  await grace.choosePeople("ada");
  const about = grace.page.getByRole("main").locator("header p");
  await grace.page.getByRole("heading", { name: "ada", level: 1 }).waitFor();
  await until(async () => (await about.textContent()) === "online", "that ada is online");
  await ada.page.getByRole("button", { name: /profile and settings/ }).click();
  await accessible(ada, "the status menu");
  await ada.page.getByRole("menuitem", { name: "Set a status" }).click();
  await ada.page.getByLabel("What are you doing?").fill("At the sea");
  await ada.page.getByLabel("How long").selectOption("For 1 hour");
  await accessible(ada, "the choice of a status");
  await ada.shot("status");
  await ada.page.getByRole("button", { name: "Set status" }).click();
  await ada.page.getByRole("button", { name: /ada · At the sea/ }).waitFor();

  // The next look at the profile shows it, and so does the list.
  await ada.say("Here I am");
  await grace.page.getByRole("navigation").getByRole("link", { name: "Yard" }).click();
  await grace.page.getByRole("button", { name: "Members" }).click();
  await grace.page.getByRole("complementary").getByRole("button", { name: /ada/ }).click();
  await grace.page.getByRole("dialog", { name: "Profile" }).getByText("At the sea").waitFor();
  await accessible(grace, "a profile with a status");
  await grace.page.keyboard.press("Escape");
  const link = grace.page.getByRole("navigation").getByRole("link", { name: /ada · At the sea/ });
  await link.click();

  await ada.page.clock.install();
  await ada.page.reload();
  await ada.ready();
  await ada.page.clock.fastForward("11:00");
  await until(async () => (await about.textContent()) === "away · At the sea", "that ada is away");
  await ada.page.mouse.move(200, 200);
  await ada.page.mouse.move(300, 300);
  await until(async () => (await about.textContent()) === "online · At the sea", "that ada is back");
});

test("a conversation with somebody whose account is disabled takes no messages", async () => {
  await grace.writeTo("dan");
  await grace.say("Are you there?");
  await grace.hears("Are you there?");
  server.admin(["disable", "dan"]);
  await grace.page.reload();
  await grace.page.getByText("dan can't read this: the account is disabled.").waitFor();
  expect(await grace.page.getByRole("textbox", { name: "Message to dan" }).isDisabled()).toBe(true);
  await accessible(grace, "a conversation with a disabled account");
});

test("a reported message reaches the administrators of its room", async () => {
  await openYard();
  const room = new URL(ada.page.url()).hash.split("/")[2]!;
  bob.send(room, "Buy my boat");
  await grace.stored("Buy my boat").hover();
  await grace.stored("Buy my boat").getByRole("button", { name: "More" }).click();
  await grace.page.getByRole("menuitem", { name: "Report message…" }).click();
  const dialog = grace.page.getByRole("dialog", { name: "Report this message" });
  await dialog.getByLabel("Reason").fill("Advertising");
  await accessible(grace, "a report");
  await dialog.getByRole("button", { name: "Report" }).click();
  await grace.page.getByText("The message was reported.").waitFor();

  await ada.page.getByRole("button", { name: "About this room" }).click();
  const reports = ada.page.getByRole("region", { name: "Reported messages" });
  await reports.getByText(/Reported by grace.*: Advertising/).waitFor();
  await accessible(ada, "the reports of a room");
  await ada.shot("reports");
  await reports.getByRole("button", { name: "Delete" }).click();
  await ada.page.getByRole("dialog", { name: "Delete this message?" }).getByRole("button", { name: "Delete" }).click();
  await reports.waitFor({ state: "detached" });
  await ada.page.keyboard.press("Escape");
  await grace.stored("Buy my boat").waitFor({ state: "detached" });
});

test("a thread is read beside the room, and its followers hear of replies", async () => {
  const { page } = grace;
  await openYard();
  await grace.say("Who brings the sails?");
  await ada.stored("Who brings").hover();
  await ada.stored("Who brings").getByRole("button", { name: "Thread", exact: true }).click();
  const panel = ({ page }: Person) => page.getByRole("complementary", { name: "Thread" });
  const reply = async (person: Person, text: string) => {
    await panel(person).getByRole("textbox").fill(text);
    await panel(person).getByRole("textbox").press("Enter");
    await panel(person).locator("article[data-seq]", { hasText: text }).waitFor();
  };
  await reply(ada, "I do");
  // Who has begun the thread follows it.
  const threads = page.getByRole("button", { name: /^Threads.*1 unread/ });
  await threads.waitFor();
  await grace
    .stored("Who brings")
    .getByRole("button", { name: /^1 reply/ })
    .waitFor();
  expect(await grace.stored("I do").count(), "replies in the room").toBe(0);
  await accessible(grace, "a room with a thread");
  await threads.click();
  await accessible(grace, "the list of threads");
  await grace.shot("threads");
  await page
    .getByRole("region", { name: "Threads" })
    .getByRole("button", { name: /Who brings the sails/ })
    .click();
  await panel(grace).getByText("I do").waitFor();
  await page.getByRole("button", { name: /^Threads$/ }).waitFor();
  await page.getByRole("button", { name: "Close “Threads”" }).click();
  await panel(grace).getByLabel("Show it in the room, too").check();
  await reply(grace, "Thank you");
  await panel(ada).getByText("Thank you", { exact: true }).waitFor();
  await accessible(ada, "a thread");
  await ada.shot("thread");
  await grace.page.getByRole("main").locator("section article[data-seq]", { hasText: "Thank you" }).waitFor();

  await panel(grace).getByRole("button", { name: "Stop following" }).click();
  await panel(grace).getByRole("button", { name: "Follow", exact: true }).waitFor();
  await page.getByRole("button", { name: /^Threads/ }).waitFor({ state: "detached" });
  await panel(grace).getByRole("button", { name: "Close the thread" }).click();
  await panel(grace).waitFor({ state: "detached" });
});
