/** Pictures and other files, between people in browsers. */
import { randomBytes } from "node:crypto";
import { readFile } from "node:fs/promises";
import type { Page, Route } from "playwright-core";
import { afterAll, beforeAll, expect, test } from "vitest";
import { Server, until } from "../server.js";
import { recordFilm } from "./film.js";
import { Person } from "./person.js";

let server: Server;
let ada: Person;
let grace: Person;

beforeAll(async () => {
  server = await (await new Server().start()).serveDist();
  ada = await Person.arrive("ada", server.page);
  await ada.register();
  await ada.createRoom("Gallery");
  grace = await Person.arrive("grace", server.page, { phone: true, dark: true });
  await grace.register();
  await grace.joinRoom("Gallery");
});
afterAll(async () => {
  const complaints = [...ada.complaints, ...grace.complaints];
  for (const person of [ada, grace]) {
    await person.shot(`files-last-${person.name}`);
    await person.leave();
  }
  await server.stop();
  expect(complaints).toEqual([]);
});

const field = (person: Person) => person.page.getByRole("textbox", { name: /^Message to/ });

/** A picture that looks like something, as PNG. */
async function draw(page: Page, width: number, height: number, hue: number): Promise<Buffer> {
  const base64 = await page.evaluate(
    ([width, height, hue]) => {
      const canvas = document.createElement("canvas");
      [canvas.width, canvas.height] = [width!, height!];
      const brush = canvas.getContext("2d")!;
      const sky = brush.createLinearGradient(0, 0, 0, height!);
      sky.addColorStop(0, `hsl(${hue} 70% 75%)`);
      sky.addColorStop(1, `hsl(${hue! + 40} 60% 45%)`);
      brush.fillStyle = sky;
      brush.fillRect(0, 0, width!, height!);
      brush.fillStyle = `hsl(${hue! + 180} 40% 25%)`;
      for (let at = 0; at < 9; at++)
        brush.fillRect((at * width!) / 9, height! * (0.55 + 0.3 * Math.abs(Math.sin(at * 2))), width! / 10, height!);
      return canvas.toDataURL("image/png").split(",")[1]!;
    },
    [width, height, hue],
  );
  return Buffer.from(base64, "base64");
}

/** Pastes a picture, as a browser does after a screenshot. */
async function pasteScreenshot(person: Person): Promise<void> {
  const picture = await draw(person.page, 800, 450, 200);
  await field(person).evaluate((area, base64) => {
    const bytes = Uint8Array.from(atob(base64), (letter) => letter.charCodeAt(0));
    const clipboardData = new DataTransfer();
    clipboardData.items.add(new File([bytes], "image.png", { type: "image/png" }));
    area.dispatchEvent(new ClipboardEvent("paste", { clipboardData, bubbles: true, cancelable: true }));
  }, picture.toString("base64"));
}

async function choose(person: Person, ...files: { name: string; mimeType: string; buffer: Buffer }[]): Promise<void> {
  const chooser = person.page.waitForEvent("filechooser");
  await person.page.getByRole("button", { name: "Attach files" }).click();
  await (await chooser).setFiles(files);
}

/** Drops files on the room, as from the desktop. */
async function drop(person: Person, ...files: { name: string; mimeType: string; buffer: Buffer }[]): Promise<void> {
  const dataTransfer = await person.page.evaluateHandle(
    (files) => {
      const transfer = new DataTransfer();
      for (const { name, type, base64 } of files)
        transfer.items.add(new File([Uint8Array.from(atob(base64), (letter) => letter.charCodeAt(0))], name, { type }));
      return transfer;
    },
    files.map(({ name, mimeType, buffer }) => ({ name, type: mimeType, base64: buffer.toString("base64") })),
  );
  const room = person.page.getByRole("log");
  await room.dispatchEvent("dragover", { dataTransfer });
  await person.page.getByText("Drop files here to send them").waitFor();
  await room.dispatchEvent("drop", { dataTransfer });
}

/** A second of a tone, as WAV. */
function tone(): Buffer {
  const [rate, wave] = [8_000, Buffer.alloc(44 + 8_000)];
  wave.write("RIFF");
  wave.writeUInt32LE(wave.length - 8, 4);
  wave.write("WAVEfmt ", 8);
  [16, 0x0001_0001, rate, rate, 0x0008_0001].forEach((value, at) => wave.writeUInt32LE(value, 16 + at * 4));
  wave.write("data", 36);
  wave.writeUInt32LE(rate, 40);
  for (let at = 0; at < rate; at++) wave[44 + at] = 128 + 40 * Math.sin(at / 3);
  return wave;
}

/** Whether the pictures of a message are loaded. */
const isSeen = (person: Person, text: string) =>
  until(
    () =>
      person
        .stored(text)
        .locator("img")
        .evaluateAll((all) => all.length > 0 && all.every((one) => (one as HTMLImageElement).naturalWidth > 0)),
    "the pictures",
  );

test("a pasted screenshot is there at once on the other side, can be opened, and is gone everywhere when it is deleted", async () => {
  await pasteScreenshot(ada);
  await ada.page.getByRole("list", { name: "File" }).getByRole("img", { name: "image.png" }).waitFor();
  await field(ada).fill("Look at this");
  await ada.shot("files-writing");
  await field(ada).press("Enter");
  await grace.hears("Look at this");
  await isSeen(grace, "Look at this");
  await grace.shot("files-phone");

  await grace.stored("Look at this").getByRole("button", { name: "Open the picture image.png" }).click();
  const viewer = grace.page.getByRole("dialog", { name: "Pictures" });
  await until(
    () => viewer.getByRole("img", { name: "image.png" }).evaluate((one) => (one as HTMLImageElement).naturalWidth === 800),
    "the large picture",
  );
  await grace.isAccessible("an open picture");
  await grace.shot("files-viewer-phone");
  await grace.back();
  await viewer.waitFor({ state: "detached" });
  await grace.stored("Look at this").getByRole("button", { name: /^Open/ }).click();
  await viewer.waitFor();

  await isSeen(ada, "Look at this");
  await ada.stored("Look at this").hover();
  await ada.shot("files-message");
  await ada.stored("Look at this").getByRole("button", { name: "More" }).click();
  await ada.page.getByRole("menuitem", { name: "Delete" }).click();
  await ada.page.getByRole("dialog", { name: "Delete this message?" }).getByRole("button", { name: "Delete" }).click();
  await viewer.waitFor({ state: "detached" });
  await grace.stored("Look at this").waitFor({ state: "detached" });
  for (const person of [ada, grace]) await person.page.locator("article .content img").first().waitFor({ state: "detached" });
});

test("an upload goes on where a lost server has interrupted it, and the message behind it waits", async () => {
  const buffer = randomBytes(3_000_000);
  ada.networkMayFail = grace.networkMayFail = true;
  const asked: string[] = [];
  let parts = 0;
  const watch = async (route: Route) => {
    const request = route.request();
    asked.push(request.method());
    if (request.method() === "PATCH" && ++parts === 3) {
      await server.kill();
      await route.abort("connectionreset");
      await server.start();
    } else await route.continue();
  };
  await ada.page.route(/\/v1\/(?:rooms\/\w+\/)?uploads/, watch);
  await choose(ada, { name: "report.pdf", mimeType: "application/pdf", buffer });
  await ada.page.getByRole("list", { name: "File" }).getByText("report.pdf").waitFor();
  await field(ada).press("Enter");
  await ada.say("Page 3 is new");
  await grace.hears("Page 3 is new");
  await ada.page.unroute(/\/v1\/(?:rooms\/\w+\/)?uploads/, watch);
  expect(parts).toBeGreaterThan(3);
  expect(asked.filter((method) => method === "POST")).toHaveLength(1);
  const said = await grace.page.locator("article[data-seq] .content").allTextContents();
  expect(said.slice(-2).map((text) => /report\.pdf|Page 3/.exec(text)?.[0])).toEqual(["report.pdf", "Page 3"]);

  const saved = grace.page.waitForEvent("download");
  await grace.stored("report.pdf").getByRole("button", { name: "Download report.pdf" }).click();
  const download = await saved;
  expect(download.suggestedFilename()).toBe("report.pdf");
  expect((await readFile(await download.path())).equals(buffer)).toBe(true);
});

test("a message that waits for its pictures survives a reload, and arrives once", async () => {
  const pictures = await Promise.all(
    [20, 120, 280].map(async (hue, at) => ({
      name: `${at}.png`,
      mimeType: "image/png",
      buffer: await draw(ada.page, 360, 240 + 120 * at, hue),
    })),
  );
  const refuse = (route: Route) => (route.request().method() === "PATCH" ? route.abort("connectionreset") : route.continue());
  await ada.page.route(/\/v1\/uploads/, refuse);
  await drop(ada, ...pictures);
  await field(ada).fill("Three of them");
  await field(ada).press("Enter");
  await ada.page.locator('[data-pending="waiting"] progress').first().waitFor();
  await ada.shot("files-waiting");
  await ada.page.reload();
  const waiting = ada.page.locator('[data-pending="waiting"]');
  await waiting.getByRole("img", { name: "2.png" }).waitFor();
  await ada.page.unroute(/\/v1\/uploads/, refuse);
  await isSeen(grace, "Three of them");
  await ada.page.locator("[data-pending]").waitFor({ state: "detached" });
  for (const person of [ada, grace]) expect(await person.stored("Three of them").count()).toBe(1);
  await grace.shot("files-grid-phone");
  await isSeen(ada, "Three of them");
  await ada.shot("files-grid");
  await ada.isAccessible("pictures in a room");

  await ada.stored("Three of them").getByRole("button", { name: "Open the picture 0.png" }).click();
  await ada.page.getByRole("status").getByText("0.png, 1 of 3").waitFor();
  await ada.page.keyboard.press("ArrowRight");
  await ada.page.getByRole("status").getByText("1.png, 2 of 3").waitFor();
  await ada.page.keyboard.press("+");
  await ada.shot("files-viewer");
  await ada.page.keyboard.press("Escape");
  await ada.page.getByRole("dialog", { name: "Pictures" }).waitFor({ state: "detached" });
});

test("pictures that were seen are there without a connection", async () => {
  // What the page keeps for the next visit is written every few seconds.
  await until(
    () =>
      grace.page.evaluate(async () => {
        const opening = indexedDB.open("rookery.cache");
        const database = await new Promise<IDBDatabase>((resolve) => (opening.onsuccess = () => resolve(opening.result)));
        const asked = database.transaction("copies").objectStore("copies").get("last");
        const copy = await new Promise((resolve) => (asked.onsuccess = () => resolve(asked.result)));
        database.close();
        const kept = await (await caches.open("rookery.thumbnails")).keys();
        return JSON.stringify(copy).includes("Three of them") && kept.length >= 3;
      }),
    "the copy",
  );
  await server.kill();
  await grace.page.reload();
  await isSeen(grace, "Three of them");
  await server.start();
  await grace.ready();
});

test("sound and video play in place, and too large files are refused before the upload", async () => {
  const film = await recordFilm(ada.page);
  await choose(ada, { name: "tone.wav", mimeType: "audio/wav", buffer: tone() }, film, {
    name: "nothing.txt",
    mimeType: "text/plain",
    buffer: Buffer.alloc(0),
  });
  await ada.page.getByRole("alert").getByText("nothing.txt is empty.").waitFor();
  await ada.page.getByRole("list", { name: "2 files" }).waitFor();
  await ada.say("Listen");
  await grace.hears("Listen");
  const still = ada.stored("Listen").getByRole("button", { name: "Play film.webm" }).locator("video");
  await until(() => still.evaluate((one: HTMLVideoElement) => one.paused && one.readyState >= one.HAVE_CURRENT_DATA), "the still picture");
  const saved = await ada.download(() => ada.page.getByRole("button", { name: "Download film.webm" }).click());
  expect(saved.bytes.equals(film.buffer)).toBe(true);
  for (const name of ["film.webm", "tone.wav"]) {
    await grace
      .stored("Listen")
      .getByRole("button", { name: `Play ${name}` })
      .click();
    const player = grace.stored("Listen").locator(name === "tone.wav" ? "audio" : "video[controls]");
    await until(() => player.evaluate((one) => (one as HTMLMediaElement).currentTime > 0), name);
  }
  await grace.shot("files-players-phone");
  await ada.shot("files-players");
});

test("a HEIC photo is sent without its location, and a raw photo with a warning", async () => {
  const buffer = await readFile(new URL("../fixtures/located.heic", import.meta.url));
  await choose(
    ada,
    { name: "home.heic", mimeType: "image/heic", buffer },
    { name: "home.dng", mimeType: "image/tiff", buffer: Buffer.from("II*\0raw") },
  );
  await ada.page.getByRole("alert").getByText("The location can't be removed from home.dng.").waitFor();
  await ada.shot("files-location");
  await ada.say("At home");
  const { bytes } = await grace.download(() => grace.stored("At home").getByRole("button", { name: "Download home.heic" }).click());
  expect([bytes.length, bytes.includes("Secret Street")]).toEqual([buffer.length, false]);
});

test("a limit is named in the unit in which it was set", async () => {
  await field(ada).evaluate((area) => {
    const clipboardData = new DataTransfer();
    clipboardData.items.add(new File([new Uint8Array(100 * 2 ** 20 + 1)], "huge.bin"));
    area.dispatchEvent(new ClipboardEvent("paste", { clipboardData, bubbles: true, cancelable: true }));
  });
  await ada.page.getByRole("alert").getByText("huge.bin is too large. A file may have at most 100 MiB.").waitFor();
});

test("as long as the server takes no files, the page says so and keeps what was written", async () => {
  const { page } = ada;
  const heard = ada.complaints.length;
  // As while the servers of a cluster are updated one after the other.
  const refuse = (route: Route) =>
    route.fulfill({
      status: 503,
      contentType: "application/problem+json",
      body: JSON.stringify({ code: "unavailable", detail: "not yet", retry_after_ms: 60_000 }),
    });
  await page.route(/\/v1\/rooms\/\w+\/uploads/, refuse);
  await page.reload();
  await ada.ready();
  await field(ada).fill("With a plan");
  await choose(ada, { name: "plan.txt", mimeType: "text/plain", buffer: Buffer.from("our plan") });
  await page.getByRole("alert").getByText("The server takes no files at the moment. Try again in a few minutes.").waitFor();
  expect(await field(ada).inputValue()).toBe("With a plan");
  await page.unroute(/\/v1\/rooms\/\w+\/uploads/, refuse);
  await choose(ada, { name: "plan.txt", mimeType: "text/plain", buffer: Buffer.from("our plan") });
  await page.getByRole("list", { name: "File" }).getByText("plan.txt").waitFor();
  await field(ada).press("Enter");
  await grace.hears("With a plan");
  // Browsers report each refusal by themselves.
  expect(ada.complaints.splice(heard).filter((one) => !/status of 503.*\/uploads/.test(one))).toEqual([]);
});

test("a refused message is edited after a reload, and keeps its file", async () => {
  const { page } = ada;
  const heard = ada.complaints.length;
  const refuse = (route: Route) =>
    route.request().method() === "POST"
      ? route.fulfill({ status: 422, contentType: "application/problem+json", body: JSON.stringify({ code: "invalid", detail: "no" }) })
      : route.continue();
  await page.route(/\/v1\/rooms\/\w+\/uploads/, refuse);
  await choose(ada, { name: "second.txt", mimeType: "text/plain", buffer: Buffer.from("once more") });
  await page.getByRole("list", { name: "File" }).getByText("second.txt").waitFor();
  await ada.say("Second try");
  const edit = page.locator("[data-pending]").getByRole("button", { name: "Edit" });
  await edit.waitFor();
  await page.reload();
  await ada.ready();
  await edit.click();
  await page.unroute(/\/v1\/rooms\/\w+\/uploads/, refuse);
  await page.getByRole("list", { name: "File" }).getByText("second.txt").waitFor();
  await field(ada).press("Enter");
  await grace.stored("Second try").getByRole("button", { name: "Download second.txt" }).waitFor();
  expect(ada.complaints.splice(heard).filter((one) => !/status of 422.*\/uploads/.test(one))).toEqual([]);
});

test("a picture of oneself is cut to a square, shown to others, and removed", async () => {
  const open = () => ada.openSettings();
  await open();
  const chooser = ada.page.waitForEvent("filechooser");
  await ada.page.getByRole("button", { name: "Choose a picture" }).click();
  await (await chooser).setFiles({ name: "me.png", mimeType: "image/png", buffer: await draw(ada.page, 480, 280, 330) });
  const crop = ada.page.getByRole("dialog", { name: "Cut to a square" });
  await crop.getByRole("group").press("ArrowRight");
  await crop.getByRole("slider", { name: "Zoom" }).fill("2");
  await ada.shot("avatar-crop");
  await ada.isAccessible("the cutting of a picture");
  await crop.getByRole("button", { name: "Save" }).click();
  await crop.waitFor({ state: "detached" });
  await until(
    () =>
      ada.page
        .locator(".me img")
        .evaluate(
          (one) =>
            (one as HTMLImageElement).naturalWidth > 0 &&
            (one as HTMLImageElement).naturalWidth === (one as HTMLImageElement).naturalHeight,
        ),
    "the picture",
  );
  await ada.shot("avatar-profile");
  await grace.page.reload();
  await until(
    () =>
      grace.page
        .locator("article .gutter img")
        .first()
        .evaluate((one) => (one as HTMLImageElement).naturalWidth > 0),
    "the picture on the other side",
  );
  await grace.shot("avatar-phone");
  await ada.page.getByRole("button", { name: "Remove picture" }).click();
  await ada.page.locator(".me img").waitFor({ state: "detached" });
});

test("on a phone, files come from the camera, the gallery or elsewhere", async () => {
  await grace.page.getByRole("button", { name: "Attach files" }).click();
  const menu = grace.page.getByRole("menu", { name: "Attach files" });
  expect(await menu.getByRole("menuitem").allTextContents()).toEqual(["Camera", "Photos and videos", "File"]);
  await grace.shot("files-menu-phone");
  const chooser = grace.page.waitForEvent("filechooser");
  await menu.getByRole("menuitem", { name: "Camera" }).click();
  expect(
    await (await chooser).element().evaluate((input) => ["accept", "capture"].map((name) => (input as Element).getAttribute(name))),
  ).toEqual(["image/*", "environment"]);
});

test("files of a message that is not written yet survive a reload, and are gone after signing out", async () => {
  const { page } = ada;
  // What the tests before have opened.
  for (const person of [ada, grace]) await person.page.keyboard.press("Escape");
  const chosen = page.getByRole("list", { name: /files?$/i });
  const names = () => chosen.getByRole("button").evaluateAll((all) => all.map((one) => one.getAttribute("aria-label")));
  const picture = await draw(page, 360, 240, 60);
  await choose(
    ada,
    { name: "plan.txt", mimeType: "text/plain", buffer: Buffer.from("our plan") },
    { name: "wrong.txt", mimeType: "text/plain", buffer: Buffer.from("no") },
    { name: "map.png", mimeType: "image/png", buffer: picture },
  );
  await chosen.getByRole("img", { name: "map.png" }).waitFor();
  await page.getByRole("button", { name: "Remove wrong.txt" }).click();
  // Large files take a moment to be stored, so the page asks what is.
  const stored = () =>
    page.evaluate(async () => {
      const opening = indexedDB.open("rookery.drafts");
      const database = await new Promise<IDBDatabase>((resolve) => (opening.onsuccess = () => resolve(opening.result)));
      const asked = database.transaction("copies").objectStore("copies").count();
      const count = await new Promise<number>((resolve) => (asked.onsuccess = () => resolve(asked.result)));
      database.close();
      return count;
    });
  await until(async () => (await stored()) === 2, "the files in storage");
  await page.reload();
  await chosen.getByRole("img", { name: "map.png" }).waitFor();
  expect(await names()).toEqual(["Remove plan.txt", "Remove map.png"]);
  await ada.ready();
  await ada.say("Where we go");
  await isSeen(grace, "Where we go");
  const saved = grace.page.waitForEvent("download");
  await grace.stored("Where we go").getByRole("button", { name: "Download plan.txt" }).click();
  expect(await readFile(await (await saved).path(), "utf8")).toBe("our plan");
  await until(async () => (await stored()) === 0, "the end of what was sent");
  await page.reload();
  await ada.ready();
  expect(await chosen.count()).toBe(0);

  await choose(ada, { name: "secret.txt", mimeType: "text/plain", buffer: Buffer.from("secret") });
  await until(async () => (await stored()) === 1, "the file in storage");
  await ada.openSettings();
  await page.getByRole("button", { name: "Sign out", exact: true }).click();
  await page.getByLabel("Password", { exact: true }).waitFor();
  expect(await stored()).toBe(0);
});
