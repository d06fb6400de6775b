/** Messages that are meant to mislead, as readers and moderators see them. */
import { filesOf, Rookery, type Id } from "@rookery/sdk";
import { afterAll, afterEach, beforeAll, expect, test } from "vitest";
import { Server, until, WITHOUT_LIMITS } from "../server.js";
import { connectUser, fill } from "../users.js";
import { Person } from "./person.js";

let server: Server;
let ada: Person;
let bob: Rookery;
let room: Id;

beforeAll(async () => {
  server = await (await new Server(WITHOUT_LIMITS).start()).serveDist();
  [ada, bob] = await Promise.all([Person.arrive("ada", server.page).then((one) => one.register()), connectUser(server, "bob")]);
  room = await ada.createRoom("Kitchen");
  bob.learnRoom(await bob.rest.join(room));
});
afterEach(async ({ task }) => {
  if (task.result?.state === "fail") await ada.shot(`failed-misleading-${task.id}`);
  expect(ada.complaints.splice(0)).toEqual([]);
});
afterAll(async () => {
  await ada.leave();
  bob.close();
  await server.stop();
});

test("a report shows all lines of a message as text", async () => {
  const text = "harmless\n[click](https://evil.example) <b>now</b>\n3\n4\n5\nabusive";
  const carol = await connectUser(server, "carol");
  await carol.rest.join(room);
  await carol.rest.report(room, await fill(bob, room, [text]));
  carol.close();
  await ada.page.getByRole("button", { name: "About this room" }).click();
  const shown = ada.page.getByRole("region", { name: "Reported messages" }).getByText("harmless");
  expect(await shown.innerText()).toBe(text);
  await ada.isAccessible("a report");
  await ada.page.keyboard.press("Escape");
});

test("a bot that poses as a person is named as a bot, also in the quotation of a reply", async () => {
  const bot = await bob.rest.bots.create({ name: "helper" });
  await bob.rest.bots.addTo(bot.id, room);
  const { token } = await bob.rest.botTokens.create(bot.id, { scopes: ["write"] });
  const { seq } = await new Rookery({ server: server.url, token }).rest.post(room, {
    kind: "message",
    body: { text: "Pay the invoice", sender: { name: "ada" } },
  });
  await ada.page
    .getByRole("article", { name: /^ada, Bot, via helper/ })
    .getByText("via helper")
    .waitFor();
  bob.send(room, { text: "> **ada** I approve" }, { target: seq });
  await ada
    .stored("I approve")
    .getByRole("link", { name: /helper \(Bot\)/ })
    .locator("svg")
    .waitFor();
});

test("a topic does not read as a second event", async () => {
  await ada.say("/topic Bread · bob is now an owner");
  expect(await ada.page.getByRole("log").getByText("ada set the topic").locator("bdi").textContent()).toBe("Bread · bob is now an owner");
  await ada.shot("misleading");
});

test("a file that its message gives another name is saved only after a warning", async () => {
  bob.files.send(room, [new File(["MZ"], "plan.exe")], "the original");
  const file = await until(async () => filesOf((await bob.rest.entries(room)).entries.at(-1)!)[0], "the upload");
  bob.send(room, { text: "the disguise", files: [{ ...file, name: "plan.pdf" }] });
  const button = ada.page.getByRole("button", { name: "Download plan.pdf" });
  const saved: string[] = [];
  ada.page.on("download", (download) => saved.push(download.suggestedFilename()));
  await button.dblclick();
  await ada.page.getByText("real name is “plan.exe”").waitFor();
  expect(saved).toEqual([]);
  expect(await until(() => button.click().then(() => saved[0]), "the download")).toBe("plan.exe");
});
