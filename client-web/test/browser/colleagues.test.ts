/** How colleagues find each other, rooms and files. */
import type { Rookery } from "@rookery/sdk";
import { afterAll, beforeAll, expect, test } from "vitest";
import { Server, until } from "../server.js";
import { connectUser } from "../users.js";
import { Person } from "./person.js";

let server: Server;
let ada: Person;
let grace: Person;
/** Without a browser. */
let bob: Rookery;

beforeAll(async () => {
  server = await (await new Server().start()).serveDist();
  ada = await (await Person.arrive("ada", server.page)).register();
  grace = await (await Person.arrive("grace", server.page, { dark: true })).register();
  bob = await connectUser(server, "bob");
});
afterAll(async () => {
  const complaints = [ada, grace].flatMap((person) => person.complaints);
  for (const person of [ada, grace]) await person.leave();
  bob.close();
  await server.stop();
  expect(complaints).toEqual([]);
});

test("people are listed before anything is typed, and the keyboard chooses among them", async () => {
  const { page } = ada;
  await page.getByRole("button", { name: "New message", exact: true }).first().click();
  await page.getByRole("button", { name: /^Choose grace/ }).waitFor();
  await ada.isAccessible("the people of a new message");
  await ada.shot("new-message");
  // Ada herself, Bob, Grace.
  for (const key of ["ArrowDown", "ArrowDown", "ArrowDown", "Enter", "Enter"]) await page.keyboard.press(key);
  await page.getByRole("textbox", { name: "Message to grace" }).waitFor();

  await grace.page.keyboard.press("Control+k");
  await grace.page.getByRole("option", { name: "Directory" }).click();
  await grace.page
    .getByRole("dialog", { name: "Directory" })
    .getByRole("button", { name: /^Message bob/ })
    .click();
  await grace.page.getByRole("textbox", { name: "Message to bob" }).waitFor();
});

test("#room is completed, and leads somebody who is no member to the room's messages", async () => {
  const { id } = await bob.rest.createRoom({ name: "Old Mill", visibility: "public" });
  const { seq } = await bob.rest.post(id, { kind: "message", body: { text: "The flour is here" } });
  await bob.rest.post(id, { kind: "reply", target: seq, body: { text: "Twelve sacks", thread: true } });
  const field = ada.page.getByRole("textbox", { name: "Message to grace" });
  await field.pressSequentially("Not #1, but #mi");
  await ada.page.getByRole("listbox", { name: "Rooms" }).getByRole("option", { name: "Old Mill" }).waitFor();
  await field.press("Enter");
  expect(await field.inputValue()).toBe("Not #1, but #Old-Mill ");
  await field.press("Backspace");
  await field.press("Enter");

  const { page } = grace;
  await page.getByRole("navigation").getByRole("link", { name: /ada/ }).click();
  await grace.stored("Not #1").getByRole("link", { name: "#" }).click();
  await grace.stored("The flour is here").getByRole("button", { name: "1 reply" }).click();
  await grace.hears("Twelve sacks");
  await grace.isAccessible("the preview of a room");
  await grace.shot("room-preview");
  expect((await bob.rest.members(id)).items).toHaveLength(1);
  await page.getByRole("button", { name: "Join", exact: true }).click();
  await page.getByRole("textbox", { name: "Message to Old Mill" }).waitFor();
});

test("a room lists its files, and each leads to its message", async () => {
  const { id } = (await bob.rest.publicRooms("Old Mill")).items[0]!;
  bob.learnRoom(await bob.rest.room(id));
  bob.files.send(id, Object.assign(new Blob(["rye"], { type: "text/plain" }), { name: "sacks.txt" }), "The list");
  await until(async () => (await bob.rest.searchMessages(`has:file in:${id}`)).items.length === 1, "the index");
  await grace.page.getByRole("button", { name: "Shared files" }).click();
  const files = grace.page.getByRole("dialog", { name: "Shared files" });
  await files.getByRole("button", { name: "Download sacks.txt" }).waitFor();
  await grace.isAccessible("the files of a room");
  await files.getByRole("button", { name: /Show in the room.*bob/ }).click();
  await grace.page.waitForURL(new RegExp(`${id}/\\d+$`));
});

test("notes to oneself are a conversation without anybody else", async () => {
  await ada.choosePeople("ada");
  await ada.page.getByRole("textbox", { name: "Message to ada (you)" }).waitFor();
  await ada.say("Buy stamps");
  await ada.hears("Buy stamps");
  await ada.page.reload();
  await ada.page.getByRole("heading", { name: "ada (you)", level: 1 }).waitFor();
  await ada.hears("Buy stamps");
});
