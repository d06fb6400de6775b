/**
 * Measures how soon the application can be read on a slow phone, and prints a table. The
 * processor is slowed over the DevTools protocol; the network by a proxy, because the service worker has its own.
 */
import { Person } from "../browser/person.js";
import { SlowNetwork } from "../network.js";
import { Server, WITHOUT_LIMITS } from "../server.js";

const VISITS = 5;
const SLOWDOWN = 4;
const LATENCY_MS = 150;
const BITS_PER_SECOND = 1_600_000;

const server = await (await new Server(WITHOUT_LIMITS).start()).serveDist();
const network = await new SlowNetwork(new URL(server.page), LATENCY_MS, BITS_PER_SECOND).listen();

/** Milliseconds from the begin of a visit until an element has been painted. */
async function visit(person: Person, selector: string): Promise<number> {
  const { page } = person;
  await page.goto("about:blank");
  await page.goto(network.url, { waitUntil: "commit" });
  await page.locator(selector).first().waitFor();
  return page.evaluate(() => new Promise<number>((resolve) => requestAnimationFrame(() => setTimeout(() => resolve(performance.now())))));
}

const [first, again]: [number[], number[]] = [[], []];
for (let at = 1; at <= VISITS; at++) {
  const person = await Person.arrive(`phone${at}`, network.url, { phone: true });
  const session = await person.context.newCDPSession(person.page);
  await session.send("Emulation.setCPUThrottlingRate", { rate: SLOWDOWN });
  first.push(await visit(person, "h1"));
  await person.register();
  await person.createRoom("Pocket");
  await person.page.getByRole("textbox", { name: /^Message to/ }).fill("Hello");
  // On a phone, Enter begins a new line.
  await person.page.getByRole("button", { name: "Send", exact: true }).click();
  await person.hears("Hello");
  await person.page.evaluate(() => navigator.serviceWorker.ready);
  // The copy of the last messages is written every few seconds.
  await new Promise((resolve) => setTimeout(resolve, 5_000));
  again.push(await visit(person, "nav a"));
  await person.leave();
}

const median = (values: number[]) => `${(values.sort((a, b) => a - b)[values.length >> 1]! / 1000).toFixed(2)} s`;
console.log(`| ${LATENCY_MS} ms latency, ${BITS_PER_SECOND / 1e6} Mbit/s, processor slowed ${SLOWDOWN} times | readable after (median of ${VISITS}) |
|---|---|
| first visit: the page to sign in | ${median(first)} |
| next visit: the rooms | ${median(again)} |`);
network.close();
await server.stop();
process.exit(0);
