/** A visible page in which nothing happens costs the server only pings and token refreshes. */
import type { Rookery } from "@rookery/sdk";
import { afterAll, beforeAll, expect, test } from "vitest";
import { Server, until } from "../server.js";
import { connectUser } from "../users.js";
import { createRoomToEncrypt, saveCode, switchOn } from "./encrypting.js";
import { isFirefox, Person } from "./person.js";

/** Less than the time for which the page waits for a `pong`. */
const STEP_MS = 5_000;
/** Longer than the lifetime of an access token. */
const IDLE_MS = 12 * 60_000;

let server: Server;
let ada: Person;
let bob: Rookery;

beforeAll(async () => {
  server = await (await new Server().start()).serveDist();
  bob = await connectUser(server, "bob");
  ada = await Person.arrive("ada", server.page);
  await ada.page.clock.install();
});

afterAll(async () => {
  bob?.close();
  await ada?.leave();
  await server?.stop();
});

const link = (name: string) => ada.page.getByRole("navigation").getByRole("link", { name });

// Playwright reports WebSocket frames only in Chromium.
test.skipIf(isFirefox)("an idle page makes no requests, and still shows the new name of a closed room", async () => {
  const { page } = ada;
  const sent: string[] = [];
  const unanswered = new Set<number | undefined>();
  page.on("request", (request) => sent.push(new URL(request.url()).pathname));
  page.on("websocket", (socket) => {
    const parse = (payload: string | Buffer) => JSON.parse(String(payload)) as { type: string; id?: number };
    socket.on("framesent", ({ payload }) => {
      const { type, id } = parse(payload);
      sent.push(type);
      if (type === "ping") unanswered.add(id);
    });
    // On a fast machine, the accelerated page exceeds the server's rate of pings. The response is then an error, which the client accepts too.
    socket.on("framereceived", ({ payload }) => unanswered.delete(parse(payload).id));
  });
  async function pass(ms: number): Promise<void> {
    for (let passed = 0; passed < ms; passed += STEP_MS) {
      await page.clock.fastForward(STEP_MS);
      await until(() => unanswered.size === 0, "the response to a ping");
    }
  }

  await ada.register();
  const { id: shed } = await bob.rest.createRoom({ name: "Shed", visibility: "public" });
  await ada.joinRoom("Shed");
  await createRoomToEncrypt(ada, "Vault");
  await switchOn(ada);
  await saveCode(ada);
  const yard = await ada.createRoom("Yard");
  await bob.rest.join(yard);
  await bob.rest.post(yard, { kind: "message", body: { text: "Good morning" } });
  await ada.hears("Good morning");
  await ada.stored("Good morning").getByText("bob").first().waitFor();
  await pass(30_000);

  sent.length = 0;
  await pass(IDLE_MS);
  await until(() => sent.includes("refresh"), "a token refresh");
  // `status`: after ten minutes, the user is away.
  expect(sent.filter((one) => !["ping", "/v1/sessions/refresh", "refresh", "status"].includes(one))).toEqual([]);

  await bob.rest.changeRoom(shed, { name: "Barn" });
  await link("Barn").waitFor();
  expect(sent).not.toContain("/v1/me/rooms");

  // The view keeps the notification settings current, however old they are.
  for (const text of ["Good evening", "Good night"]) {
    await bob.rest.post(yard, { kind: "message", body: { text } });
    await ada.hears(text);
  }
  expect(sent).not.toContain("/v1/me/notifications");
  expect(ada.complaints).toEqual([]);
});

test("a withdrawn invitation leaves the list", async () => {
  if (isFirefox) await ada.register();
  const { id: room } = await bob.rest.createRoom({ name: "Cellar", visibility: "private" });
  const user = (await bob.rest.findUsers("ada")).items[0]!.id;
  await bob.rest.invite(room, user);
  await link("Cellar").waitFor();
  await bob.rest.kick(room, user);
  await link("Cellar").waitFor({ state: "detached" });
});
