/** Measures the message list with many entries, and prints a table. */
import { Person } from "../browser/person.js";
import { Server, until, WITHOUT_LIMITS } from "../server.js";
import { connectUser, fill } from "../users.js";

const ENTRIES = 10_000;
const MESSAGES = 300;
const PER_SECOND = 30;
const SCROLL_FRAMES = 300;
/** A fast turn of the wheel. */
const SCROLL_PX = 100;

const pause = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));
const line = (at: number) => `line ${at}: ${"word ".repeat(at % 24)}`;

const server = await (await new Server(WITHOUT_LIMITS).start()).serveDist();
const writer = await connectUser(server, "writer");
const { id } = await writer.rest.createRoom({ name: "Archive", visibility: "public" });
await fill(
  writer,
  id,
  Array.from({ length: ENTRIES }, (_, at) => line(at + 1)),
);
const reader = await Person.arrive("reader", server.page);
await reader.register();
await reader.joinRoom("Archive");
await reader.hears(`line ${ENTRIES}:`);
const session = await reader.context.newCDPSession(reader.page);
// The time that the thread runs: other programs on the machine count less.
await session.send("Performance.enable", { timeDomain: "threadTicks" });
const log = reader.page.getByRole("log");

/** Milliseconds that the page's main thread has worked. */
async function worked(): Promise<number> {
  const { metrics } = await session.send("Performance.getMetrics");
  return metrics.find(({ name }) => name === "TaskDuration")!.value * 1000;
}

/** Main thread for a message, and its longest task meanwhile, in milliseconds. */
async function receive(run: string): Promise<{ each: number; longest: number }> {
  await pause(2_000);
  const idleFrom = await worked();
  await pause(2_000);
  const idle = ((await worked()) - idleFrom) / 2_000;
  await reader.page.evaluate(() => {
    const page = window as unknown as { longest: number };
    page.longest = 0;
    new PerformanceObserver((list) =>
      list.getEntries().forEach(({ duration }) => (page.longest = Math.max(page.longest, duration))),
    ).observe({ type: "longtask" });
  });
  const [from, begun] = [await worked(), Date.now()];
  const sends: Promise<unknown>[] = [];
  for (let at = 1; at <= MESSAGES; at++) {
    sends.push(fill(writer, id, [`${run} ${line(at)}`]));
    await pause(Math.max(0, begun + (at * 1000) / PER_SECOND - Date.now()));
  }
  await Promise.all(sends);
  await reader.hears(`${run} line ${MESSAGES}:`);
  const spent = (await worked()) - from - idle * (Date.now() - begun);
  return { each: spent / MESSAGES, longest: await reader.page.evaluate(() => (window as unknown as { longest: number }).longest) };
}

const few = await receive("first");
await until(
  async () => {
    await log.evaluate((box) => box.scrollTo({ top: 0 }));
    return (await reader.stored("line 1:").count()) > 0;
  },
  "the beginning",
  300_000,
);

const before = await worked();
const frames = await log.evaluate(
  async (box, [count, px]) => {
    const times: number[] = [];
    for (let at = 0; at <= count!; at++) {
      times.push(await new Promise(requestAnimationFrame));
      box.scrollBy({ top: px! });
    }
    return times
      .slice(1)
      .map((time, at) => time - times[at]!)
      .sort((a, b) => a - b);
  },
  [SCROLL_FRAMES, SCROLL_PX],
);
const scrolling = ((await worked()) - before) / SCROLL_FRAMES;

await reader.page.getByRole("button", { name: /new$|Jump to newest/ }).click();
await reader.hears(`first line ${MESSAGES}:`);
const many = await receive("second");

const ms = (value: number) => `${value.toFixed(1)} ms`;
const longest = (value: number) => (value ? `${value.toFixed(0)} ms` : "below 50 ms");
const perSecond = 1000 / (frames.reduce((sum, one) => sum + one, 0) / frames.length);
console.log(`| with ${(ENTRIES + MESSAGES).toLocaleString("en")} entries loaded | main thread | longest task |
|---|---|---|
| a message, ${PER_SECOND} a second | ${ms(many.each)} | ${longest(many.longest)} |
| the same with 100 entries | ${ms(few.each)} | ${longest(few.longest)} |
| a frame of scrolling, ${SCROLL_PX} px each | ${ms(scrolling)} | |

Scrolling: ${perSecond.toFixed(0)} frames a second, 99 % of them within ${ms(frames[Math.floor(frames.length * 0.99)]!)}.`);
if (reader.complaints.length) throw new Error(reader.complaints.join("\n"));
await reader.leave();
writer.close();
await server.stop();
process.exit(0);
