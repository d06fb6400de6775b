/** `make screenshots`: takes the manual's pictures of the demo, with Chromium. Install Noto Sans and Noto Color Emoji first. */
import { fileURLToPath } from "node:url";
import { Person } from "../test/browser/person.js";
import { Server, until, WITHOUT_LIMITS } from "../test/server.js";
import { photographMarketplace } from "./marketplace.js";
import { photographSupportDesk } from "./supportdesk.js";
import { createTeam, DEMO_PASSWORD } from "./team.js";

const picture = (name: string): string => fileURLToPath(new URL(`../../docs/images/${name}.png`, import.meta.url));

/** A time zone in which it is ten in the morning now. The signs in these names are reversed. */
function morningZone(): string {
  const behind = ((new Date().getUTCHours() - 10 + 36) % 24) - 12;
  return `Etc/GMT${behind < 0 ? "" : "+"}${behind}`;
}

async function openRelease(mara: Person): Promise<void> {
  const { page } = mara;
  await page.goto(mara.url);
  await page.getByRole("group").getByRole("button", { name: "Sign in" }).click();
  await page.getByLabel("User name").fill(mara.name);
  await page.getByLabel("Password", { exact: true }).fill(DEMO_PASSWORD);
  await page.keyboard.press("Enter");
  await page.getByRole("navigation").getByRole("link", { name: "release" }).click();
  await page.locator("pre span").first().waitFor();
  await page.getByRole("button", { name: "4 replies" }).waitFor();
}

/** Waits for the picture, and leaves nothing highlighted. */
async function settle(mara: Person): Promise<void> {
  const { page } = mara;
  await until(
    () =>
      mara
        .stored("start screen")
        .locator("img")
        .evaluate((one) => (one as HTMLImageElement).naturalWidth > 0),
    "the picture",
  );
  await page.mouse.move(0, 0);
  await page.evaluate(() => (document.activeElement as HTMLElement).blur());
}

async function photographPhone(mara: Person): Promise<void> {
  await mara.page.setViewportSize({ width: 430, height: 940 });
  await openRelease(mara);
  await settle(mara);
  await mara.page.screenshot({ path: picture("web-client-phone"), animations: "disabled" });
}

async function photographDesktop(mara: Person): Promise<void> {
  const { page } = mara;
  await page.setViewportSize({ width: 1440, height: 880 });
  await openRelease(mara);
  await page.getByRole("button", { name: "4 replies" }).click();
  await mara.hears("Thursday still holds");
  await settle(mara);
  await page.screenshot({ path: picture("web-client"), animations: "disabled" });

  await page.setViewportSize({ width: 1360, height: 620 });
  await page.goto(`${mara.url}#/admin/people`);
  await page.getByText("@tomas").waitFor();
  await page.screenshot({ path: picture("administration"), animations: "disabled" });
}

await photographMarketplace(picture("marketplace"), morningZone());

const server = new Server(WITHOUT_LIMITS);
try {
  await (await server.start()).serveDist();
  const team = await createTeam(server.url, await server.setupToken());
  // So that the room opens at its end.
  const release = team.mara.rooms.find(({ name }) => name === "release")!.id;
  await team.mara.rest.markRead(release, (await team.mara.rest.room(release)).head!);
  const mara = await Person.arrive("mara", server.page, { timezone: morningZone() });
  await photographDesktop(mara).finally(() => mara.leave());
  const phone = await Person.arrive("mara", server.page, { timezone: morningZone(), phone: true, dark: true });
  await photographPhone(phone).finally(() => phone.leave());
  for (const client of Object.values(team)) client.close();
} finally {
  await server.stop();
}
await photographSupportDesk(picture("support-desk"), morningZone());
