/** `make screenshots`: takes the README's picture of the demo, with Chromium. */
import { fileURLToPath } from "node:url";
import { Person } from "../test/browser/person.js";
import { Server, until, WITHOUT_LIMITS } from "../test/server.js";
import { createTeam, DEMO_PASSWORD } from "./team.js";

const PICTURE = fileURLToPath(new URL("../../docs/images/web-client.png", import.meta.url));

async function photograph(mara: Person): Promise<void> {
  const { page } = mara;
  await page.setViewportSize({ width: 1360, height: 820 });
  await page.goto(mara.url);
  await page.getByRole("group").getByRole("button", { name: "Sign in" }).click();
  await page.getByLabel("User name").fill(mara.name);
  await page.getByLabel("Password", { exact: true }).fill(DEMO_PASSWORD);
  await page.keyboard.press("Enter");
  await page.getByRole("navigation").getByRole("link", { name: "release" }).click();
  await mara.hears("Ready when you are");
  // Once it is read, the room opens without the line above new messages.
  await until(async () => !(await page.locator('[aria-current="page"] .count').count()), "the read mark");
  await page.getByRole("navigation").getByRole("link", { name: "Kenji" }).click();
  await page.getByRole("navigation").getByRole("link", { name: "release" }).click();
  await page.getByRole("button", { name: "4 replies" }).click();
  await mara.hears("Thursday still holds");
  await page.locator("pre span").first().waitFor();
  await page.mouse.move(0, 0);
  await page.evaluate(() => (document.activeElement as HTMLElement).blur());
  await page.screenshot({ path: PICTURE, animations: "disabled" });
}

const server = new Server(WITHOUT_LIMITS);
try {
  await (await server.start()).serveDist();
  const team = await createTeam(server.url, await server.setupToken());
  const mara = await Person.arrive("mara", server.page);
  await photograph(mara).finally(() => mara.leave());
  for (const client of Object.values(team)) client.close();
} finally {
  await server.stop();
}
