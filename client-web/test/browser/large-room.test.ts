/** A room whose members, reactions and joins the page never loads as a whole. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { mentionsOf, Rookery, textOf, type Id, type Profile } from "@rookery/sdk";
import { afterAll, beforeAll, expect, test } from "vitest";
import { Server, until, WITHOUT_LIMITS } from "../server.js";
import { connectUser, PASSWORD } from "../users.js";
import { Person } from "./person.js";

const SIZE = 400;

let server: Server;
let ada: Person;
let bob: Rookery;
let room: Id;
/** Members who are not on the first pages. Each is used once, so that the page does not know them. */
let strangers: Profile[];
const requests: string[] = [];

const count = (part: string) => requests.filter((url) => url.includes(part)).length;
const field = () => ada.page.getByRole("textbox", { name: /^Message to/ });
const press = (name: string) => ada.page.getByRole("button", { name, exact: true }).last().click();
const stored = (text: string) =>
  until(async () => (await bob.rest.timeline(room, { replies: true })).items.find((item) => textOf(item).includes(text)), text);

beforeAll(async () => {
  server = await (await new Server(WITHOUT_LIMITS).start()).serveDist();
  bob = await connectUser(server, "bob");
  ada = await (await Person.arrive("ada", server.page)).register();
  const users = Array.from({ length: SIZE }, (_, n) => `user${100 + n}`);
  const archive = join(server.folder, "rookery.jsonl");
  writeFileSync(
    archive,
    [
      { type: "archive", version: 1, source: "forum" },
      ...["ada", ...users].map((id) => ({ type: "user", id, name: id })),
      {
        type: "room",
        id: 1,
        kind: "public",
        name: "everybody",
        members: [{ user: "ada", role: "owner" }, ...users.map((user) => ({ user }))],
      },
      { type: "message", id: 1, room: 1, from: "ada", at: Date.now() - 1000, text: "Friday is free", reactions: [{ emoji: "👍", users }] },
    ]
      .map((record) => JSON.stringify(record))
      .join("\n"),
  );
  server.admin(["import", archive, "--map", "ada=ada"]);
  room = (await bob.rest.publicRooms("everybody")).items[0]!.id;
  strangers = (await bob.rest.members(room, "c".padEnd(32, "0"))).items
    .map(({ user }) => user)
    .filter(({ name }) => /^user[23]/.test(name));
  for (let n = 0; n < 30; n++) await bob.rest.join(room).then(() => bob.rest.leave(room));
  await bob.rest.join(room);
  await ada.page.goto("about:blank");
  ada.page.on("request", (request) => requests.push(request.url()));
  await ada.page.goto(server.page);
  await ada.page
    .getByRole("link", { name: /everybody/ })
    .first()
    .click();
});

afterAll(async () => {
  bob?.close();
  await ada?.leave();
  await server?.stop();
});

test("one page has the counts of reactions and joins, and new entries change them", async () => {
  const reaction = (count: number) => ada.page.getByRole("button", { name: `👍 ${count}` });
  await ada.page.getByText("+29 departures").waitFor();
  await reaction(SIZE).click();
  bob.react(room, (await stored("Friday")).seq, "👍");
  await reaction(SIZE + 2).click();
  await reaction(SIZE + 1).waitFor();
  expect([count("/timeline"), count("/members?")]).toEqual([1, 0]);
  await ada.stored("Friday").getByRole("button", { name: "More" }).click();
  await ada.page.getByRole("menuitem", { name: /reacted/ }).click();
  await ada.page.getByText(`user199 and ${SIZE + 1 - 100} more`).waitFor();
  await ada.shot("large-room-reactions");
  await ada.page.keyboard.press("Escape");
});

test("a name is resolved when it is sent at once, offline, in an edit, for later, or in a thread", async () => {
  const [quick, offline, edited, later, inThread] = strangers.splice(0, 5);
  await ada.say(`@${quick!.name} call me`);
  expect(mentionsOf(await stored("call me")).users).toEqual([quick!.id]);
  expect(count("/members?")).toBeLessThanOrEqual(3);

  await ada.offline(true);
  await ada.say(`@${offline!.name} from the tunnel`);
  await ada.offline(false);
  expect(mentionsOf(await stored("tunnel")).users).toEqual([offline!.id]);

  await ada.hears("tunnel");
  await field().press("ArrowUp");
  await ada.say(`@${edited!.name} as well`);
  await ada.page.getByRole("status").getByText(`@${edited!.name}`).waitFor();

  await field().fill(`@${later!.name} good morning`);
  await press("Schedule for later");
  const scheduled = ada.page.waitForResponse(/\/scheduled\//);
  await ada.page.getByRole("menuitem", { name: "Tomorrow" }).click();
  expect((await (await scheduled).json()).body.mentions).toEqual({ users: [later!.id] });

  await ada.stored("Friday").hover();
  await ada.stored("Friday").getByRole("button", { name: "Thread" }).click();
  await ada.page.getByRole("complementary", { name: "Thread" }).getByRole("textbox").fill(`@${inThread!.name} aside`);
  await ada.page.keyboard.press("Enter");
  expect(mentionsOf(await stored("aside")).users).toEqual([inThread!.id]);
  await ada.back();
});

test("members who are not loaded are suggested", async () => {
  const { name } = strangers.pop()!;
  await field().fill(`@${name}`);
  await ada.page.getByRole("option", { name }).click();
  expect(await field().inputValue()).toBe(`@${name} `);
});

test("the member list applies a join, pages on scrolling, and searches on the server", async () => {
  const panel = ada.page.getByRole("complementary", { name: "Members" });
  const row = (name: string) => panel.getByRole("button", { name: `Actions for ${name}` });
  requests.length = 0;
  await press("Members");
  await row("user").first().waitFor();
  const cleo = await connectUser(server, "cleo");
  const newcomer = cleo.me;
  await cleo.rest.join(room).finally(() => cleo.close());
  await row("cleo").waitFor();
  await panel.getByRole("heading", { name: `Members ${SIZE + 3}` }).waitFor();
  expect(count("/members?")).toBe(1);
  const owner = new Rookery({ server: server.url, client: "sdk" });
  await owner.signIn("ada", PASSWORD);
  await owner.rest.mute(room, newcomer).finally(() => owner.close());
  await panel.getByTitle("Muted with no end date").waitFor();
  await ada.shot("large-room-members");
  await ada.isAccessible("the members of a large room");

  await panel.getByRole("group").evaluate((box) => box.scrollTo(0, box.scrollHeight));
  await until(() => count("/members?") > 1, "the second page");
  const { name } = strangers.pop()!;
  await panel.getByRole("searchbox").fill(name);
  await row(name).click();
  await ada.page.getByRole("menuitem", { name: "Ban" }).click();
  await press("Ban");
  await row(name).waitFor({ state: "detached" });
  await panel.getByLabel("Show banned people").check();
  await row(name).waitFor();
  expect(count("/members?")).toBe(4);
  expect(ada.complaints).toEqual([]);
});
