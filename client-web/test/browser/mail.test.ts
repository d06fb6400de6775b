/** The pages behind the links in mails. */
import { afterEach, beforeEach, expect, test } from "vitest";
import { MailServer } from "../mailserver.js";
import { freePort, Server } from "../server.js";
import { Person } from "./person.js";

let mails: MailServer;
let server: Server;
let person: Person;

beforeEach(async () => {
  mails = await new MailServer().start();
  const port = await freePort();
  server = await (await new Server(mails.settings(`http://127.0.0.1:${port}`), port).start()).serveDist();
  person = await Person.arrive("ann", server.page);
});

afterEach(async () => {
  const { complaints } = person;
  await person.leave();
  await server.stop();
  mails.stop();
  expect(complaints).toEqual([]);
});

test("people confirm their address, and choose a new password when they have forgotten theirs", async () => {
  const { page } = person;
  const button = (name: string) => page.getByRole("button", { name, exact: true });
  await page.goto(server.page);
  await button("Create account").first().click();
  await page.getByLabel("E-mail").fill("ann@example.org");
  await person.createAccount("ann");
  await person.ready();

  await page.goto(`${server.page}/#${await mails.link()}`);
  await button("Confirm").click();
  await page.getByText("Your e-mail address is confirmed.").waitFor();
  expect(new URL(page.url()).hash).toBe("#/");
  await button("Continue").click();
  await person.openSettings("Account");
  await page.getByText("(confirmed)").waitFor();
  await page.getByLabel("Mails about unread").selectOption("With the messages");
  await page.getByText("Saved.").waitFor();
  await person.shot("e-mail-settings");
  await person.isAccessible("the e-mail settings");
  await button("Sign out").click();

  await button("Forgot your password?").click();
  await page.getByLabel("Name or e-mail address").fill("Ann@example.org");
  await person.shot("forgot-password");
  await person.isAccessible("the request for a new password");
  await button("Send a link").click();
  await page.getByText("a mail is on its way").waitFor();
  await page.goto(`${server.page}/#${await mails.link()}`);
  await page.getByLabel("New password").fill("another long one");
  await person.shot("new-password");
  await person.isAccessible("the choice of a new password");
  await button("Save").click();
  await page.getByText("Your password was changed").waitFor();
  await button("Continue").click();
  await page.getByLabel("Name or e-mail address").fill("ann@example.org");
  await page.getByLabel("Password", { exact: true }).fill("another long one");
  await page.locator("form").getByRole("button", { name: "Sign in" }).click();
  await person.ready();
});
