/** The server sends the entries of closed rooms in `latest` frames, so the list of rooms needs no requests. */
import { textOf, type Id, type Kind, type Platform, type Seq, type Socket } from "@rookery/sdk";
import { afterAll, beforeAll, expect, test } from "vitest";
import { enter, newDevice, registerWithKeys, type KeyDevice } from "../keyusers.js";
import { Server, until, WITHOUT_LIMITS } from "../server.js";

let server: Server;
let ada: KeyDevice;
let bob: KeyDevice;
/** The types of Bob's frames, and the paths of his requests. */
const sent: string[] = [];

class RecordingSocket extends WebSocket {
  override send(text: string): void {
    sent.push((JSON.parse(text) as { type: string }).type);
    super.send(text);
  }
}

beforeAll(async () => {
  server = await new Server(WITHOUT_LIMITS).start();
  const platform: Partial<Platform> = {
    socket: (url, protocol) => new RecordingSocket(url, protocol) as Socket,
    fetch: (url, init) => (sent.push(new URL(url).pathname), fetch(url, init)),
  };
  [ada, bob] = [await newDevice(server), await newDevice(server, { platform })];
  await Promise.all([registerWithKeys(ada, "ada"), registerWithKeys(bob, "bob")]);
});

afterAll(async () => {
  for (const device of [ada, bob]) device?.rookery.close();
  await server?.stop();
});

const post = async (room: Id, kind: Kind, body: Record<string, unknown>, target?: Seq): Promise<Seq> =>
  (await ada.rookery.rest.post(room, { kind, body, ...(target && { target }) })).seq!;
const preview = (room: Id) => bob.rookery.room(room)?.last?.body?.["text"];

test.each(["durable", "ephemeral", "encrypted"] as const)("a closed room that is %s follows its entries without requests", async (kind) => {
  const { id: room } = await ada.rookery.rest.createRoom({
    name: "Yard",
    visibility: "private",
    durability: kind === "ephemeral" ? kind : "durable",
  });
  if (kind === "encrypted") await ada.keys.encrypt(room, []);
  await ada.rookery.rest.invite(room, bob.rookery.me);
  bob.rookery.learnRoom(await bob.rookery.rest.join(room));
  await enter(bob, room);
  await post(room, "message", { text: "open" });
  await until(() => preview(room) === "open", "the message in the open room");
  const closed = bob.rookery.connection.once("frame", ({ type }) => type === "closed");
  bob.rookery.closeRoom(room);
  await closed;
  await post(room, "message", { text: "closed" });
  await until(() => preview(room) === "closed", "the first message in the closed room");

  sent.length = 0;
  const news: string[] = [];
  const off = bob.rookery.on("news", ({ entries }) => news.push(...entries.map(textOf)));
  await post(room, "message", { text: "one" });
  const seq = await post(room, "message", { text: "two" });
  await until(() => preview(room) === "two", "the messages");
  await post(room, "edit", { text: "three" }, seq);
  await until(() => preview(room) === "three", "the edit");
  const reaction = await post(room, "reaction", { emoji: "👍" }, seq);
  await until(() => bob.rookery.room(room)!.head === reaction, "the reaction");
  await ada.rookery.rest.changeRoom(room, { name: "Garden" });
  await until(() => bob.rookery.room(room)!.name === "Garden", "the name");
  await post(room, "deletion", {}, seq);
  await until(() => bob.rookery.room(room)!.last?.masked, "the deletion");
  off();
  expect(news).toEqual(["one", "two"]);
  // Checks of the keys that joining has scheduled may still run.
  expect(sent.filter((one) => one === "history" || one === "/v1/rooms" || one === `/v1/rooms/${room}`)).toEqual([]);
});
