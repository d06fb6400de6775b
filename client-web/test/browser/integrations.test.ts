/** Programs in a room, as a user sets them up and sees them: webhooks, bots, commands and link previews. All receivers are on loopback. */
import { createHmac } from "node:crypto";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { text as readText } from "node:stream/consumers";
import { SUBPROTOCOL, type Id, type Rookery } from "@rookery/sdk";
import type { Locator, Route } from "playwright-core";
import { afterAll, afterEach, beforeAll, expect, test } from "vitest";
import { Server, until, WITHOUT_LIMITS } from "../server.js";
import { connectUser, fill } from "../users.js";
import { Person } from "./person.js";

/** As Alertmanager 0.25 posts it. */
const ALERT = {
  channel: "#kitchen",
  username: "Alertmanager",
  attachments: [
    {
      title: "[FIRING:2] OvenTooHot (critical)",
      title_link: "http://alerts.example:9093/#/alerts?receiver=ok",
      text: "*Oven 1 is > 250 °C & rising*\n<!here> see <https://grafana.example/d/oven|the dashboard>\n*Oven 2 is > 250 °C*\nno dashboard\n",
      fallback: "[FIRING:2] OvenTooHot (critical) | http://alerts.example:9093/#/alerts?receiver=ok",
      callback_id: "",
      fields: [{ title: "Severity", value: "critical", short: false }],
      actions: [{ type: "button", text: "Runbook", url: "https://wiki.example/runbooks/oven?a=1&b=2" }],
      footer: "",
      color: "danger",
      mrkdwn_in: ["fallback", "pretext", "text"],
    },
  ],
};
const SECRET = `whsec_${btoa("a secret of more than 24 bytes")}`;
const MEMBERS = /\/v1\/rooms\/\w+\/members(\?.*)?$/;
const PREVIEWS = /\/v1\/rooms\/\w+\/previews$/;

let server: Server;
let ada: Person;
let adaId: Id;
let bob: Rookery;
let room: Id;
let receiverUrl: string;
/** The forms of the commands that the receiver has got, and the bodies of the events. */
const runs: URLSearchParams[] = [];
const events: string[] = [];
let eventStatus = 200;
/** The paths of the requests that were signed with `SECRET`. */
const signed = new Set<string>();
/** What the page has asked other hosts for. */
const foreign: string[] = [];

const receiver = createServer(
  (asked, answer) =>
    void readText(asked).then((body) => {
      const signature = createHmac("sha256", SECRET).update(`v0:${asked.headers["x-slack-request-timestamp"]}:${body}`).digest("hex");
      if (asked.headers["x-slack-signature"] === `v0=${signature}`) signed.add(asked.url!);
      if (asked.url!.startsWith("/events")) {
        events.push(body);
        return answer.writeHead(eventStatus).end("noted");
      }
      const form = new URLSearchParams(body);
      runs.push(form);
      const text = form.get("text");
      if (text === "fail") return answer.writeHead(500).end();
      const said = { text: `Deploying ${text}`, response_type: text === "loudly" ? "in_channel" : "ephemeral" };
      return answer.writeHead(200, { "content-type": "application/json" }).end(JSON.stringify(said));
    }),
);

beforeAll(async () => {
  await once(receiver.listen(0, "127.0.0.1"), "listening");
  receiverUrl = `http://127.0.0.1:${(receiver.address() as AddressInfo).port}`;
  server = await (await new Server({ ...WITHOUT_LIMITS, ROOKERY__WEBHOOKS__ALLOWED_NETWORKS: "127.0.0.0/8" }).start()).serveDist();
  [ada, bob] = await Promise.all([Person.arrive("ada", server.page).then((one) => one.register()), connectUser(server, "bob")]);
  ada.page.on("request", (request) => new URL(request.url()).hostname === "127.0.0.1" || foreign.push(request.url()));
  room = await ada.createRoom("Kitchen");
  bob.learnRoom(await bob.rest.join(room));
  adaId = bob.room(room)!.created_by;
});
afterEach(async ({ task }) => {
  if (task.result?.state === "fail") {
    await ada.shot(`failed-integrations-${task.id}`);
    await startOver();
  }
  expect(ada.complaints.splice(0)).toEqual([]);
  expect(foreign).toEqual([]);
});
afterAll(async () => {
  await ada.leave();
  bob.close();
  await server.stop();
  receiver.closeAllConnections();
  receiver.close();
});

const post = (url: string, body: object) =>
  fetch(url, { method: "POST", headers: { "content-type": "application/json" }, body: JSON.stringify(body) });
const field = () => ada.page.getByRole("textbox", { name: /^Message to/ });
const press = (within: Locator, name: string) => within.getByRole("button", { name, exact: true }).click();
const texts = async () => (await bob.rest.entries(room)).entries.map(({ body }) => body?.["text"]);
const stored = () => ada.page.evaluate(() => JSON.stringify([{ ...localStorage }, { ...sessionStorage }, history.state]));

/** Removes the browser's own reports of requests that were meant to be refused. */
async function excuse(status: number): Promise<void> {
  const isMeant = (complaint: string) => complaint.includes(`status of ${status}`);
  await until(() => ada.complaints.some(isMeant), "the browser's report");
  ada.complaints.push(...ada.complaints.splice(0).filter((one) => !isMeant(one)));
}

async function showRoom(id: Id, title: string): Promise<void> {
  await ada.page.goto(`${server.page}/#/room/${id}`);
  await ada.page.getByRole("heading", { name: title, level: 1 }).waitFor();
}

/** Each test begins in the kitchen. One that fails may leave another room, dialogs and replaced responses behind. */
async function startOver(): Promise<void> {
  await ada.page.unrouteAll({ behavior: "ignoreErrors" });
  await ada.page.goto("about:blank");
  await showRoom(room, "Kitchen");
  await ada.ready();
}

/** Bob creates a room, and Ada joins it. */
async function visitRoom(name: string): Promise<Id> {
  const created = await bob.rest.createRoom({ name, visibility: "public", history: "all" });
  bob.learnRoom({ ...created, role: "owner" });
  await ada.joinRoom(name);
  return created.id;
}

async function openSection(name: string): Promise<Locator> {
  const isNarrow = ada.page.viewportSize()!.width <= 720;
  if (isNarrow) await ada.page.getByRole("button", { name: "Room menu" }).click();
  await ada.page.getByRole(isNarrow ? "menuitem" : "button", { name: "About this room" }).click();
  await ada.page.getByRole("button", { name: "Webhooks and commands" }).click();
  return ada.page.getByRole("region", { name, exact: true });
}

async function closeDialogs(): Promise<void> {
  for (let open = await ada.page.getByRole("dialog").count(); open > 0; open--) await press(ada.page.getByRole("dialog").last(), "Close");
}

/** Fills in the form of a section, and sends it. */
async function create(section: Locator, what: string, values: Record<string, string>): Promise<void> {
  await press(section, what);
  const form = section.getByRole("form", { name: what });
  for (const [label, value] of Object.entries(values)) await form.getByLabel(new RegExp(`^${label}`)).fill(value);
  await press(form, "Create");
  await form.waitFor({ state: "detached" });
}

test("an alert that is posted to a new webhook appears as a card, and the address can be renewed", async () => {
  // In a narrow window, each of the three dialogs is an entry of the history, and closing one must leave the others open.
  const size = ada.page.viewportSize()!;
  await ada.page.setViewportSize({ width: 390, height: size.height });
  const section = await openSection("Incoming webhooks");
  await create(section, "New incoming webhook", { Name: "Alerts" });
  const address = section.getByRole("textbox", { name: "Address", exact: true });
  const url = await address.inputValue();
  expect(await section.getByRole("textbox", { name: "Address for GitHub" }).inputValue()).toBe(`${url}/github`);
  await ada.isAccessible("the webhooks");
  expect(await (await post(url, ALERT)).text()).toBe("ok");
  await post(url, {
    username: "Jenkins",
    icon_url: "https://ci.example/me.png",
    attachments: [{ text: "Build failed", image_url: "https://ci.example/trend.png" }],
  });

  await press(section, "Renew address: Alerts");
  await press(ada.page.getByRole("dialog", { name: "Renew the address of Alerts?" }), "Renew address");
  await until(async () => (await address.inputValue()) !== url, "the new address");
  expect((await post(url, ALERT)).ok).toBe(false);
  expect(await stored()).not.toContain((await address.inputValue()).split("/").at(-1));
  await closeDialogs();
  await ada.page.setViewportSize(size);

  const alert = ada.page.getByRole("article", { name: /^Alertmanager, Bot, via Alerts/ });
  expect(await alert.locator(".card").getByRole("link", { name: "[FIRING:2] OvenTooHot (critical)" }).getAttribute("href")).toBe(
    ALERT.attachments[0]!.title_link,
  );
  expect(await alert.getByRole("link", { name: "Runbook" }).getAttribute("href")).toBe("https://wiki.example/runbooks/oven?a=1&b=2");
  expect(await alert.locator("strong").allTextContents()).toEqual(["Alertmanager", "Oven 1 is > 250 °C & rising", "Oven 2 is > 250 °C"]);
  expect(await alert.locator(".card").evaluate((card) => getComputedStyle(card, "::before").backgroundColor)).toMatch(
    /^rgb\((1[5-9]|2\d)\d, \d\d?, \d\d?\)$/,
  );
  await ada.stored("Build failed").getByRole("button", { name: "Profile of Jenkins" }).click();
  await ada.page.getByRole("dialog", { name: "Profile" }).getByRole("heading", { name: "Alerts Bot" }).waitFor();
  await ada.page.keyboard.press("Escape");

  bob.send(room, { text: "only a person", sender: { name: "Alertmanager" }, cards: [{ text: "forged" }] });
  expect(await ada.stored("only a person").getAttribute("aria-label")).toMatch(/^bob, \d/);
  expect(await ada.stored("forged").count()).toBe(0);
  await ada.shot("integrations-cards");
});

test("a bot connects with its token, until that is revoked", async () => {
  await ada.openSettings("Bots");
  await ada.page.getByRole("button", { name: "Manage bots" }).click();
  const dialog = ada.page.getByRole("dialog", { name: "Bots" });
  await create(dialog, "New bot", { Name: "baker" });
  await dialog.getByLabel("Add to a room").selectOption({ label: "Kitchen" });
  await press(dialog, "Add");
  await dialog.getByText("It is in: Kitchen").waitFor();
  await create(dialog, "New token", { Name: "oven" });
  const token = await dialog.getByRole("textbox", { name: "Token" }).inputValue();
  expect(await stored()).not.toContain(token);
  await ada.isAccessible("the bots");

  const socket = new WebSocket(`${server.url.replace("http", "ws")}/v1/socket`, [SUBPROTOCOL]);
  let [isWelcome, code] = [false, 0];
  socket.onopen = () => socket.send(JSON.stringify({ type: "identify", id: 1, token }));
  socket.onmessage = ({ data }) => (isWelcome ||= String(data).includes('"welcome"'));
  socket.onclose = (event) => (code = event.code);
  await until(() => isWelcome, "the welcome");
  await press(dialog, "Revoke: oven");
  await press(ada.page.getByRole("dialog", { name: "Revoke “oven”?" }), "Revoke");
  expect(await until(() => code, "the end of the connection")).toBe(4103);
  await closeDialogs();

  await ada.page.getByRole("button", { name: "Members", exact: true }).click();
  await ada.page.getByRole("button", { name: /baker Bot/ }).click();
  await ada.page.getByText("Owner: ada").waitFor();
  await ada.page.keyboard.press("Escape");
  await ada.page.getByRole("button", { name: "Close the member list" }).click();
});

test("a room's command answers its user, the room, or later, and keeps the draft when it fails", async () => {
  const section = await openSection("Commands");
  await create(section, "New command", { Name: "deploy", Address: `${receiverUrl}/deploy`, Description: "Ships a branch" });
  expect(await section.getByRole("textbox", { name: "Signing secret" }).inputValue()).not.toBe("");
  await closeDialogs();

  await field().pressSequentially("/de");
  await ada.page.getByRole("option", { name: "/deploy Ships a branch" }).waitFor();
  await ada.page.keyboard.press("Enter");
  await ada.page.keyboard.type("quietly\n");
  const own = ada.page.getByRole("group", { name: "Answers to your commands" });
  await own.getByText("Deploying quietly").waitFor();
  expect((await post(runs[0]!.get("response_url")!, { attachments: [{ title: "Deployed at last" }] })).ok).toBe(true);
  await own.getByText("Deployed at last").waitFor();
  expect(await own.getByText("Only you can see this").count()).toBe(2);
  await ada.say("/deploy loudly");
  await ada.stored("Deploying loudly").getByText("ada used /deploy").waitFor();
  expect((await texts()).join() + (await stored())).not.toMatch(/quietly|at last/);

  await ada.say("/deploy fail");
  await ada.page.getByRole("alert").getByText("/deploy has failed").waitFor();
  expect(await field().inputValue()).toBe("/deploy fail");
  await excuse(502);
  await ada.isAccessible("cards and answers");
  await ada.shot("integrations-commands");
  await press(own.locator(".answer").first(), "Dismiss");
  await ada.page.keyboard.press("Escape");
  await ada.page.keyboard.press("Escape");
  await own.waitFor({ state: "detached" });
  expect(runs.map((form) => form.get("text"))).toEqual(["quietly", "loudly", "fail"]);
});

test("a room's own /poll takes precedence over the built-in one", async () => {
  const hall = await visitRoom("Hall");
  await bob.rest.commands.create(hall, { name: "poll", url: `${receiverUrl}/poll` });
  await ada.say("/poll lunch");
  await ada.page.getByText("Deploying lunch").waitFor();
  await showRoom(room, "Kitchen");
});

test("the lists say that a webhook's bot was removed or a command's bot is muted, and restore both", async () => {
  const yard = await visitRoom("Yard");
  await bob.rest.setRole(yard, adaId, "admin");
  const hook = await bob.rest.incomingHooks.create(yard, "Gate");
  const command = await bob.rest.commands.create(yard, { name: "open", url: `${receiverUrl}/open` });
  await bob.rest.ban(yard, hook.bot);
  await bob.rest.mute(yard, command.bot, Date.now() + 3_600_000);
  expect((await post(hook.url, { text: "lost" })).status).toBe(403);

  const hooks = await openSection("Incoming webhooks");
  const commands = ada.page.getByRole("region", { name: "Commands", exact: true });
  await hooks.getByText("its bot was removed").waitFor();
  await commands.getByText("its bot is muted").waitFor();
  await ada.isAccessible("bots that can't post");
  await ada.shot("integrations-restore");
  for (const [section, name] of [
    [hooks, "Gate"],
    [commands, "/open"],
  ] as const) {
    await section.getByRole("button", { name: `Restore: ${name}` }).press("Enter");
    await section.getByRole("status").getByText(`${name} can post again.`).waitFor();
    await section.locator(".heading:focus").waitFor();
    expect(await section.getByText("It can't post").count()).toBe(0);
  }
  await closeDialogs();
  await post(hook.url, { text: "The gate is open" });
  await ada.hears("The gate is open");
  await showRoom(room, "Kitchen");
});

test("a command and an outgoing webhook sign with a secret that their program has already", async () => {
  await ada.createRoom("Cellar");
  const commands = await openSection("Commands");
  await create(commands, "New command", { Name: "stock", Address: `${receiverUrl}/stock`, "Existing secret": ` ${SECRET} ` });
  await create(ada.page.getByRole("region", { name: "Outgoing webhooks" }), "New outgoing webhook", {
    Address: `${receiverUrl}/events/cellar`,
    "Existing secret": SECRET,
  });
  expect(await ada.page.getByRole("textbox", { name: "Signing secret" }).count()).toBe(0);
  expect(await stored()).not.toContain(SECRET);
  await closeDialogs();
  await ada.say("/stock loudly");
  await until(() => signed.has("/stock") && signed.has("/events/cellar"), "both signed requests");
  await showRoom(room, "Kitchen");
});

test("any member of a group conversation sees a bot without its owner, and removes it", async () => {
  const bot = await bob.rest.bots.create({ name: "listener" });
  const carol = await connectUser(server, "carol");
  const group = await bob.rest.group([adaId, carol.me]);
  carol.close();
  await bob.rest.bots.addTo(bot.id, group.id);
  // Only data from earlier releases has a bot without its owner, so the test adds the mark to the response.
  const members = await bob.rest.members(group.id);
  const items = members.items.map((member) => ({ ...member, without_owner: member.user.bot }));
  await ada.page.route(MEMBERS, (route) => route.fulfill({ json: { items } }));
  await ada.page.reload();
  await showRoom(group.id, "listener");
  await ada.page.getByRole("button", { name: "Join", exact: true }).click();
  await ada.page.getByRole("button", { name: "About this conversation" }).click();
  const list = ada.page.getByRole("list", { name: "Members" });
  await list.getByRole("listitem").filter({ hasText: "listener" }).getByText("without owner").waitFor();
  expect(await list.getByRole("button").count()).toBe(1);
  await ada.isAccessible("a group with a bot");
  await ada.shot("integrations-group");

  await list.getByRole("button", { name: "Remove the bot listener" }).press("Enter");
  await press(ada.page.getByRole("dialog", { name: "Remove listener?" }), "Remove");
  await list.and(ada.page.locator(":focus")).waitFor();
  expect(await list.textContent()).not.toContain("listener");
  await closeDialogs();
  await ada.page.getByText("listener was removed by ada").waitFor();
  await ada.page.unroute(MEMBERS);
  await showRoom(room, "Kitchen");
});

test("the member list marks a bot without its owner, and the timeline says that a bot has left with its owner", async () => {
  const dora = await connectUser(server, "dora");
  const bot = await dora.rest.bots.create({ name: "sweeper" });
  await dora.rest.join(room);
  await dora.rest.bots.addTo(bot.id, room);
  await dora.rest.leave(room);
  await ada.page.getByText(/(dora and sweeper|sweeper and dora) left/).waitFor();
  // Anybody can read this room, so the bot may come back alone.
  await dora.rest.bots.addTo(bot.id, room);
  dora.close();
  await ada.page.getByRole("button", { name: "Members", exact: true }).click();
  await ada.page.getByRole("button", { name: /sweeper Bot without owner/ }).waitFor();
  expect(await ada.page.getByText("without owner").count()).toBe(1);
  await ada.shot("integrations-members");
  await ada.page.getByRole("button", { name: "Close the member list" }).click();
});

test("a command that is used in a thread is answered there, and its program replaces and deletes the answers", async () => {
  bob.send(room, "Ready to ship?");
  await ada.stored("Ready to ship?").hover();
  await press(ada.stored("Ready to ship?"), "Thread");
  const thread = ada.page.getByRole("complementary", { name: "Thread" });
  const answersInRoom = () => ada.page.getByRole("region", { name: "Kitchen" }).getByRole("log").getByText("Deploying").count();
  const before = await answersInRoom();
  for (const [text, response_type] of [
    ["loudly", "in_channel"],
    ["softly", "ephemeral"],
  ] as const) {
    await thread.getByRole("textbox").fill(`/deploy ${text}`);
    await ada.page.keyboard.press("Enter");
    await thread.getByText(`Deploying ${text}`, { exact: true }).waitFor();
    expect(await answersInRoom()).toBeLessThanOrEqual(before);
    const url = runs.at(-1)!.get("response_url")!;
    await post(url, { response_type, replace_original: true, attachments: [{ title: `Shipped ${text}` }] });
    const card = thread.locator(".card").getByText(`Shipped ${text}`);
    await card.waitFor();
    expect(await thread.getByText(`Deploying ${text}`).count()).toBe(0);
    expect(await thread.getByText("ada used /deploy").count()).toBe(text === "loudly" ? 1 : 0);
    await post(url, { delete_original: true });
    await card.waitFor({ state: "detached" });
  }
  await press(thread, "Close the thread");
});

test("mentions are highlighted in a webhook's cards, and bots don't keep members from mentioning the room", async () => {
  const hall = await visitRoom("Hall");
  const hook = await bob.rest.incomingHooks.create(hall, "Pager");
  await post(hook.url, {
    attachments: [{ text: `<!here> and <!channel>: <@${adaId}> is on duty`, fields: [{ title: "Backup", value: "<@bob>" }] }],
  });
  const card = ada.stored("is on duty").locator(".card");
  await card.locator(".mention").getByText("@bob").waitFor();
  expect(await card.locator(".mention.me").allTextContents()).toEqual(["@here", "@channel", "@ada"]);
  bob.send(hall, "@here is only a word");
  await ada.hears("is only a word");
  expect(await ada.stored("is only a word").locator(".mention").count()).toBe(0);

  for (let count = 0; count < 20; count++) await bob.rest.incomingHooks.create(hall, `Sensor ${count}`);
  await ada.page.reload();
  await field().pressSequentially("@roo");
  await ada.page.getByRole("option", { name: /Everybody in this room/ }).waitFor();
  await ada.page.keyboard.press("Enter");
  await ada.page.keyboard.type("lunch\n");
  await ada.stored("lunch").locator(".mention").waitFor();
  await showRoom(room, "Kitchen");
});

test("an administrator learns why a bot can't be invited without its owner", async () => {
  await bob.rest.bots.create({ name: "stray" });
  await ada.createRoom("Pantry", "Private");
  await ada.say("/invite @stray");
  await ada.page.getByRole("alert").getByText("only where its owner is a member").waitFor();
  await excuse(403);
  await showRoom(room, "Kitchen");
});

test("built-in commands work, an unknown one is sent only on request, and paths and edits are text", async () => {
  await ada.say("/topic Bread and butter");
  await ada.page.getByText("ada set the topic: Bread and butter").waitFor();
  await ada.say("/mute");
  await until(
    () =>
      ada.page
        .getByRole("navigation")
        .getByRole("link", { name: /Kitchen.*No notifications/ })
        .count(),
    "the muted room",
  );

  await ada.say("/depoly secret");
  await ada.page.getByText("/depoly is not a command here").waitFor();
  await field().press("Enter");
  await ada.say("/etc/hosts is broken");
  await ada.say("//leave now");
  await ada.hears("/leave now");
  await field().press("ArrowUp");
  await ada.say("/leave");
  await ada.hears(/\/leave\s*\(edited\)/);
  await ada.say("/tmp is full");
  await ada.page.getByRole("button", { name: "Send as a message" }).click();
  await ada.hears("/tmp is full");
  expect((await texts()).filter((text) => String(text).startsWith("/"))).toEqual([
    "/etc/hosts is broken",
    "/leave now",
    "/leave",
    "/tmp is full",
  ]);
});

test("an outgoing webhook shows its deliveries, ends at 410, and can be resumed", async () => {
  const section = await openSection("Outgoing webhooks");
  eventStatus = 410;
  await create(section, "New outgoing webhook", { Address: `${receiverUrl}/events` });
  expect(await section.getByRole("textbox", { name: "Signing secret" }).inputValue()).toMatch(/^whsec_/);
  bob.send(room, "for the receiver");
  await section.getByText("the receiver has answered 410").waitFor();
  eventStatus = 200;
  await section.getByRole("button", { name: /^Resume now/ }).click();
  await section.getByText("Last deliveries").click();
  await section.getByRole("cell", { name: "200 noted" }).waitFor();
  expect(events.filter((body) => body.includes("for the receiver")).length).toBeGreaterThan(1);
  await ada.shot("integrations-dialog");
  await closeDialogs();
});

test("a link to a message has a preview, which its sender hides for good", async () => {
  const link = `${server.url}/#/room/${room}/${await fill(bob, room, ["The yeast is in the cellar"])}`;
  await ada.say(`look at ${link}`);
  const message = ada.stored("look at");
  const previews = message.getByRole("list", { name: "Link previews" });
  await previews.getByRole("link", { name: /bob.*Kitchen.*The yeast is in the cellar/ }).waitFor();
  await press(message, "Hide link previews");
  await previews.waitFor({ state: "detached" });
  await field().press("ArrowUp");
  await ada.say(`look at this: ${link}`);
  await ada.hears("look at this");
  expect((await bob.rest.entries(room)).entries.at(-1)!.body).toEqual({ text: `look at this: ${link}`, previews: false });
});

test("previews of pages are asked for what is on the screen, and leave the line under the pointer in its place", async () => {
  // The server must not fetch pages, so the browser gets its answers from here.
  const waiting: Route[] = [];
  await ada.page.goto(`${server.page}/#/`);
  await ada.page.getByRole("log").waitFor({ state: "detached" });
  const first =
    (await fill(
      bob,
      room,
      Array.from({ length: 90 }, (_, at) => (at % 5 === 0 ? `page https://bakery.example/${at}` : `line ${at}.`)),
    )) - 89;
  await ada.page.route(PREVIEWS, (route) => void waiting.push(route));
  // Firefox does not show the bodies of requests to a route, so the page notes them.
  const bodies = await ada.page.evaluateHandle(() => {
    const [noted, send] = [[] as string[], window.fetch];
    window.fetch = (url, options) => {
      if (String(url).endsWith("/previews")) noted.push(options!.body as string);
      return send(url, options);
    };
    return noted;
  });
  await ada.page.goto(`${server.page}/#/room/${room}/${first + 39}`);
  const line = ada.stored("line 43.");
  await line.hover();
  await line.getByRole("button", { name: "More" }).waitFor();
  const asked = async () => (await bodies.jsonValue()).flatMap((body) => (JSON.parse(body) as { seqs: number[] }).seqs);
  await until(async () => (await asked()).includes(first + 40) && waiting.length === (await bodies.jsonValue()).length, "the request");
  const before = (await line.boundingBox())!.y;
  for (const route of waiting) {
    const previews = [
      {
        type: "page",
        url: "https://bakery.example/",
        title: "Fresh bread",
        text: "Baked today",
        picture: { url: "https://bakery.example/a.png" },
      },
    ];
    await route.fulfill({ json: { items: (await asked()).map((seq) => ({ seq, previews, pictures: {} })) } });
  }
  await ada.stored("bakery.example/40").getByRole("link", { name: "bakery.example Fresh bread Baked today" }).waitFor();
  expect(Math.abs((await line.boundingBox())!.y - before)).toBeLessThanOrEqual(1);
  expect(
    (await asked()).map((seq) => seq - first).filter((at) => at % 5 !== 0 || at < 25 || at > 70),
    "without links, or off the screen",
  ).toEqual([]);
  await ada.shot("integrations-previews");
  await ada.page.unroute(PREVIEWS);
});

test("/help lists the built-in commands", async () => {
  await ada.say("/help");
  await ada.page.getByText("Show or set the topic").waitFor();
});
