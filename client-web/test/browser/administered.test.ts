/** What a member sees of the things that administrators do. */
import { Rookery, type Id } from "@rookery/sdk";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { Server } from "../server.js";
import { PASSWORD } from "../users.js";
import { Person } from "./person.js";

let server: Server;
let admin: Rookery;
let bob: Person;
let bobId: Id;
let room: Id;

const act = <T = void>(method: string, path: string, body?: unknown) => admin.auth.request<T>(method, `/v1/admin/${path}`, body);
const button = (name: string) => bob.page.getByRole("button", { name, exact: true });
const composers = () => bob.page.locator("textarea:visible");

beforeAll(async () => {
  server = await (await new Server().start()).serveDist();
  admin = new Rookery({ server: server.url });
  await admin.register({ name: "ada", display_name: "Ada", password: PASSWORD, setup_token: await server.setupToken() });
  bob = await (await Person.arrive("bob", server.page)).register();
  bobId = (await admin.rest.findUsers("bob")).items[0]!.id;
  room = await bob.createRoom("Attic", "Private");
});
afterAll(async () => {
  const { complaints } = bob;
  admin.close();
  await bob.leave();
  await server.stop();
  expect(complaints).toEqual([]);
});

test("members see that an administrator has entered their private room", async () => {
  await act("PUT", `rooms/${room}/members/${admin.me}`);
  await bob.page.getByText("Ada joined, using their rights as an administrator of this server").waitFor();
});

test("an archived room and its threads can only be read, until it is restored", async () => {
  const { page } = bob;
  await bob.say("Old plans");
  await bob.stored("Old plans").hover();
  await button("Thread").click();
  await composers().nth(1).waitFor();

  await act("PUT", `rooms/${room}/archived`, { archived: true });
  await page.getByText("Ada archived the room").waitFor();
  await page.getByRole("complementary").getByText("This room is archived.").waitFor();
  await page.getByRole("navigation").getByRole("link", { name: "Attic Archived" }).waitFor();
  expect(await composers().count()).toBe(0);
  await bob.stored("Old plans").first().hover();
  await button("More").first().click();
  expect(await button("Edit").count()).toBe(0);
  expect(await page.getByRole("menuitem").allInnerTexts()).toEqual([
    "Copy link",
    "Copy text",
    "Forward",
    "Save for later",
    "Remind me",
    "Mark unread from here",
  ]);
  await page.keyboard.press("Escape");
  await bob.isAccessible("an archived room");

  await act("PUT", `rooms/${room}/archived`, { archived: false });
  await composers().nth(1).waitFor();
});

test("only what the user may do is offered, and owners see which bots are switched off", async () => {
  const owner = new Rookery({ server: server.url });
  onTestFinished(() => owner.close());
  await owner.signIn("bob", PASSWORD);
  await act("PUT", `integrations/${(await owner.rest.bots.create({ name: "weather" })).id}`, { switched_off: true });
  await act("PATCH", "settings", { room_creators: "administrators", bot_creators: "administrators", inviters: "administrators" });
  await bob.page.reload();
  await bob.ready();
  expect(await button("Create a room").or(button("Invite colleagues")).count()).toBe(0);
  await bob.openSettings("Bots");
  await button("Manage bots").click();
  await bob.page.getByText("only its administrators create bots").waitFor();
  await bob.page.getByText("has switched this off").waitFor();
  await bob.page.reload();
  await bob.ready();
});

test("the owner of an account is told of a reset link, which works without mail", async () => {
  const { page } = bob;
  const { url } = await act<{ url: string }>("POST", `users/${bobId}/reset-link`, { password: PASSWORD });
  await page.getByRole("navigation").getByRole("link", { name: "Server notices" }).click();
  await bob.hears("Whoever has it can take over your account.");
  await page.getByText("Nobody reads replies.").waitFor();
  expect(await composers().count()).toBe(0);

  await bob.openSettings();
  await button("Sign out").click();
  await button("Forgot your password?").waitFor();
  await page.goto(`${server.page}/${new URL(url).hash}`);
  await page.getByLabel("New password").fill("another long one");
  await button("Save").click();
  await page.getByText("Your password was changed").waitFor();
});
