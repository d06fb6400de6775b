/** Ada formats on a desktop and Grace on a phone, and neither types Markdown. */
import type { Locator } from "playwright-core";
import { expect, onTestFinished, test } from "vitest";
import { Server, until, WITHOUT_LIMITS } from "../server.js";
import { Person } from "./person.js";

const select = (field: Locator, words: string): Promise<void> =>
  field.evaluate((area: HTMLTextAreaElement, words) => {
    area.focus();
    area.setSelectionRange(area.value.indexOf(words), area.value.indexOf(words) + words.length);
  }, words);

test("the toolbar and its keys format messages, edits and replies in threads, and Undo reverts each step", async () => {
  const server = await (await new Server(WITHOUT_LIMITS).start()).serveDist();
  onTestFinished(() => server.stop());
  const [ada, grace] = await Promise.all([
    Person.arrive("ada", server.page),
    Person.arrive("grace", server.page, { phone: true, dark: true }),
  ]);
  for (const person of [ada, grace]) onTestFinished(() => person.leave());
  const room = await (await ada.register()).createRoom("Launch");
  await (await grace.register()).joinRoom("Launch");
  const {
    page,
    page: { keyboard },
  } = ada;
  const field = page.getByRole("textbox", { name: /^Message to/ });

  await field.fill("Read the plan today");
  await select(field, "today");
  await page.getByRole("button", { name: "Bold", pressed: false }).click();
  await page.getByRole("button", { name: "Bold", pressed: true }).waitFor();
  for (const [key, word] of [
    ["i", "***today***"],
    ["z", "**today**"],
    ["z", "today"],
    ["Shift+Z", "**today**"],
  ]) {
    await keyboard.press(`Control+${key}`);
    expect(await field.inputValue()).toBe(`Read the plan ${word}`);
  }
  await page.getByRole("button", { name: "Preview" }).click();
  expect(await page.getByRole("group", { name: "Preview" }).locator("strong").textContent()).toBe("today");
  await select(field, "the plan");
  await keyboard.press("Control+k");
  await page.getByRole("dialog", { name: "Add a link" }).waitFor();
  await keyboard.insertText("example.org/plan");
  await ada.shot("formatting-link");
  await keyboard.press("Enter");
  await until(async () => (await field.inputValue()).includes("example.org"), "the link");
  await keyboard.press("Control+z");
  expect(await field.inputValue()).toBe("Read the plan **today**");
  for (const key of [
    "Control+Shift+Z",
    "End",
    "Shift+Enter",
    "Control+Shift+Digit8",
    "a",
    "Shift+Enter",
    "Control+i",
    "b",
    "Control+i",
    "!",
    "Enter",
  ])
    await keyboard.press(key);
  const message = grace.stored("the plan").first();
  expect(await message.getByRole("link", { name: "the plan" }).getAttribute("href")).toBe("https://example.org/plan");
  expect(await message.locator(".text :is(strong, li, em)").allTextContents()).toEqual(["today", "a", "b!", "b"]);

  await ada.hears("the plan");
  await keyboard.press("ArrowUp");
  await select(field, "Read");
  await page.getByRole("button", { name: "Bold" }).focus();
  for (const key of ["ArrowRight", "ArrowRight", "Enter", "Enter"]) await keyboard.press(key);
  expect(await message.locator("s").textContent()).toBe("Read");

  await field.focus();
  for (const key of ["Control+b", "Enter", "Control+b", "y", "o", "Space", "Enter"]) await keyboard.press(key);
  await page.locator("article .text strong", { hasText: /^yo$/ }).waitFor();

  const thread = `${server.page}/#/room/${room}/thread/${await message.getAttribute("data-seq")}`;
  for (const person of [ada, grace]) await person.page.goto(thread);
  const reply = grace.page.getByRole("complementary").locator("form");
  await reply.getByRole("textbox").fill("make launch");
  await reply.getByRole("button", { name: "Code block" }).click();
  await grace.shot("formatting-phone");
  await reply.getByRole("button", { name: "Send", exact: true }).click();
  expect(await ada.stored("make launch").locator("pre").textContent()).toBe("make launch");
  await ada.shot("formatting");
  await ada.isAccessible("the toolbars of a room and a thread");
  expect([...ada.complaints, ...grace.complaints]).toEqual([]);
});
