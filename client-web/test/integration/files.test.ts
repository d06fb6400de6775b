/** Files against the real server, with the SDK in Node. */
import type { FilePlace, Rookery } from "@rookery/sdk";
import { afterAll, beforeAll, expect, test } from "vitest";
import { Server, until } from "../server.js";
import { connectUser } from "../users.js";

let server: Server;
let ada: Rookery;
let grace: Rookery;

beforeAll(async () => {
  server = await new Server().start();
  ada = await connectUser(server, "ada");
  grace = await connectUser(server, "grace");
});
afterAll(async () => {
  ada?.close();
  grace?.close();
  await server?.stop();
});

test("a file is read by others, stays in an edit, and is forwarded without sending its bytes again", async () => {
  const { id: room } = await ada.rest.createRoom({ name: "Plans", visibility: "public" });
  grace.learnRoom(await grace.rest.join(room));
  for (const one of [ada, grace]) one.open(room);
  const limits = await ada.rest.uploadLimits(room);
  expect(limits.files).toBeGreaterThan(1);

  ada.files.send(room, [Object.assign(new Blob(["north, then east"]), { name: "grüße.txt" })], "Our plan");
  const message = () => grace.messages(room).at(-1);
  await until(() => message()?.files[0]?.name === "grüße.txt", "the file");
  const {
    seq,
    files: [file],
  } = message()!;
  const read = async (place: FilePlace) => (await fetch((await grace.files.link(place))!.url)).text();
  expect(await read({ room, seq: seq!, file: file!.id })).toBe("north, then east");

  await until(() => ada.messages(room).at(-1)?.state === "stored", "the acknowledgement");
  ada.edit(room, seq!, "Our new plan");
  await until(() => message()?.edited, "the edit");
  expect(message()!.files).toEqual([file]);

  const { id: other } = await grace.rest.createRoom({ name: "Copies", visibility: "private" });
  grace.open(other);
  const shared = await grace.rest.shareFile(other, { room, seq: seq!, file: file!.id });
  grace.send(other, { text: "", files: [shared] });
  await until(() => grace.messages(other).at(-1)?.state === "stored", "the message");
  expect(await read({ room: other, seq: grace.messages(other).at(-1)!.seq!, file: shared.id })).toBe("north, then east");
});
