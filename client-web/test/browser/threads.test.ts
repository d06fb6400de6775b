/** A thread does what a room does. Ada reads in a browser, and Bob writes with the SDK. */
import { inThread, Rookery, type Id, type Seq } from "@rookery/sdk";
import { afterAll, beforeAll, expect, test } from "vitest";
import { Server, until, WITHOUT_LIMITS } from "../server.js";
import { connectUser, fill, PASSWORD } from "../users.js";
import { Person } from "./person.js";

/** More than a page. */
const REPLIES = 130;

let server: Server;
let bob: Rookery;
let ada: Person;
/** What the server knows about her. */
let account: Rookery;
let room: Id;
let root: Seq;
/** By their number in the thread. */
const replies: Seq[] = [];

async function reply(upto: number): Promise<void> {
  for (let number = replies.length || 1; number <= upto; number++) {
    replies[number] = (await bob.rest.post(room, { kind: "reply", target: root, body: inThread({ text: `reply ${number}.` }) })).seq;
  }
}

beforeAll(async () => {
  server = await (await new Server(WITHOUT_LIMITS).start()).serveDist();
  bob = await connectUser(server, "bob");
  ada = await (await Person.arrive("ada", server.page)).register();
  account = new Rookery({ server: server.url, client: "sdk" });
  await account.signIn("ada", PASSWORD);
  room = await ada.createRoom("Yard");
  await bob.rest.join(room);
  root = (await account.rest.post(room, { kind: "message", body: { text: "Who brings the sails?" } })).seq;
  await reply(20);
  await bob.rest.post(room, { kind: "reaction", target: replies[9]!, body: { emoji: "⛵" } });
  await account.rest.changeThread(room, root, { read: replies[20]! });
  await reply(REPLIES);
  await fill(bob, room, ["after the thread"]);
});
afterAll(async () => {
  const { complaints } = ada;
  await ada.shot("threads-last");
  await ada.leave();
  bob.close();
  account.close();
  await server.stop();
  expect(complaints).toEqual([]);
});

const panel = () => ada.page.getByRole("complementary", { name: "Thread" });
const message = (text: string) => panel().locator("article[data-seq]", { hasText: text });
const sees = (text: string) => until(() => ada.isInSight(message(text)), `"${text}" in sight`);
const readMark = async () => (await account.rest.thread(room, root, undefined, 1)).read_seq;

test("a thread opens at its first unread reply, and only what was seen is read", async () => {
  await ada
    .stored("Who brings")
    .getByRole("button", { name: /^130 replies/ })
    .click();
  await sees("reply 21.");
  await panel().getByText("New messages", { exact: true }).waitFor();
  const read = await until(async () => {
    const mark = await readMark();
    return mark > replies[20]! && mark;
  }, "the read mark");
  expect(read).toBeLessThan(replies[60]!);
  await panel()
    .getByRole("button", { name: /^\d+ new$/ })
    .waitFor();
  await ada.isAccessible("a thread with unread replies");
});

test("a reload keeps the thread and the place in it, and an own reply comes into sight", async () => {
  await ada.page.reload();
  await ada.ready();
  await sees("reply 21.");
  await panel().getByRole("textbox").fill("I do");
  await panel().getByRole("textbox").press("Enter");
  await sees("I do");
  await until(async () => (await readMark()) > replies[REPLIES]!, "the last read mark");
});

test("a link to a reply opens its thread there, also if it names only the room", async () => {
  await ada.page.goto("about:blank");
  await ada.page.goto(`${server.page}/#/room/${room}/${replies[60]}`);
  await sees("reply 60.");
  expect(new URL(ada.page.url()).hash).toBe(`#/room/${room}/thread/${root}/${replies[60]}`);
});

test("a thread that is marked as unread opens at that reply", async () => {
  await message("reply 61.").hover();
  await message("reply 61.").getByRole("button", { name: "More" }).click();
  await ada.page.getByRole("menuitem", { name: /unread/ }).click();
  await panel().getByRole("button", { name: "Jump to newest" }).click();
  await sees("I do");
  await panel().getByRole("button", { name: "Close the thread" }).click();
  await ada
    .stored("Who brings")
    .getByRole("button", { name: /replies/ })
    .click();
  await sees("reply 61.");
  await panel().getByText("New messages", { exact: true }).waitFor();
});

test("on a phone, the keyboard leaves the newest reply in sight, and the room below stays unread", async () => {
  await ada.page.setViewportSize({ width: 390, height: 844 });
  await panel().getByRole("textbox").fill("From the phone");
  await panel().getByRole("button", { name: "Send" }).click();
  await sees("From the phone");
  await ada.page.setViewportSize({ width: 390, height: 480 });
  const hidden = await fill(bob, room, ["in the room"]);
  await account.rest.post(room, { kind: "reply", target: root, body: inThread({ text: "From the desk" }) });
  await reply(REPLIES + 1);
  await sees(`reply ${REPLIES + 1}.`);
  await until(async () => (await readMark()) === replies[REPLIES + 1], "the read mark");
  expect((await account.rest.room(room)).read_seq).toBeLessThan(hidden);
  await ada.back();
  await panel().waitFor({ state: "detached" });

  // After the thread was closed with its button, Back leaves the room.
  await ada.page.getByRole("link", { name: /^Back/ }).click();
  await ada.page.getByRole("navigation", { name: "Rooms" }).getByRole("link", { name: /^Yard/ }).click();
  await ada
    .stored("Who brings")
    .getByRole("button", { name: /replies/ })
    .click();
  await panel().getByRole("button", { name: "Close the thread" }).click();
  await panel().waitFor({ state: "detached" });
  await ada.back();
  await ada.page.getByRole("navigation", { name: "Rooms" }).waitFor();
});

test("an old reply has its reactions and earlier versions, though the room has not loaded them", async () => {
  await ada.page.goto("about:blank");
  await account.rest.markRead(
    room,
    await fill(
      bob,
      room,
      Array.from({ length: 150 }, (_, at) => `later ${at}`),
    ),
  );
  await bob.rest.post(room, { kind: "edit", target: replies[9]!, body: { text: "reply 9. Corrected" } });
  await ada.page.goto(`${server.page}/#/room/${room}/thread/${root}/${replies[9]}`);
  await sees("reply 9.");
  await message("reply 9.").getByRole("button", { name: "⛵ 1" }).waitFor();
  await message("Corrected").hover();
  await message("Corrected").getByRole("button", { name: "More" }).click();
  await ada.page.getByRole("menuitem", { name: "Earlier versions" }).click();
  await ada.page.getByRole("dialog", { name: "Earlier versions" }).getByText("reply 9.", { exact: true }).waitFor();
});
