/** Ada asks on a desktop and Grace votes on a phone. Users of the SDK stand for clients without polls. */
import type { Rookery } from "@rookery/sdk";
import type { Locator } from "playwright-core";
import { expect, onTestFinished, test } from "vitest";
import { Server, WITHOUT_LIMITS } from "../server.js";
import { connectUser, fill } from "../users.js";
import { createRoomToEncrypt, dialog, openRoom, press, saveCode, switchOn } from "./encrypting.js";
import { Person } from "./person.js";

const pollOf = ({ page }: Person, question: string): Locator => page.getByRole("group", { name: question }).last();
const option = (poll: Locator, name: string, pressed: boolean): Locator => poll.getByRole("button", { name, pressed });

test("two people create polls and vote, by keyboard and touch, in a room, a thread and an encrypted room", async () => {
  const server = await (await new Server(WITHOUT_LIMITS).start()).serveDist();
  onTestFinished(() => server.stop());
  const [ada, grace] = await Promise.all([
    Person.arrive("ada", server.page),
    Person.arrive("grace", server.page, { phone: true, dark: true }),
  ]);
  for (const person of [ada, grace]) onTestFinished(() => person.leave());
  const room = await (await ada.register()).createRoom("Lunch");
  await (await grace.register()).joinRoom("Lunch");
  const {
    page,
    page: { keyboard },
  } = ada;

  await press(page, "Create a poll");
  await dialog(ada, "Create a poll").waitFor();
  for (const text of [
    "Where do we eat on Friday, after the release has gone out?",
    "Pizza",
    "Soup at https://example.org/the-little-place-behind-the-station",
    "Salad",
  ]) {
    await keyboard.insertText(text);
    await keyboard.press("Enter");
  }
  await ada.shot("poll-dialog");
  await ada.isAccessible("the dialog for a poll");
  await keyboard.press("Enter");
  const [asked, shown] = [pollOf(ada, "Where do we eat"), pollOf(grace, "Where do we eat")];
  await grace.tap(option(shown, "Pizza 0 votes", false));
  await grace.tap(option(shown, "Salad 0 votes", false));
  await option(asked, "Salad 1 vote", false).waitFor();
  await option(asked, "Pizza 0 votes", false).waitFor();
  await asked.getByText("grace").waitFor();
  await ada.stored("Where do we eat").focus();
  // The author's picture and name come before the options.
  for (const key of ["Tab", "Tab", "Tab", "Space"]) await keyboard.press(key);
  await option(shown, "Pizza 1 vote", false).waitFor();

  const seq = Number(await ada.stored("Where do we eat").getAttribute("data-seq"));
  const bob = await connectUser(server, "bob");
  onTestFinished(() => bob.close());
  await bob.rest.join(room);
  const react = (user: Rookery, emoji: string) => user.rest.post(room, { kind: "reaction", target: seq, body: { emoji } });
  for (const emoji of ["3️⃣", "1️⃣", "👍"]) await react(bob, emoji);
  await option(asked, "Pizza 2 votes", true).waitFor();
  await option(asked, "Salad 1 vote", false).waitFor();
  await expect.poll(() => page.getByRole("list", { name: "Reactions" }).innerText()).toBe("👍 1");

  await page.getByRole("textbox", { name: /^Message to/ }).press("ArrowUp");
  const field = page.getByRole("textbox", { name: /^Message to/ });
  await ada.say((await field.inputValue()).replace("Salad", "Green salad"));
  await shown.getByText(/Before an edit: .?Salad/).waitFor();
  await Promise.all([ada.shot("poll"), grace.shot("poll-phone"), ada.isAccessible("a poll"), grace.isAccessible("a poll on a phone")]);

  // Beyond 30 reactions, a page only counts them. The later votes are far from the poll.
  await fill(
    bob,
    room,
    Array.from({ length: 120 }, (_, at) => `filler ${at}`),
  );
  for (const emoji of "😀😁😂😃😄😅😆😇😈😉😊😋😌😍😎😏😐😑😒😓😔😕😖😗😘😙😚😛😜😝") await react(bob, emoji);
  await react(bob, "3️⃣");
  await grace.page.goto(`${server.page}/#/room/${room}/thread/${seq}`);
  await grace.page.reload();
  await option(shown, "Green salad 2 votes", true).waitFor();
  await option(shown, "Pizza 1 vote", false).waitFor();

  await grace.page.getByRole("textbox", { name: "Reply in the thread" }).fill("/poll Drinks? | Tea | Water");
  await press(grace.page.getByRole("complementary"), "Send");
  await dialog(grace, "Create a poll").getByLabel("Allow several choices").check();
  await press(dialog(grace, "Create a poll"), "Send");
  await page.goto(`${server.page}/#/room/${room}/thread/${seq}`);
  for (const name of ["Tea", "Water"]) await option(pollOf(ada, "Drinks?"), name, false).click();
  await pollOf(grace, "Drinks?").getByText("Choose one or more · 2 votes").waitFor();

  const vault = await createRoomToEncrypt(ada, "Vault");
  await switchOn(ada);
  await saveCode(ada);
  await ada.say('/poll "Sell the company?" "Yes" "No"');
  await press(dialog(ada, "Create a poll"), "Send");
  await option(pollOf(ada, "Sell the company?"), "No 0 votes", false).click();
  await page.locator("[data-pending]").waitFor({ state: "detached" });
  await page.reload();
  await openRoom(ada, vault);
  await option(pollOf(ada, "Sell the company?"), "No 1 vote", true).waitFor();
  expect([...ada.complaints, ...grace.complaints]).toEqual([]);
});
