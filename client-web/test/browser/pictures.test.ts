/** What becomes of pictures between people in browsers. Files have a host name of their own here. */
import { setTimeout as pause } from "node:timers/promises";
import type { Locator } from "playwright-core";
import { afterAll, beforeAll, expect, test } from "vitest";
import { freePort, Server, until } from "../server.js";
import { Person } from "./person.js";

let server: Server;
let ada: Person;
let grace: Person;
let files: string;

beforeAll(async () => {
  const port = await freePort();
  files = `http://localhost:${port}`;
  const settings: Record<string, string> = { ROOKERY__FILES__PUBLIC_URL: files };
  server = await (await new Server(settings, port).start()).serveDist();
  // The page may come from in front of the server. Then that is another origin, too.
  settings["ROOKERY__LISTEN__ORIGINS"] = server.page;
  await server.kill();
  await server.start();
  ada = await Person.arrive("ada", server.page);
  await ada.register();
  await ada.createRoom("Gallery");
  grace = await Person.arrive("grace", server.page, { phone: true });
  await grace.register();
  await grace.joinRoom("Gallery");
});
afterAll(async () => {
  const complaints = [...ada.complaints, ...grace.complaints];
  for (const person of [ada, grace]) {
    await person.shot(`pictures-last-${person.name}`);
    await person.leave();
  }
  await server.stop();
  expect(complaints).toEqual([]);
});

/** A GIF of one colour after the other, with something that its author may not want to tell. */
function film(width: number, height: number, colours: number[]): Buffer {
  const word = (value: number) => [value & 255, value >> 8];
  const palette = Array.from({ length: 128 }, (_, at) => [at * 2, 255 - at * 2, (at * 50) % 256]).flat();
  const comment = [...Buffer.from("at home")];
  const frames = colours.flatMap((colour) => {
    // Codes of 8 bits: the table is emptied before it needs longer ones.
    const codes = Array.from({ length: width * height }, (_, at) => (at % 100 ? [colour] : [128, colour])).flat();
    codes.push(129);
    const blocks = Array.from({ length: Math.ceil(codes.length / 255) }, (_, at) => codes.slice(at * 255, (at + 1) * 255)).flatMap(
      (block) => [block.length, ...block],
    );
    return [0x21, 0xf9, 4, 4, ...word(10), 0, 0, 0x2c, 0, 0, 0, 0, ...word(width), ...word(height), 0, 7, ...blocks, 0];
  });
  return Buffer.from([
    ...Buffer.from("GIF89a"),
    ...word(width),
    ...word(height),
    0xf6,
    0,
    0,
    ...palette,
    0x21,
    0xff,
    11,
    ...Buffer.from("NETSCAPE2.0"),
    3,
    1,
    0,
    0,
    0,
    0x21,
    0xfe,
    comment.length,
    ...comment,
    0,
    ...frames,
    0x3b,
  ]);
}

/** A picture of one colour. */
const draw = async (width: number, height: number, colour: string, type = "image/png"): Promise<Buffer> =>
  Buffer.from(
    await ada.page.evaluate(
      ([width, height, colour, type]) => {
        const canvas = document.createElement("canvas");
        [canvas.width, canvas.height] = [Number(width), Number(height)];
        const brush = canvas.getContext("2d")!;
        brush.fillStyle = String(colour);
        brush.fillRect(0, 0, canvas.width, canvas.height);
        return canvas.toDataURL(String(type)).split(",")[1]!;
      },
      [width, height, colour, type],
    ),
    "base64",
  );

async function send(text: string, ...files: { name: string; mimeType: string; buffer: Buffer }[]): Promise<void> {
  const chooser = ada.page.waitForEvent("filechooser");
  await ada.page.getByRole("button", { name: "Attach files" }).click();
  await (await chooser).setFiles(files);
  await ada.page
    .getByRole("list", { name: /file/i })
    .getByText(files.at(-1)!.name)
    .or(ada.page.getByRole("img", { name: files.at(-1)!.name }))
    .first()
    .waitFor();
  await ada.say(text);
  await grace.hears(text);
}

const isLoaded = (picture: Locator, what: string) =>
  until(() => picture.first().evaluate((one) => (one as HTMLImageElement).naturalWidth > 0), what);

test("pictures come from the host name of files, where the application is not", async () => {
  await send(
    "Three colours",
    ...(await Promise.all(
      ["red", "green", "blue"].map(async (colour) => ({
        name: `${colour}.png`,
        mimeType: "image/png",
        buffer: await draw(1600, 900, colour),
      })),
    )),
  );
  const pictures = grace.stored("Three colours").locator("img");
  await isLoaded(pictures, "the pictures");
  const sources = await pictures.evaluateAll((all) => all.map((one) => (one as HTMLImageElement).src));
  expect(sources.map((source) => new URL(source).origin)).toEqual([files, files, files]);
  for (const path of ["/", "/v1/me", "/healthz/live"]) expect((await fetch(files + path)).status, path).toBe(404);

  const saved = new Promise<string>((resolve) => {
    for (const page of ada.context.pages()) page.on("download", (download) => resolve(download.suggestedFilename()));
    ada.context.on("page", (page) => page.on("download", (download) => resolve(download.suggestedFilename())));
  });
  await ada.stored("Three colours").getByRole("button", { name: "Open the picture green.png" }).click();
  await ada.page.getByRole("dialog", { name: "Pictures" }).getByRole("button", { name: "Download green.png" }).click();
  expect(await saved).toBe("green.png");
  await ada.page.keyboard.press("Escape");
});

test("keys lead through open pictures and enlarge them", async () => {
  const { page } = ada;
  const viewer = page.getByRole("dialog", { name: "Pictures" });
  await ada.stored("Three colours").getByRole("button", { name: "Open the picture red.png" }).click();
  const width = async (name: string) => (await viewer.getByRole("img", { name }).boundingBox())?.width ?? 0;
  await isLoaded(viewer.getByRole("img", { name: "red.png" }), "the first picture");
  await page.keyboard.press("ArrowRight");
  await isLoaded(viewer.getByRole("img", { name: "green.png" }), "the second picture");
  const whole = await width("green.png");
  await page.keyboard.press("+");
  await until(async () => Math.abs((await width("green.png")) - whole * 1.5) < 2, "the enlarged picture");
  // Enlarged, the keys move the picture; as a whole, they lead to the next one.
  await page.keyboard.press("ArrowRight");
  expect(await width("green.png")).toBeGreaterThan(whole);
  await page.keyboard.press("0");
  await page.keyboard.press("ArrowRight");
  await isLoaded(viewer.getByRole("img", { name: "blue.png" }), "the third picture");
  await page.keyboard.press("ArrowRight");
  await page.getByRole("status").getByText("This is the last one.").waitFor();
  await page.keyboard.press("Escape");
  await viewer.waitFor({ state: "detached" });
  await until(
    () => page.evaluate(() => document.activeElement?.getAttribute("aria-label")?.startsWith("Open the picture")),
    "the focus where it was",
  );
});

test("on a phone, fingers lead through open pictures, enlarge and close them", async () => {
  const { page } = grace;
  const viewer = page.getByRole("dialog", { name: "Pictures" });
  /** A finger that goes from one place to another. */
  const swipe = async (from: { x: number; y: number }, to: { x: number; y: number }) => {
    await grace.touch(from);
    for (let at = 1; at <= 5; at++) await grace.touch({ x: from.x + ((to.x - from.x) * at) / 5, y: from.y + ((to.y - from.y) * at) / 5 });
    await grace.touch();
  };
  const [left, right, middle, below] = [
    { x: 60, y: 390 },
    { x: 330, y: 390 },
    { x: 195, y: 390 },
    { x: 195, y: 620 },
  ];
  await grace.stored("Three colours").getByRole("button", { name: "Open the picture red.png" }).click();
  await isLoaded(viewer.getByRole("img", { name: "red.png" }), "the first picture");
  await swipe(right, left);
  await isLoaded(viewer.getByRole("img", { name: "green.png" }), "the second picture");
  await swipe(left, right);
  const first = viewer.getByRole("img", { name: "red.png" });
  await isLoaded(first, "the first picture again");
  const width = async () => (await first.boundingBox())?.width ?? 0;
  const whole = await width();
  await grace.touch({ x: 175, y: 390 }, { x: 215, y: 390 });
  await grace.touch({ x: 155, y: 390 }, { x: 235, y: 390 });
  await grace.touch({ x: 135, y: 390 }, { x: 255, y: 390 });
  await grace.touch();
  await until(async () => (await width()) > whole * 2, "the enlarged picture");
  // Twice on the picture shows it as a whole again.
  for (let tap = 0; tap < 2; tap++) {
    await grace.touch(middle);
    await grace.touch();
  }
  await until(async () => Math.abs((await width()) - whole) < 2, "the whole picture");
  await swipe(middle, below);
  await viewer.waitFor({ state: "detached" });
});

test("a GIF moves for everybody, and says nothing that its author did not show", async () => {
  const original = film(60, 40, [10, 120]);
  expect(original.includes("at home")).toBe(true);
  await send("It moves", { name: "film.gif", mimeType: "image/gif", buffer: original });
  for (const person of [ada, grace]) {
    const picture = person.stored("It moves").locator("img");
    await isLoaded(picture, "the film");
    await moves(picture, `the film of ${person.name}`);
  }
  const source = await grace.stored("It moves").locator("img").getAttribute("src");
  const sent = Buffer.from(await (await fetch(source!)).arrayBuffer());
  expect(sent.subarray(0, 6).toString()).toBe("GIF89a");
  expect(sent.includes("at home")).toBe(false);
  expect(sent.length).toBeGreaterThan(original.length - 20);
});

/** A WebP of one colour after the other. */
async function webpFilm(width: number, height: number, colours: string[]): Promise<Buffer> {
  const number = (value: number, bytes: number) => Buffer.from(Array.from({ length: bytes }, (_, at) => (value >> (8 * at)) & 255));
  const chunk = (kind: string, ...parts: Buffer[]) => {
    const content = Buffer.concat(parts);
    return Buffer.concat([Buffer.from(kind), number(content.length, 4), content, Buffer.alloc(content.length % 2)]);
  };
  const size = [number(width - 1, 3), number(height - 1, 3)];
  const frames = await Promise.all(
    colours.map(async (colour) => {
      const still = await draw(width, height, colour, "image/webp");
      return chunk("ANMF", Buffer.alloc(6), ...size, number(100, 3), number(2, 1), still.subarray(still.indexOf("VP8 ")));
    }),
  );
  return chunk("RIFF", Buffer.from("WEBP"), chunk("VP8X", number(2, 4), ...size), chunk("ANIM", Buffer.alloc(6)), ...frames);
}

async function moves(picture: Locator, what: string): Promise<void> {
  const seen = new Set<string>();
  await until(
    async () => seen.add((await picture.screenshot()).toString("base64")).size > 1 || pause(30, false),
    `another frame of ${what}`,
  );
}

/** Whether an element shows the bytes of a file as they were sent. Only these move; their addresses begin with a zero. */
const showsOriginal = (where: Locator): Promise<boolean> =>
  where.evaluate((one) => [...one.querySelectorAll("img")].some(({ src }) => /\/v1\/files\/A[A-P]/.test(src)));

test("a large WebP moves in the list and when it is opened", async () => {
  await send("Large and moving", { name: "large.webp", mimeType: "image/webp", buffer: await webpFilm(1700, 900, ["red", "blue"]) });
  for (const person of [ada, grace]) {
    const message = person.stored("Large and moving");
    await until(() => showsOriginal(message), "the original");
    await isLoaded(message.locator("img"), "the film");
    await moves(message.locator("img"), `the list of ${person.name}`);
  }
  await grace.stored("Large and moving").getByRole("button", { name: "Open the picture large.webp" }).click();
  const viewer = grace.page.getByRole("dialog", { name: "Pictures" });
  await until(() => showsOriginal(viewer), "the original in the viewer");
  await viewer.getByRole("button", { name: "Stop large.webp" }).click();
  await until(async () => !(await showsOriginal(viewer)), "the first frame");
  await grace.page.keyboard.press("Escape");
});

test("with reduced motion, pictures stand still until one plays them", async () => {
  await send("Small and moving", { name: "small.gif", mimeType: "image/gif", buffer: film(120, 80, [10, 120]) });
  const calm = await (await Person.arrive("calm", server.page, { reducedMotion: true })).register();
  try {
    await calm.joinRoom("Gallery");
    for (const [text, name] of [
      ["Small and moving", "small.gif"],
      ["Large and moving", "large.webp"],
    ] as const) {
      const message = calm.stored(text);
      const play = message.getByRole("button", { name: `Play ${name}` });
      await play.waitFor();
      expect(await showsOriginal(message)).toBe(false);
      await message.getByRole("button", { name: `Open the picture ${name}` }).click();
      const viewer = calm.page.getByRole("dialog", { name: "Pictures" });
      await viewer.getByRole("button", { name: `Play ${name}` }).waitFor();
      await until(() => viewer.locator("canvas").evaluate((one) => (one as HTMLCanvasElement).width !== 300), "the first frame");
      expect(await showsOriginal(viewer)).toBe(false);
      await calm.page.keyboard.press("Escape");
      await calm.shot("pictures-still");
      await play.click();
      await until(() => showsOriginal(message), "the original");
    }
    await calm.isAccessible("pictures that move");
    expect(calm.complaints).toEqual([]);
  } finally {
    await calm.leave();
  }
});

test("nothing blurred stays behind a transparent picture", async () => {
  await send("Like glass", { name: "glass.png", mimeType: "image/png", buffer: await draw(600, 400, "rgb(255 0 0 / 30%)") });
  for (const person of [ada, grace]) {
    const picture = person.stored("Like glass").locator("img");
    await isLoaded(picture, "the picture");
    await until(
      () => picture.evaluate((one) => getComputedStyle(one.parentElement!).backgroundImage === "none"),
      "the end of the blurred one",
    );
  }
});

test("a room has a picture that everybody sees", async () => {
  await ada.page.getByRole("button", { name: "About this room" }).click();
  const about = ada.page.getByRole("dialog", { name: /Gallery/ });
  const chooser = ada.page.waitForEvent("filechooser");
  await about.getByRole("button", { name: "Choose a picture" }).click();
  await (await chooser).setFiles({ name: "room.png", mimeType: "image/png", buffer: await draw(300, 200, "teal") });
  const crop = ada.page.getByRole("dialog", { name: "Cut to a square" });
  await crop.getByRole("button", { name: "Save" }).click();
  await crop.waitFor({ state: "detached" });
  await isLoaded(about.locator(".own img"), "the picture for its author");
  await ada.page.keyboard.press("Escape");
  // Without a reload: the log of the room says it.
  await isLoaded(grace.page.locator(".own img"), "the picture on the other side");
  await grace.shot("room-picture-phone");
});
