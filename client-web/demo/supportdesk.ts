/** A conversation in the support desk, for its test and its picture. */
import { Backend } from "@rookery/sdk/backend";
import type { Page } from "playwright-core";
import { Person } from "../test/browser/person.js";
import { Example } from "./example.js";
import { DEMO_PASSWORD } from "./team.js";

export const QUESTION = "My tent arrived today, but one of the poles is bent. Can I get a new one before Friday?";

export async function write(shop: Page, text: string): Promise<void> {
  await shop.getByRole("textbox").fill(text);
  await shop.getByRole("textbox").press("Enter");
}

/** Signs the agent in, and asks a question as the customer in another tab, which it returns. */
export async function askQuestion(desk: Example, agent: Person): Promise<Page> {
  const { page } = agent;
  await page.goto(agent.url);
  await page.getByRole("button", { name: "Sign in", exact: true }).first().click();
  await page.getByLabel("User name").fill(agent.name);
  await page.getByLabel("Password", { exact: true }).fill(DEMO_PASSWORD);
  await page.keyboard.press("Enter");
  await agent.ready();

  const shop = await agent.context.newPage();
  await shop.goto(desk.url);
  await write(shop, QUESTION);
  await agent.hears("will be with you shortly", shop);
  await page.bringToFront();
  return shop;
}

async function workOnTickets(desk: Example, mara: Person): Promise<void> {
  const { page } = mara;
  const chat = new Backend(desk.server.url, desk.key);
  for (const name of ["Jonas Weber", "Lucía Romero"]) {
    await chat.putRoom(name, { name: `${name}, ticket 1`, members: [name] });
    await chat.send(name, "Where is my order?", { from: name });
    await chat.putStaff(name, "mara", { unread: true });
  }
  await page.setViewportSize({ width: 1360, height: 800 });
  const shop = await askQuestion(desk, mara);
  await page
    .getByRole("navigation")
    .getByRole("link", { name: /Ada Okafor/ })
    .click();
  await mara.say("I'm sorry about that, Ada. A new pole leaves our warehouse today, and reaches you on Thursday.");
  await mara.hears("A new pole", shop);
  await write(shop, "Perfect, thank you!");
  await mara.hears("Perfect");
  await page.getByText("Summit Club").waitFor();
  await page.mouse.move(0, 0);
}

export async function photographSupportDesk(path: string, timezone: string): Promise<void> {
  const desk = new Example("support-desk");
  let mara: Person | undefined;
  try {
    await desk.start();
    mara = await Person.arrive("mara", desk.server.page, { timezone });
    await workOnTickets(desk, mara);
    await mara.page.screenshot({ path, animations: "disabled" });
  } finally {
    await Promise.all([mara?.leave(), desk.stop()]);
  }
}
