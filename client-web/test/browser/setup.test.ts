/** From an empty data folder to two people talking, with nothing but browsers. The tests follow each other. */
import { afterAll, beforeAll, expect, test } from "vitest";
import { logo } from "../../demo/pictures.js";
import { Server, until } from "../server.js";
import { Person } from "./person.js";

let server: Server;
let ada: Person;
let juergen: Person;
let setupLink: string;
let teamLink: string;

beforeAll(async () => {
  server = await (await new Server().start()).serveDist();
  setupLink = await server.setupLink();
  ada = await Person.arrive("ada", server.page);
  juergen = await Person.arrive("juergen", server.page, { phone: true, dark: true });
});
afterAll(async () => {
  const complaints = [...ada.complaints, ...juergen.complaints];
  for (const person of [ada, juergen]) await person.leave();
  await server.stop();
  // Dead links and a taken name are refused.
  expect(complaints.filter((text) => !/status of 4\d\d.*\/v1\/(setup\/check|invites\/check|accounts)$/.test(text))).toEqual([]);
});

const button = ({ page }: Person, name: string) => page.getByRole("button", { name, exact: true });
const heading = ({ page }: Person, name: string) => page.getByRole("heading", { name, exact: true });

test("the setup link leads to a named server, a link for the team and the room general", async () => {
  const { page } = ada;
  await page.goto(setupLink);
  await ada.createAccount("Ada Lovelace");
  await heading(ada, "Name your server").waitFor();
  await page.goto("about:blank");
  await page.goto(server.page);
  await page.getByLabel("Name of the server").fill("Engine Works");
  await page.getByRole("radio", { name: "Blue" }).check();
  await page.locator('input[type="file"]').setInputFiles({ name: "logo.png", mimeType: "image/png", buffer: logo() });
  await button(ada, "Remove the logo").waitFor();
  await ada.isAccessible("the form for the server");
  await button(ada, "Continue").click();

  await button(ada, "Copy").waitFor();
  teamLink = await page.getByRole("textbox", { name: "Invitation link" }).inputValue();
  await page.reload();
  expect(await page.getByRole("textbox", { name: "Invitation link" }).inputValue()).toBe(teamLink);
  await button(ada, "Start chatting").click();
  await heading(ada, "general").waitFor();
  await page.getByRole("link", { name: "Administration" }).waitFor();
  await until(
    () =>
      page.locator('.room[aria-current="page"]').evaluate((one) => getComputedStyle(one).getPropertyValue("--accent").includes("#1d5fc4")),
    "the colour",
  );
  expect(await page.title()).toBe("general · Engine Works");
  expect(await page.locator('link[rel="icon"]').getAttribute("href")).toContain("/v1/avatars/");
});

test("dead links say so before any form is filled", async () => {
  const { page } = juergen;
  await page.goto(setupLink);
  await page.getByText("rookery admin setup-link").waitFor();
  await page.goto(teamLink.replace(/.$/, (last) => (last === "A" ? "Q" : "A")));
  await page.getByRole("alert").getByText("Ask for a new one.").waitFor();
  await heading(juergen, "Sign in to Engine Works").waitFor();
  expect(await button(juergen, "Create account").count()).toBe(0);
  await button(juergen, "Forgot your password?").click();
  await page.getByText("Ask an administrator").waitFor();
});

test("a colleague joins with the link, is welcomed in general, and talks with the administrator", async () => {
  const { page } = juergen;
  await page.goto(teamLink);
  await heading(juergen, "Join Engine Works").waitFor();
  await page.getByText("Ada Lovelace has invited you.").waitFor();
  await juergen.isAccessible("the invitation");
  await juergen.createAccount("Ada Lovelace");
  await page.getByRole("button", { name: /^Use ada\.lovelace\d+$/ }).waitFor();
  await page.getByLabel("Your name").fill("Jürgen Groß");
  expect(await page.getByLabel("User name").inputValue()).toBe("juergen.gross");
  await juergen.createAccount("Jürgen Groß");

  await heading(juergen, "general").waitFor();
  await heading(juergen, "Welcome to Engine Works, Jürgen Groß!").waitFor();
  await juergen.isAccessible("the welcome");
  await page.getByRole("textbox", { name: "Message to general" }).fill("Hello, Ada");
  await button(juergen, "Send").click();
  await ada.stored("Hello, Ada").getByText("Jürgen Groß").waitFor();
  await ada.say("Welcome aboard");
  await juergen.hears("Welcome aboard");
});

test("the welcome stays until it is dismissed, and the server knows that", async () => {
  const { page } = juergen;
  await page.reload();
  const stored = page.waitForResponse((answer) => answer.request().method() === "PATCH" && answer.url().endsWith("/v1/me/preferences"));
  await button(juergen, "Dismiss the welcome").click();
  expect(await (await stored).json()).toEqual({ values: {} });
  expect(await button(juergen, "Dismiss the welcome").count()).toBe(0);
});

test("a member who opens the link again, or the page for administrators, is told why there is nothing to do", async () => {
  const { page } = juergen;
  await page.goto(teamLink);
  await heading(juergen, "You are already on Engine Works").waitFor();
  await page.goto(`${server.page}/#/admin/people`);
  await page.getByText("only for the administrators").waitFor();
});
