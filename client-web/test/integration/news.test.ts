/** What is new for a user after a time without a connection, and how the changes of one device reach another. */
import { inThread, Rookery, textOf, withMentions, type Id } from "@rookery/sdk";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { Server, until, WITHOUT_LIMITS } from "../server.js";
import { connectUser, PASSWORD } from "../users.js";

let server: Server;
let users = 0;

beforeAll(async () => {
  server = await new Server(WITHOUT_LIMITS).start();
});
afterAll(() => server.stop());

/** Two devices of one user, and another user. The phone has their common room open. */
async function meet(): Promise<{ phone: Rookery; desktop: Rookery; other: Rookery; room: Id; root: number }> {
  const name = `ada${++users}`;
  const [phone, other] = [await connectUser(server, name), await connectUser(server, `cyd${users}`)];
  const desktop = new Rookery({ server: server.url, client: "sdk" });
  onTestFinished(() => [phone, desktop, other].forEach((client) => client.close()));
  const { id: room } = await phone.rest.createRoom({ name: `Yard ${users}`, visibility: "public" });
  await other.rest.join(room);
  const { seq: root } = await phone.rest.post(room, { kind: "message", body: { text: "Who has the key?" } });
  await phone.loadRooms();
  phone.open(room);
  await desktop.signIn(name, PASSWORD);
  await desktop.start();
  await until(() => desktop.connection.state === "ready" && phone.messages(room).length, "the devices");
  return { phone, desktop, other, room, root };
}

const counts = (client: Rookery, room: Id) => [client.room(room)!.unread, client.room(room)!.mentions];
const PATIENCE = { timeout: 10_000 };

test("a message that was written offline leaves unread what has arrived meanwhile", async () => {
  const { phone, desktop, other, room, root } = await meet();
  phone.connection.stop();
  phone.send(room, "On my way");
  for (const body of [{ text: "Wait" }, withMentions("Turn back", { users: [phone.me] })])
    await other.rest.post(room, { kind: "message", body });
  phone.connection.start();
  await phone.settled();
  await until(() => [phone, desktop].every((client) => textOf(client.room(room)!.last!) === "On my way"), "the message");
  expect(await phone.rest.room(room)).toMatchObject({ unread: 2, mentions: 1, read_seq: root });
  for (const client of [phone, desktop]) await expect.poll(() => counts(client, room), PATIENCE).toEqual([2, 1]);

  phone.send(room, "Now I see");
  for (const client of [phone, desktop]) await expect.poll(() => counts(client, room), PATIENCE).toEqual([0, 0]);
});

test("so does a reply in a thread", async () => {
  const { phone, other, room, root } = await meet();
  phone.connection.stop();
  phone.replyInThread(room, root, "Found it");
  await other.rest.post(room, { kind: "reply", target: root, body: inThread({ text: "I have it" }) });
  phone.connection.start();
  await phone.settled();
  const threads = async () =>
    (await phone.rest.findFollowedThreads({ unread: true })).items.map(({ unread, last }) => [unread, textOf(last)]);
  await expect.poll(threads, PATIENCE).toEqual([[1, "Found it"]]);
});

test("a block from the time without a connection hides the messages that were missed", async () => {
  const { phone, desktop, other, room } = await meet();
  const heard: unknown[] = [];
  phone.on("news", ({ entries }) => heard.push(...entries.map(textOf)));
  phone.on("rooms", () => heard.push(...counts(phone, room).filter(Boolean)));
  phone.connection.stop();
  await desktop.rest.block(other.me);
  const { seq } = await other.rest.post(room, { kind: "message", body: withMentions("Insult", { users: [phone.me] }) });
  phone.connection.start();
  await until(() => phone.people.blocked.has(other.me) && phone.timeline(room).entries.at(-1)?.seq === seq, "the block and the message");
  expect([heard, phone.messages(room).map(({ text }) => text)]).toEqual([[], ["Who has the key?"]]);
});

test("new quiet hours are announced to the other devices", async () => {
  const { phone, desktop } = await meet();
  let isAnnounced = false;
  desktop.on("preferences", () => (isAnnounced = true));
  await phone.rest.setNotifications({ quiet_hours: { from: "22:00", until: "07:00", utc_offset: 0 }, show_text: false });
  await until(() => isAnnounced, "the announcement");
});
