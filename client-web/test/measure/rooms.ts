/** Measures scrolling in a list of 200 rooms, and prints the result. */
import { withMentions } from "@rookery/sdk";
import { Person } from "../browser/person.js";
import { Server, WITHOUT_LIMITS } from "../server.js";
import { connectUser, PASSWORD } from "../users.js";

const ROOMS = 200;
/** Every room is unread, and one in so many has a mention. */
const MENTION_EVERY = 5;
const FRAMES = 600;
/** A fast turn of the wheel. */
const SCROLL_PX = 100;

const server = await (await new Server(WITHOUT_LIMITS).start()).serveDist();
const [writer, account] = [await connectUser(server, "writer"), await connectUser(server, "reader")];
for (let at = 1; at <= ROOMS; at++) {
  const { id } = await writer.rest.createRoom({ name: `Room ${at}`, visibility: "public" });
  await account.rest.join(id);
  await writer.rest.post(id, { kind: "message", body: withMentions(`Message ${at}`, { users: at % MENTION_EVERY ? [] : [account.me] }) });
}
writer.close();
account.close();

async function measure(phone: boolean): Promise<string> {
  const reader = await Person.arrive("reader", server.page, { phone });
  const { page } = reader;
  await page.goto(server.page);
  await page.getByRole("group").getByRole("button", { name: "Sign in" }).click();
  await page.getByLabel("User name").fill("reader");
  await page.getByLabel("Password", { exact: true }).fill(PASSWORD);
  await page.keyboard.press("Enter");
  await reader.ready();
  const list = page.getByRole("navigation", { name: "Rooms" });
  await list
    .locator("a")
    .nth(ROOMS - 1)
    .waitFor();
  await list.hover();
  const session = await reader.context.newCDPSession(page);
  // The time that the thread runs: other programs on the machine count less.
  await session.send("Performance.enable", { timeDomain: "threadTicks" });
  const worked = async () =>
    (await session.send("Performance.getMetrics")).metrics.find(({ name }) => name === "TaskDuration")!.value * 1000;

  const before = await worked();
  const frames = await list.evaluate(
    async (box, [count, px]) => {
      const times: number[] = [];
      for (let at = 0, by = px!; at <= count!; at++) {
        times.push(await new Promise(requestAnimationFrame));
        const { scrollTop } = box;
        box.scrollBy({ top: by });
        if (box.scrollTop === scrollTop) by = -by;
      }
      return times
        .slice(1)
        .map((time, at) => time - times[at]!)
        .sort((a, b) => a - b);
    },
    [FRAMES, SCROLL_PX],
  );
  const each = ((await worked()) - before) / FRAMES;
  if (reader.complaints.length) throw new Error(reader.complaints.join("\n"));
  await reader.leave();
  const perSecond = (1000 * FRAMES) / frames.reduce((sum, one) => sum + one, 0);
  return `| ${phone ? "phone" : "desktop"} | ${perSecond.toFixed(0)} | ${frames[Math.floor(FRAMES * 0.99)]!.toFixed(1)} ms | ${each.toFixed(1)} ms |`;
}

console.log(`| ${ROOMS} rooms | frames a second | 99 % of frames within | main thread for a frame |
|---|---|---|---|
${await measure(false)}
${await measure(true)}`);
await server.stop();
process.exit(0);
