/** What people in a room do for and to each other: pins, bans, invitations, shared rooms, receipts, and marking messages unread. */
import { afterEach, beforeAll, afterAll, expect, onTestFinished, test } from "vitest";
import { Server, WITHOUT_LIMITS } from "../server.js";
import { connectUser } from "../users.js";
import { Person } from "./person.js";

let server: Server;
let people: Person[] = [];

beforeAll(async () => {
  server = await (await new Server(WITHOUT_LIMITS).start()).serveDist();
});
afterAll(async () => server.stop());
afterEach(async ({ task }) => {
  const leaving = people;
  people = [];
  if (task.result?.state === "fail") for (const person of leaving) await person.shot(`failed-${person.name}`);
  const complaints = leaving.flatMap((person) => person.complaints);
  for (const person of leaving) await person.leave();
  expect(complaints).toEqual([]);
});

async function arrive(name: string): Promise<Person> {
  const person = await Person.arrive(name, server.page);
  people.push(person);
  return person.register();
}

/** Opens the menu of a message, and chooses from it. */
async function choose(person: Person, message: string, item: string): Promise<void> {
  await person.stored(message).hover();
  await person.stored(message).getByRole("button", { name: "More" }).click();
  await person.page.getByRole("menuitem", { name: item, exact: true }).click();
}

test("administrators pin messages, and everybody finds them", async () => {
  const ada = await arrive("ada");
  const grace = await arrive("grace");
  await ada.createRoom("Board");
  await ada.say("The **rules** of this room");
  await ada.hears("The rules of this room");
  await grace.joinRoom("Board");
  await grace.hears("The rules of this room");
  await choose(ada, "The rules", "Pin to this room");
  await grace.page.getByText("ada pinned a message").waitFor();
  await grace.page.getByRole("button", { name: "Pinned messages" }).click();
  const list = grace.page.getByRole("dialog", { name: "Pinned messages" });
  await list.getByText("The rules of this room").waitFor();
  expect(await list.getByRole("button", { name: "Unpin" }).count(), "members can't unpin").toBe(0);
  await grace.shot("pins");
  await list.getByRole("button", { name: "Show in the room" }).click();
  await list.waitFor({ state: "detached" });
  await choose(ada, "The rules", "Unpin");
  await grace.page.getByRole("button", { name: "Pinned messages" }).waitFor({ state: "detached" });
});

test("a banned user reads why, at once and later", async () => {
  const ada = await arrive("judge");
  const grace = await arrive("seller");
  await ada.createRoom("Quiet");
  await grace.joinRoom("Quiet");
  await ada.page.getByText("seller joined").waitFor();
  await ada.page.getByRole("button", { name: "Members" }).click();
  await ada.page.getByRole("button", { name: "Actions for seller" }).click();
  await ada.page.getByRole("menuitem", { name: "Ban" }).click();
  const dialog = ada.page.getByRole("dialog", { name: "Ban seller?" });
  await dialog.getByLabel("Reason").fill("Advertising");
  await ada.shot("ban");
  await dialog.getByRole("button", { name: "Ban" }).click();
  await ada.page.getByText("Reason: Advertising").waitFor();
  // The browser reports the refusal that has the reason.
  const refused = (complaint: string) => /status of 403/.test(complaint);
  for (const look of [async () => {}, async () => void (await grace.page.reload())]) {
    await look();
    await grace.page.getByRole("heading", { name: "You were banned from this room." }).waitFor();
    await grace.page.getByText("Reason: Advertising").waitFor();
  }
  await grace.shot("banned");
  expect(grace.complaints.filter((one) => !refused(one))).toEqual([]);
  grace.complaints.length = 0;
});

test("an invitation says who invites, and a profile card shows the rooms that two share", async () => {
  const ada = await arrive("host");
  const grace = await arrive("visitor");
  await ada.createRoom("Parlour", "Private");
  await ada.page.getByRole("button", { name: "Invite people" }).first().click();
  const dialog = ada.page.getByRole("dialog", { name: "Invite to Parlour" });
  await dialog.getByRole("searchbox").fill("visitor");
  await dialog.getByRole("button", { name: /^Invite visitor/ }).click();
  await dialog.getByText("visitor was invited.").waitFor();
  await ada.page.keyboard.press("Escape");
  await grace.page.reload();
  await grace.page
    .getByRole("navigation")
    .getByRole("link", { name: /Parlour.*host invites you/ })
    .click();
  await grace.page.getByRole("main").getByText("host invites you").waitFor();
  await grace.shot("invited");
  await grace.page.getByRole("button", { name: "Join" }).click();
  await grace.say("Thank you");
  await ada.stored("Thank you").getByRole("button", { name: "Profile of visitor" }).click();
  const card = ada.page.getByRole("dialog", { name: "Profile" });
  await card.getByRole("link", { name: "Parlour" }).waitFor();
  await ada.shot("card");
});

test("messages that were marked unread are unread after a reload, until the room is opened", async () => {
  const ada = await arrive("marker");
  await ada.createRoom("Later");
  for (const text of ["one", "two", "three"]) {
    await ada.say(text);
    await ada.hears(text);
  }
  await choose(ada, "two", "Mark unread from here");
  await ada.page.goto(`${server.page}/#/`);
  const link = ada.page.getByRole("navigation").getByRole("link", { name: /Later.*unread/ });
  await link.waitFor();
  await ada.page.reload();
  await ada.ready();
  await link.click();
  await ada.hears("two");
  await ada.page.goto(`${server.page}/#/`);
  await link.waitFor({ state: "detached" });
});

test("a direct message has a receipt while both have switched receipts on", async () => {
  const rita = await arrive("rita");
  const reader = await connectUser(server, "rolf");
  onTestFinished(() => reader.close());
  await reader.rest.changePreferences({ "read-receipts": true });
  const receipt = rita.page.getByText("Read by rolf");
  const toggle = async () => {
    await rita.openSettings();
    await rita.page.getByLabel("Send and see read receipts").click();
    await rita.page.keyboard.press("Escape");
  };
  await rita.writeTo("rolf");
  const { id: room } = await reader.rest.direct((await reader.rest.findUsers("rita")).items[0]!.id);
  const sayAndRead = async (text: string) => {
    await rita.say(text);
    await reader.rest.markRead(room, Number(await rita.stored(text).getAttribute("data-seq")));
  };
  await sayAndRead("Lunch?");
  await toggle();
  await rita.stored("Lunch?").locator(receipt).waitFor();
  await sayAndRead("At noon");
  await rita.stored("At noon").locator(receipt).waitFor();
  expect(await receipt.count()).toBe(1);
  await rita.shot("receipts");
  await toggle();
  await receipt.waitFor({ state: "detached" });
});
