/** Pictures and files in an encrypted room, as one story: each test goes on where the one before has ended. */
import { writeFileSync } from "node:fs";
import type { Id, Message } from "@rookery/sdk";
import type { Locator } from "playwright-core";
import { afterAll, beforeAll, expect, test } from "vitest";
import { enter, newDevice, registerWithKeys, type KeyDevice } from "../keyusers.js";
import { dataFiles, leaked, LOCATION } from "../secrets.js";
import { Server, until, WITHOUT_LIMITS } from "../server.js";
import { dialog, openRoom, press, setUp } from "./encrypting.js";
import { recordFilm } from "./film.js";
import { Person } from "./person.js";

const PHOTO = "hideout at dawn.jpg";
const SCRIPT = "<svg xmlns='http://www.w3.org/2000/svg'><script>localStorage.setItem('ran', 1)</script></svg>";

let server: Server;
let ada: Person, grace: KeyDevice;
let room: Id, plainRoom: Id;
/** The photo as others get it. */
let cleaned: Buffer;
/** The browser's requests and frames. Browsers don't report bodies that are blobs; the data folder has those. */
const traffic: Buffer[] = [];

beforeAll(async () => {
  server = await (await new Server(WITHOUT_LIMITS).start()).serveDist();
  [ada, grace] = await Promise.all([Person.arrive("ada", server.page), newDevice(server)]);
  ada.page.on("request", (request) => traffic.push(Buffer.from(request.url() + JSON.stringify(request.headers()))));
  ada.page.on("websocket", (socket) => socket.on("framesent", ({ payload }) => traffic.push(Buffer.from(payload))));
  await Promise.all([ada.register(), registerWithKeys(grace, "grace")]);
  const { rest } = grace.rookery;
  plainRoom = (await rest.createRoom({ name: "Yard", visibility: "public" })).id;
  room = (await rest.createRoom({ name: "Vault", visibility: "private", history: "all" })).id;
  await grace.keys.encrypt(room, []);
  await Promise.all([enter(grace, room), enter(grace, plainRoom), ada.joinRoom("Yard")]);
  await rest.invite(room, (await rest.findUsers("ada")).items[0]!.id);
  await openRoom(ada, room, true);
  await setUp(ada);
  grace.rookery.send(room, "Welcome");
  await ada.hears("Welcome");
});
afterAll(async () => {
  grace.rookery.close();
  await ada.leave();
  await server.stop();
  // Lost races for a commit, and the forbidden file.
  expect(ada.complaints.filter((text) => !/status of 409.*\/(group|keys)|status of 403.*\/uploads/.test(text))).toEqual([]);
});

const gracesCopy = (place: Id, text: RegExp): Promise<Message> =>
  until(() => grace.rookery.messages(place).find((one) => one.seq && one.files.length && text.test(one.text)), `the message ${text}`);

async function read(place: Id, { seq, files }: Message, thumbnail = false): Promise<Buffer> {
  return Buffer.from(await (await grace.rookery.files.read({ room: place, seq: seq! }, files[0]!, { thumbnail })).arrayBuffer());
}

const showsWidth = (picture: Locator, width: number): Promise<unknown> =>
  until(
    () => picture.evaluateAll((all, width) => all.some((one) => (one as HTMLImageElement).naturalWidth === width), width),
    `a picture of ${width} pixels`,
  );

async function forward(text: string, to: string): Promise<void> {
  await ada.stored(text).first().hover();
  await press(ada.stored(text), "More");
  await ada.page.getByRole("menuitem", { name: "Forward" }).click();
  await press(dialog(ada, /^Forward/), new RegExp(to));
}

test("the page says so if the operator forbids files in encrypted rooms", async () => {
  const { page } = ada;
  await page.route(/uploads\?encrypted/, (route) => route.fulfill({ status: 403, json: { code: "forbidden" } }));
  // On a busy machine the page may not wait for the response, and keep the file: so this chooses it until it is refused.
  await until(async () => {
    await page
      .locator(".composer input[type=file]")
      .setInputFiles({ name: "plan.txt", mimeType: "text/plain", buffer: Buffer.from("plan") });
    const [refusal, chosen] = [
      page.getByText("This server allows no files in encrypted rooms."),
      page.getByRole("button", { name: "Remove plan.txt" }),
    ];
    await refusal.or(chosen).waitFor();
    return (await refusal.isVisible()) || chosen.click();
  }, "the refusal");
  await page.unroute(/uploads\?encrypted/);
});

test("a photo is sent without its location, and shown from its own thumbnail; the server learns nothing of it", async () => {
  const { page } = ada;
  const drawn = Buffer.from(
    await page.evaluate(() => {
      const canvas = Object.assign(document.createElement("canvas"), { width: 1_600, height: 1_200 });
      const brush = canvas.getContext("2d")!;
      for (let at = 0; at < 40; at++)
        Object.assign(brush, { fillStyle: `hsl(${at * 9} 70% 55%)` }).fillRect(at * 40, at * 15, 1_600, 1_200);
      return canvas.toDataURL("image/jpeg").split(",")[1]!;
    }),
    "base64",
  );
  // Exif data that turns the photo by a quarter, followed by the location.
  const exif = Buffer.from(`\xff\xe1\0\0Exif\0\0MM\0*\0\0\0\x08\0\x01\x01\x12\0\x03\0\0\0\x01\0\x06\0\0\0\0\0\0${LOCATION}`, "latin1");
  exif.writeUint16BE(exif.length - 2, 2);
  await page
    .locator(".composer input[type=file]")
    .setInputFiles({ name: PHOTO, mimeType: "image/jpeg", buffer: Buffer.concat([drawn.subarray(0, 2), exif, drawn.subarray(2)]) });
  await page.getByRole("button", { name: `Remove ${PHOTO}` }).waitFor();
  await ada.say("Our place");

  const message = await gracesCopy(room, /Our place/);
  expect(message.files).toMatchObject([
    { name: PHOTO, width: 1_200, height: 1_600, preview: expect.any(String), encrypted: { thumbnail: { type: "image/webp" } } },
  ]);
  cleaned = await read(room, message);
  expect([cleaned.includes(LOCATION), cleaned.includes(drawn.subarray(-5_000))]).toEqual([false, true]);
  const secrets = {
    name: "hideout at dawn",
    location: LOCATION,
    bytes: cleaned.subarray(-5_000, -4_900),
    thumbnail: (await read(room, message, true)).subarray(100, 148),
  };
  expect(leaked(server, traffic, secrets)).toEqual([]);

  // Without the copy that the sender's page has made.
  await ada.hears("Our place");
  await page.reload();
  await showsWidth(ada.stored("Our place").locator("img"), 600);
  await press(page, new RegExp(PHOTO));
  const viewer = dialog(ada, "Pictures");
  await showsWidth(viewer.locator("img"), 1_200);
  const saved = await ada.download(() => press(viewer, /^Download/));
  expect([saved.name, saved.bytes.equals(cleaned)]).toEqual([PHOTO, true]);
  await press(viewer, "Close");
  await viewer.waitFor({ state: "detached" });
  expect(await page.evaluate(() => caches.has("rookery.thumbnails"))).toBe(false);
});

test("a decrypted document does not run, even if its URL is opened in a tab", async () => {
  grace.rookery.files.send(room, Object.assign(new Blob([SCRIPT], { type: "image/svg+xml" }), { name: "logo.svg" }), "A logo");
  const { url } = await ada.download(() => press(ada.page, "Download logo.svg"));
  const tab = await ada.context.newPage();
  // A document would be shown instead of being saved.
  const again = await ada.download(() => tab.goto(url).catch(() => {}), tab);
  expect([url.startsWith("blob:"), again.bytes.toString()]).toEqual([true, SCRIPT]);
  await tab.close();
});

test("a photo is forwarded out of encryption after a warning, and back into it", async () => {
  await forward("Our place", "Yard");
  await press(dialog(ada, "Forward without encryption?"), "Forward");
  await press(dialog(ada, /^Forward to .*Yard/), "Forward");
  const plain = await gracesCopy(plainRoom, /Our place/);
  expect([plain.files[0]!.encrypted, (await read(plainRoom, plain)).equals(cleaned)]).toEqual([undefined, true]);

  await openRoom(ada, plainRoom);
  await ada.page.getByRole("heading", { name: "Yard", level: 1 }).waitFor();
  await forward("Our place", "Vault");
  await press(dialog(ada, /^Forward to .*Vault/), "Forward");
  const back = await gracesCopy(room, /> > Our place/);
  expect([!!back.files[0]!.encrypted, (await read(room, back)).equals(cleaned)]).toEqual([true, true]);
});

test("an altered file is not opened, and the page says why", async () => {
  grace.rookery.files.send(room, Object.assign(new Blob([new Uint8Array(cleaned)]), { name: "altered.jpg" }), "Altered");
  const { seq, files } = await gracesCopy(room, /Altered/);
  const link = await grace.rookery.files.link({ room, seq: seq!, file: files[0]!.id });
  const ciphertext = Buffer.from(await (await fetch(link!.url)).arrayBuffer());
  for (const [path, bytes] of dataFiles(server))
    if (path.includes("contents") && bytes.equals(ciphertext)) writeFileSync(path, bytes.fill(0, 100, 116));
  await openRoom(ada, room);
  await ada.stored("Altered").getByText("Altered or incomplete").click();
  await dialog(ada, "Pictures").getByText("This file was altered or is incomplete").waitFor();
});

test("a video is sent with a still picture", async () => {
  await press(dialog(ada, "Pictures"), "Close");
  await ada.page.locator(".composer input[type=file]").setInputFiles(await recordFilm(ada.page));
  await ada.page.getByRole("button", { name: "Remove film.webm" }).waitFor();
  await ada.say("Our film");
  await showsWidth(ada.stored("Our film").getByRole("button", { name: "Play film.webm" }).locator("img"), 300);
  await ada.shot("encrypted-video");
});

test("an iPhone gets an icon for its Home Screen, and a warning that Safari deletes keys", async () => {
  const { page } = ada;
  const warning = page.getByText(/seven days.*Home Screen/);
  expect(await warning.count()).toBe(0);
  await page.addInitScript(() => Object.defineProperty(navigator, "userAgent", { value: "iPhone" }));
  await page.setViewportSize({ width: 390, height: 780 });
  await page.reload();
  await warning.waitFor();
  await ada.shot("iphone-warning");
  await press(page, "Got it");
  await warning.waitFor({ state: "detached" });
  const icon = page.locator("link[rel=apple-touch-icon]");
  expect(await icon.evaluate(async ({ href }: HTMLLinkElement) => (await createImageBitmap(await (await fetch(href)).blob())).width)).toBe(
    180,
  );
});
