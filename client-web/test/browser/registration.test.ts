/** What the page offers where not everybody can create an account. */
import { afterEach, expect, test } from "vitest";
import { Server } from "../server.js";
import { PASSWORD } from "../users.js";
import { Person } from "./person.js";

let server: Server;
let person: Person;

async function open(registration: "invited" | "closed"): Promise<void> {
  server = await (await new Server({ ROOKERY__AUTH__REGISTRATION: registration }).start()).serveDist();
  person = await Person.arrive("newcomer", server.page);
}

afterEach(async () => {
  const { complaints } = person;
  await person.leave();
  await server.stop();
  expect(complaints).toEqual([]);
});

const signUp = () => person.page.getByRole("button", { name: "Create account" });

test("a closed server has a form to sign in and none to create an account", async () => {
  await open("closed");
  server.admin(["create-user", "newcomer"], `${PASSWORD}\n`);
  const told = person.page.waitForResponse((answer) => answer.url().endsWith("/v1/registration"));
  await person.page.goto(server.page);
  await (await told).finished();
  await person.page.getByLabel("User name", { exact: true }).fill("newcomer");
  await person.page.getByLabel("Password", { exact: true }).fill(PASSWORD);
  expect(await signUp().count()).toBe(0);
  await person.page.getByRole("button", { name: "Sign in" }).click();
  await person.ready();
});

test("the setup keeps what the configuration says, and shows no link if nobody may register", async () => {
  await open("closed");
  const { page } = person;
  await page.goto(await server.setupLink());
  await person.createAccount("Ada Lovelace");
  await page.getByLabel("Name of the server").fill("Engine Works");
  expect(await page.getByRole("radio", { name: /^Nobody.*configuration/ }).isDisabled()).toBe(true);
  await page.getByRole("button", { name: "Continue" }).click();
  await page.getByText("rookery admin create-user").waitFor();
  await page.getByRole("button", { name: "Start chatting" }).click();
  await page.getByRole("heading", { name: "general", exact: true }).waitFor();
});

test("with the link of an administrator, the page creates an account", async () => {
  await open("invited");
  await person.page.goto(server.page);
  await person.page.getByText("open the invitation link").waitFor();
  expect(await signUp().count()).toBe(0);
  const [link] = server.admin(["create-invite"]);
  await person.page.goto(String(link!["url"]).replace(/^.*#/, `${server.page}/#`));
  await person.page.getByText("You have been invited.").waitFor();
  await person.createAccount("New Comer");
  await person.ready();
  await person.page.getByRole("heading", { name: "No conversations yet" }).waitFor();
});
