/** `examples/marketplace/`. */
import { readFileSync } from "node:fs";
import { Backend } from "@rookery/sdk/backend";
import { afterAll, beforeAll, expect, test } from "vitest";
import { Example } from "../../demo/example.js";
import { makeOffer, write } from "../../demo/marketplace.js";
import { until } from "../server.js";
import { Person } from "./person.js";

const market = new Example("marketplace");
let sam: Person;

beforeAll(async () => {
  sam = await Person.arrive("sam", (await market.start()).url);
});
afterAll(() => Promise.all([sam?.leave(), market.stop()]));

test("the backend has at most 70 lines", () => {
  expect(
    readFileSync(new URL("../../../examples/marketplace/backend.ts", import.meta.url), "utf8")
      .trimEnd()
      .split("\n").length,
  ).toBeLessThanOrEqual(70);
});

test("a seller's messages are checked and read, and the seller accepts an offer", async () => {
  const { page } = sam;
  const ada = await makeOffer(sam);
  expect(await sam.stored("Call me on ••• for", ada).innerText()).not.toContain("We hide");
  await until(async () => (await page.title()) === "(1) Marketplace", "the other conversation's message in the title");
  await sam.isAccessible("the marketplace");

  await page.getByRole("textbox").press("ArrowUp");
  await write(page, "Pay with a gift card");
  const rejection = page.getByRole("alert").filter({ hasText: "Please pay through the marketplace." });
  await rejection.waitFor();
  await sam.shot("marketplace-rejected");
  await rejection.getByRole("button", { name: "Edit" }).click();
  await until(async () => (await page.getByRole("textbox").inputValue()) === "Pay with a gift card", "the rejected text");
  await write(page, "Ring 07700 900123");
  for (const tab of [page, ada]) await sam.hears(/Ring •••.*edited/, tab);
  const entries = await new Backend(market.server.url, market.key).entries("bike-ada");
  expect(JSON.stringify(entries)).not.toMatch(/7700 900123|gift/);

  const { seq } = entries.find(({ text }) => text === "Offer: €240")!;
  for (const user of ["ada", "mei"])
    expect((await fetch(`${market.url}/accept?user=${user}&room=bike-ada&seq=${seq}`, { method: "POST" })).status).toBe(400);
  await page.getByRole("button", { name: "Accept" }).press("Enter");
  await ada.bringToFront();
  await ada.locator(".offer").filter({ hasText: "Accepted" }).waitFor();
  await ada.getByLabel("Price").waitFor({ state: "hidden" });
  const invoice = await sam.download(() => sam.stored("Sold for €240", ada).getByLabel("Download invoice.txt").click(), ada);
  expect(String(invoice.bytes)).toBe("Deal bike-ada: €240\n");
  await sam.shot("marketplace-sold", ada);
  expect(sam.complaints).toEqual([]);
});
