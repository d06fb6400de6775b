/** From an export of Slack to a colleague who reads old messages, and takes their own with them again. */
import { cpSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { Server, WITHOUT_LIMITS } from "../server.js";
import { PASSWORD } from "../users.js";
import { Person } from "./person.js";

const claimLink = (server: Server, name: string) =>
  `${server.page}/${new URL(String(server.admin(["claim-links", name])[0]!["url"])).hash}`;

test("a colleague claims their account, sees original times, and downloads their data", async () => {
  const folder = mkdtempSync(join(tmpdir(), "rookery-export-"));
  cpSync(new URL("../../../crates/archive/fixtures/slack-export", import.meta.url), folder, { recursive: true });
  const server = await (await new Server(WITHOUT_LIMITS).start()).serveDist();
  const moss = await Person.arrive("moss", server.page);
  onTestFinished(async () => {
    await moss.leave();
    await server.stop();
    rmSync(folder, { recursive: true });
  });
  const { page } = moss;
  server.admin(["import", folder]);
  const link = claimLink(server, "moss");

  await page.goto(link);
  await page.getByLabel("New password").fill(PASSWORD);
  await moss.isAccessible("the page to claim an account");
  await moss.shot("claim");
  await page.getByRole("button", { name: "Take over account" }).click();
  await page.getByRole("link", { name: /küche/ }).first().click();
  await moss.hears("Brötchen!");
  await moss.say("We have moved");

  writeFileSync(
    join(folder, "küche", "2026-03-30.json"),
    JSON.stringify([{ user: "U0FERN", ts: "1774861200.000100", text: "Still over there" }]),
  );
  server.admin(["import", folder]);
  expect(await moss.stored("Still over there").locator("time").first().getAttribute("datetime")).toBe("2026-03-30T09:00:00.000Z");
  await moss.shot("imported-later");

  await moss.openSettings("Account");
  const saved = await moss.download(() => page.getByRole("button", { name: "Download my data" }).click());
  expect(saved.name).toBe("rookery-export.zip");
  await moss.shot("own-data");
  expect(moss.complaints).toEqual([]);

  await page.goto(link);
  await page.getByText("This link has expired or was already used").waitFor();
});

test("a room opens after its imported history, at the first message that is unread", async () => {
  const folder = mkdtempSync(join(tmpdir(), "rookery-export-"));
  const server = await (await new Server(WITHOUT_LIMITS).start()).serveDist();
  const [ada, bob] = await Promise.all([Person.arrive("ada", server.page), Person.arrive("bob", server.page)]);
  onTestFinished(async () => {
    await Promise.all([ada.leave(), bob.leave()]);
    await server.stop();
    rmSync(folder, { recursive: true });
  });
  const records = [
    { type: "archive", version: 1, source: "forum" },
    ...["ada", "bob", "cleo"].map((id) => ({ type: "user", id, name: id })),
    { type: "room", id: 1, name: "plans", members: [{ user: "ada" }, { user: "bob" }] },
    ...Array.from({ length: 400 }, (_, id) => ({
      type: "message",
      id,
      room: 1,
      from: "cleo",
      at: 1_700_000_000_000 + id,
      text: `Old ${id}`,
    })),
  ];
  writeFileSync(join(folder, "rookery.jsonl"), records.map((record) => JSON.stringify(record)).join("\n"));
  server.admin(["import", folder]);

  for (const [name, person, lines] of [
    ["ada", ada, 0],
    ["bob", bob, 1],
  ] as const) {
    const { page } = person;
    await page.goto(claimLink(server, name));
    await page.getByLabel("New password").fill(PASSWORD);
    await page.getByRole("button", { name: "Take over account" }).click();
    await page.getByRole("link", { name: /plans/ }).first().click();
    await person.hears("Old 399");
    expect([await page.getByText("New messages").count(), await page.getByText("First unread").count()]).toEqual([lines, 0]);
    await person.say(`Hello from ${name}`);
  }
});
