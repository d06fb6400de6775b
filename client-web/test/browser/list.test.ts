/** The message list, in one browser: where it opens, what it marks as read, and that nothing moves what one reads. */
import { Rookery, type Id } from "@rookery/sdk";
import { afterAll, beforeAll, expect, test } from "vitest";
import { Server, until, WITHOUT_LIMITS } from "../server.js";
import { connectUser, fill, PASSWORD } from "../users.js";
import { isFirefox, Person } from "./person.js";

/** More than a few pages and screens. */
const MANY = 250;

let server: Server;
let writer: Rookery;
let ada: Person;
/** What the server knows about her. */
let account: Rookery;

beforeAll(async () => {
  server = await (await new Server(WITHOUT_LIMITS).start()).serveDist();
  writer = await connectUser(server, "writer");
  ada = await Person.arrive("ada", server.page);
  await ada.register();
  account = new Rookery({ server: server.url, client: "sdk" });
  await account.signIn("ada", PASSWORD);
});
afterAll(async () => {
  const { complaints } = ada;
  await ada.shot("list-last");
  await ada.leave();
  writer.close();
  account.close();
  await server.stop();
  expect(complaints).toEqual([]);
});

/** A public room with messages by somebody else, named after their number in it. */
async function room(name: string): Promise<Id> {
  const { id } = await writer.rest.createRoom({ name, visibility: "public" });
  writer.learnRoom(await writer.rest.room(id));
  writer.open(id);
  return id;
}

const lines = (from: number, upto: number) =>
  Array.from({ length: upto - from + 1 }, (_, at) => `line ${from + at}: ${"word ".repeat((from + at) % 40)}`);
const log = () => ada.page.getByRole("log");
const toEnd = () => ada.page.getByRole("button", { name: /new$|Jump to newest/ });
const headOf = async (id: Id) => (await account.rest.room(id)).head!;
const readMark = async (id: Id) => (await account.rest.room(id)).read_seq!;

/** The first message on the screen and how far below the upper edge it is, once the list rests. */
async function place(): Promise<string> {
  const look = () =>
    log().evaluate((box) => {
      const edge = box.getBoundingClientRect().top;
      const first = [...box.querySelectorAll("[data-seq]")].find((one) => one.getBoundingClientRect().bottom > edge + 1)!;
      return `${first?.getAttribute("data-seq")} ${Math.round(first?.getBoundingClientRect().top - edge)}`;
    });
  let before = "";
  return until(async () => {
    const now = await look();
    // Two frames and a task: everything that was asked for has been drawn.
    await ada.page.evaluate(
      () => new Promise((resolve) => requestAnimationFrame(() => requestAnimationFrame(() => setTimeout(resolve, 200)))),
    );
    const rests = now === before;
    before = now;
    return rests ? now : null;
  }, "rest");
}

const distanceFromEnd = () => log().evaluate((box) => Math.round(box.scrollHeight - box.clientHeight - box.scrollTop));

test("a room opens at the first unread message, and what was seen is read", async () => {
  const id = await room("Unread");
  await fill(writer, id, lines(1, 30));
  await ada.joinRoom("Unread");
  await ada.hears("line 30:");
  const head = await headOf(id);
  await until(async () => (await readMark(id)) === head, "the read mark");
  await ada.page.goto(`${server.page}/#/`);
  await log().waitFor({ state: "detached" });
  await fill(writer, id, lines(31, MANY));
  await ada.page
    .getByRole("navigation", { name: "Rooms" })
    .getByRole("link", { name: /Unread/ })
    .click();

  await ada.hears("line 31:");
  await ada.page.getByText("New messages", { exact: true }).waitFor();
  const first = Number((await place()).split(" ")[0]);
  expect(first).toBeGreaterThan(head - 20);
  expect(first).toBeLessThanOrEqual(head + 1);
  expect(await ada.stored(`line ${MANY}:`).count()).toBe(0);
  const seen = await until(async () => {
    const mark = await readMark(id);
    return mark > head && mark;
  }, "the read mark");
  expect(seen, "what is below the screen is unread").toBeLessThan(head + 60);
  await ada.shot("list-unread");

  await toEnd().click();
  await ada.hears(`line ${MANY}:`);
  await until(async () => (await readMark(id)) === (await headOf(id)), "the last read mark");
  expect(await toEnd().count()).toBe(0);
  // Only what is near the screen is in the page.
  expect(await ada.page.locator("article").count()).toBeLessThan(120);

  // The mark has passed messages that were never on the screen.
  const back = ada.page.getByRole("button", { name: "First unread" });
  await ada.shot("list-skipped");
  await back.click();
  await until(() => ada.isInSight(ada.page.locator(`article[data-seq="${Number(seen) + 1}"]`)), "the first skipped message");
  await back.waitFor({ state: "detached" });
});

test("a room that opens with a few unread messages stays at the first when many more turn up", async () => {
  const id = await room("Behind");
  await fill(writer, id, lines(1, 30));
  await ada.joinRoom("Behind");
  await ada.hears("line 30:");
  const head = await headOf(id);
  await until(async () => (await readMark(id)) === head, "the read mark");
  // The page gets one message that she does not read, and hears nothing of the others until the room is open again.
  await ada.page.evaluate(() => dispatchEvent(new Event("blur")));
  await fill(writer, id, lines(31, 31));
  await ada.hears("line 31:");
  await ada.page.goto(`${server.page}/#/`);
  await log().waitFor({ state: "detached" });
  ada.networkMayFail = true;
  await server.kill();
  await ada.page.locator('[data-connection="ready"]').waitFor({ state: "detached" });
  await until(() => writer.connection.state !== "ready", "the writer's disconnect");
  await ada.offline(true);
  await server.start();
  await until(() => writer.connection.state === "ready", "the writer's return");
  await ada.page.evaluate(() => dispatchEvent(new Event("focus")));
  await fill(writer, id, lines(32, 120));
  await ada.page
    .getByRole("navigation", { name: "Rooms" })
    .getByRole("link", { name: /Behind/ })
    .click();
  await ada.hears("line 31:");
  await ada.offline(false);

  // This one may be rendered just below the screen, and then stays unread.
  await ada.hears("line 32:");
  await until(async () => (await readMark(id)) > head, "the read mark");
  expect(Number((await place()).split(" ")[0])).toBeLessThanOrEqual(head + 1);
  expect(await readMark(id), "what is below the screen is unread").toBeLessThan(head + 60);
});

test("nothing moves what one reads, and at the end one stays at the end", async () => {
  const id = await room("Steady");
  await fill(writer, id, lines(1, MANY));
  await ada.joinRoom("Steady");
  await toEnd()
    .or(ada.stored(`line ${MANY}:`))
    .first()
    .waitFor();
  if (await toEnd().count()) await toEnd().click();
  await ada.hears(`line ${MANY}:`);

  const field = ada.page.getByRole("textbox", { name: /^Message to/ });
  const size = ada.page.viewportSize()!;
  const disturb = async () => {
    await field.fill("a\nb\nc\nd\ne\nf");
    await ada.page.setViewportSize({ width: size.width - 300, height: size.height - 150 });
    await field.fill("");
    await ada.page.setViewportSize(size);
    await fill(writer, id, ["something new"]);
    // As a picture would that arrives late.
    await log().evaluate((box) => {
      const [first] = box.querySelectorAll<HTMLElement>("article .text");
      first!.style.minHeight = "180px";
    });
  };
  await place();
  await disturb();
  await place();
  expect(await distanceFromEnd()).toBeLessThanOrEqual(1);

  await log().evaluate((box) => box.scrollBy({ top: -2500 }));
  const before = (await place()).split(" ").map(Number);
  await disturb();
  const after = (await place()).split(" ").map(Number);
  expect(after[0]).toBe(before[0]);
  // Firefox scrolls by whole pixels, and lines have fractions.
  expect(Math.abs(after[1]! - before[1]!)).toBeLessThanOrEqual(isFirefox ? 1 : 0);

  // Up to the beginning, through all pages: each message once and in order.
  const seqs = new Set<number>();
  const collect = async () => {
    for (const seq of await ada.page
      .locator("article[data-seq]")
      .evaluateAll((all) => all.map((one) => Number((one as HTMLElement).dataset["seq"]))))
      seqs.add(seq);
  };
  await until(
    async () => {
      await log().evaluate((box) => box.scrollBy({ top: -700 }));
      await collect();
      return (await ada.stored("line 1:").count()) > 0;
    },
    "the beginning",
    60_000,
  );
  await collect();
  expect(Math.min(...seqs)).toBeLessThan(5);
  expect([...seqs].sort((a, b) => a - b)).toEqual(Array.from({ length: seqs.size }, (_, at) => Math.min(...seqs) + at));

  // Sending goes to the end.
  await ada.say("from far above");
  await ada.hears("from far above");
  await place();
  expect(await distanceFromEnd()).toBeLessThanOrEqual(1);
});

test("a link opens the room around its message, and Back returns to where one was", async () => {
  const id = await room("Links");
  const target = (await fill(writer, id, lines(1, MANY))) - MANY + 50;
  writer.send(id, "see above", { kind: "reply", target });
  await ada.joinRoom("Links");
  await toEnd().or(ada.stored("see above")).first().waitFor();
  if (await toEnd().count()) await toEnd().click();
  const quotation = ada.stored("see above").getByRole("link", { name: /line 50:/ });
  await quotation.waitFor();
  await place();
  // Not by its text, which the quotation has too.
  const message = ada.page.locator(`article[data-seq="${target}"]`);
  await quotation.click();
  await message.waitFor();
  expect(new URL(ada.page.url()).hash).toBe(`#/room/${id}/${target}`);
  await ada.shot("list-link");
  await ada.page.goBack();
  await ada.hears("see above");
  await ada.page.goForward();
  await message.waitFor();

  // The same link for somebody who opens it from elsewhere.
  await ada.page.goto("about:blank");
  await ada.page.goto(`${server.page}/#/room/${id}/${target}`);
  await message.waitFor();
  // A copy of the last visit may be shown first.
  const box = await until(() => message.boundingBox(), "the message");
  expect(box.y).toBeGreaterThan(0);
  expect(box.y).toBeLessThan(ada.page.viewportSize()!.height);
});

test("the keyboard goes through the list with one stop of the Tab key, and is never lost", async () => {
  const id = await room("Keys");
  await fill(writer, id, [...lines(1, 80), "https://example.org/last"]);
  await ada.joinRoom("Keys");
  await toEnd().or(ada.stored("example.org/last")).first().waitFor();
  if (await toEnd().count()) await toEnd().click();
  await ada.hears("example.org/last");
  await place();
  await ada.page.mouse.move(5, 5);
  const stops = await log().evaluate(
    (box) => [...box.querySelectorAll<HTMLElement>("a, button, [tabindex]")].filter((one) => one.tabIndex >= 0).length,
  );
  expect(stops).toBe(0);
  await log().focus();
  for (let i = 0; i < 70; i++) await ada.page.keyboard.press("ArrowUp");
  const focused = () => ada.page.evaluate(() => document.activeElement?.getAttribute("data-seq") ?? document.activeElement?.tagName);
  const seq = Number(await focused());
  expect(seq).toBeLessThan((await headOf(id)) - 60);
  // Far away, its line is no longer there.
  await log().evaluate((box) => box.scrollTo({ top: box.scrollHeight }));
  await until(async () => (await ada.page.locator(`[data-seq="${seq}"]`).count()) === 0, "the end");
  expect(await ada.page.evaluate(() => document.activeElement?.getAttribute("role"))).toBe("log");
});
