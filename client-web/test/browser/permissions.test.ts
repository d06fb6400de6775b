/** A room's permissions, as its owner sets them and a member meets them. */
import { afterAll, beforeAll, expect, test } from "vitest";
import { Server } from "../server.js";
import { connectUser } from "../users.js";
import { Person } from "./person.js";

let server: Server;
let ada: Person;
let bob: Person;

const button = ({ page }: Person, name: string) => page.getByRole("button", { name, exact: true });
const field = () => bob.page.getByRole("textbox", { name: "Message to News" });
const allow = (action: string, label: string) => ada.page.getByLabel(`Who can ${action}`).selectOption({ label });

async function choose(message: string, item: string): Promise<void> {
  await bob.stored(message).hover();
  await bob.stored(message).getByRole("button", { name: "More" }).click();
  await bob.page.getByRole("menuitem", { name: item }).click();
}

beforeAll(async () => {
  server = await (await new Server().start()).serveDist();
  const arrive = async (name: string) => (await Person.arrive(name, server.page)).register();
  [ada, bob] = await Promise.all([arrive("ada"), arrive("bob")]);
  await ada.createRoom("News");
  await bob.joinRoom("News");
  await ada.say("We move in May");
  await ada.hears("We move in May");
  await button(ada, "About this room").click();
});
afterAll(async () => {
  const complaints = [...ada.complaints, ...bob.complaints];
  await Promise.all([ada.leave(), bob.leave()]);
  await server.stop();
  expect(complaints).toEqual([]);
});

test("a member pins, invites and mentions everybody as the room allows", async () => {
  (await connectUser(server, "cleo")).close();
  expect(await button(bob, "Invite people").count()).toBe(0);
  await allow("mention", "Only admins");
  await allow("pin", "All members");
  await allow("invite", "All members");

  await button(bob, "Invite people").first().click();
  await bob.page.getByRole("dialog").getByRole("searchbox").fill("cleo");
  await bob.page.getByRole("button", { name: /^Invite cleo/ }).click();
  await ada.page.getByText(/bob. invited .cleo|bob invited cleo/).waitFor();
  expect(await bob.page.getByRole("dialog").innerText()).not.toContain("link");
  await bob.page.getByRole("dialog").getByRole("button", { name: "Close" }).click();
  await choose("We move in May", "Pin");
  await ada.page.getByText("pinned a message").waitFor();
  await bob.say("@room Lunch?");
  await bob.page.getByText("In this room, only administrators can notify everybody.").waitFor();
  await ada.hears("Lunch?");
});

test("in an announcement room, a member keeps a draft, edits, reacts and replies in threads", async () => {
  await field().fill("Half a thought");
  await allow("post", "Only admins");
  await bob.page.getByText("Only admins can post here.").waitFor();
  await field().press("Enter");
  expect(await field().inputValue()).toBe("Half a thought");
  await field().fill("");
  await field().waitFor({ state: "hidden" });
  await ada.isAccessible("a room's permissions");

  await bob.stored("Lunch?").hover();
  await button(bob, "Edit").click();
  await field().fill("Dinner?");
  await field().press("Enter");
  await ada.hears("Dinner?");

  await choose("We move in May", "Forward");
  await bob.page.getByRole("dialog").getByText("Nothing found").waitFor();
  await bob.page.keyboard.press("Escape");

  const announcement = bob.stored("We move in May");
  await announcement.hover();
  await announcement
    .getByRole("button", { name: /^React with/ })
    .first()
    .click();
  expect(await button(bob, "Reply").count()).toBe(0);
  await announcement.getByRole("button", { name: "Thread", exact: true }).click();
  const thread = bob.page.getByRole("complementary", { name: "Thread" });
  await thread.getByRole("textbox").fill("Where to?");
  expect(await thread.getByRole("checkbox").count()).toBe(0);
  await thread.getByRole("textbox").press("Enter");
  await ada.stored("We move in May").getByText("1 reply").waitFor();
  await ada.stored("We move in May").getByLabel("Reactions").waitFor();

  await allow("post", "All members");
  await field().waitFor();
});

test("the owner archives the room, and opens it again", async () => {
  const fields = [field(), bob.page.getByRole("complementary", { name: "Thread" }).getByRole("textbox")];
  for (const one of fields) await one.fill("A draft");
  await button(ada, "Archive").click();
  await ada.page.getByText("Archive this room?").waitFor();
  await button(ada, "Archive").click();
  await bob.page.getByText("This room is archived.").first().waitFor();
  for (const one of fields) {
    await one.press("Enter");
    expect(await one.inputValue()).toBe("A draft");
    await one.fill("");
    await one.waitFor({ state: "hidden" });
  }
  await button(ada, "About this room").click();
  await button(ada, "Unarchive").click();
  await field().waitFor();
});
