/** Ada writes on her desktop and on her phone, and Grace receives only what Ada sends. */
import type { Locator } from "playwright-core";
import { expect, onTestFinished, test } from "vitest";
import { Server, until, WITHOUT_LIMITS } from "../server.js";
import { connectUser, fill } from "../users.js";
import { createRoomToEncrypt, openRoom, press, saveCode, signIn, switchOn } from "./encrypting.js";
import { Person } from "./person.js";

const roomField = ({ page }: Person): Locator => page.getByRole("textbox", { name: /^Message to/ });
const threadField = ({ page }: Person): Locator => page.getByRole("textbox", { name: "Reply in the thread" });
const has = (field: Locator, text: string) => until(async () => (await field.inputValue()) === text, `the draft "${text}"`);
/** Leaving the window saves a draft without the pause. */
const lookAway = ({ page }: Person) => page.evaluate(() => dispatchEvent(new Event("blur")));

test("a phone has a wide field, and drafts follow between devices without losing a text", async () => {
  const server = await (await new Server(WITHOUT_LIMITS).start()).serveDist();
  onTestFinished(() => server.stop());
  const [desk, phone, grace] = await Promise.all([
    Person.arrive("ada", server.page),
    Person.arrive("ada", server.page, { phone: true, dark: true }),
    connectUser(server, "grace"),
  ]);
  for (const person of [desk, phone]) onTestFinished(() => person.leave());
  onTestFinished(() => grace.close());
  const saved: string[] = [];
  desk.page.on("request", (request) => request.method() === "PUT" && request.url().endsWith("/draft") && saved.push(request.postData()!));
  const room = await (await desk.register()).createRoom("Launch");
  await grace.rest.join(room);
  const root = await fill(grace, room, ["Who presents the roadmap on Thursday, and how long will that take?"]);
  const thread = `${server.page}/#/room/${room}/thread/${root}`;
  const [late, reply] = ["Running ten minutes late, please start without me and I will catch up from the notes.", "I do"];

  await desk.page.goto(thread);
  await roomField(desk).fill(late);
  await threadField(desk).pressSequentially(reply);
  await lookAway(desk);
  await signIn(phone);
  await press(phone.page, /^Drafts/);
  await phone.page.getByRole("button", { name: new RegExp(`Who presents.*${reply}`) }).waitFor();
  await phone.shot("drafts-phone");
  await phone.isAccessible("the list of drafts");
  await press(phone.page, /Running ten minutes late/);
  await has(roomField(phone), late);
  expect((await roomField(phone).boundingBox())!.width).toBeGreaterThan(350);
  await phone.page.goto(thread);
  await has(threadField(phone), reply);
  expect((await threadField(phone).boundingBox())!.width).toBeGreaterThan(350);
  expect(saved.length).toBeLessThan(reply.length);

  await phone.page.evaluate(async () => void (await navigator.serviceWorker.ready));
  await phone.hasCopied("Who presents");
  await phone.offline(true);
  await threadField(phone).fill("Twenty minutes");
  await threadField(desk).fill("I do, with slides");
  await Promise.all([desk.page.waitForResponse("**/draft"), lookAway(desk)]);
  await phone.page.reload();
  await has(threadField(phone), "Twenty minutes");
  await phone.offline(false);
  const both = "Twenty minutes\n\nI do, with slides";
  await has(threadField(phone), both);
  await phone.page.getByText("The draft now has both texts.").waitFor();
  await has(threadField(desk), both);

  await press(phone.page.getByRole("complementary"), "Send");
  await has(threadField(desk), "");
  await desk.hears("with slides");
  expect((await grace.rest.timeline(room, { thread: root })).items.map(({ body }) => body?.["text"])).toEqual([both]);

  await createRoomToEncrypt(desk, "Vault");
  await switchOn(desk);
  await saveCode(desk);
  await roomField(desk).fill("The secret plan");
  await openRoom(desk, room);
  await has(roomField(desk), late);
  await press(desk.page, /^Drafts/);
  await desk.page.getByRole("button", { name: /The secret plan.*Only on this device/ }).waitFor();
  await desk.shot("drafts");
  await Promise.all([
    desk.page.waitForResponse("**/draft?*"),
    press(desk.page.getByRole("listitem").filter({ hasText: "Running ten" }), "Discard the draft"),
  ]);
  expect(saved.join()).not.toContain("secret");
  await desk.page.reload();
  await desk.ready();
  await has(roomField(desk), "");
  expect([...desk.complaints, ...phone.complaints]).toEqual([]);
});
