/** The beginning of a deal in the marketplace, for its test and its picture. */
import type { Page } from "playwright-core";
import { Person } from "../test/browser/person.js";
import { Example } from "./example.js";

export async function write(page: Page, text: string): Promise<void> {
  await page.bringToFront();
  await page.getByRole("textbox").fill(text);
  await page.getByRole("textbox").press("Enter");
}

/** The seller replies with a phone number. The buyer makes an offer in another tab, which this returns. */
export async function makeOffer(seller: Person): Promise<Page> {
  const { page, url } = seller;
  await page.goto(`${url}/?user=sam`);
  await page.getByRole("button", { name: /Ada Okafor.*road bike.*still available.*1 unread/ }).click();
  await write(page, "Yes, it is. Call me on +44 7700 900123 for a test ride.");
  await seller.hears("We hide phone numbers");

  const buyer = await seller.context.newPage();
  await buyer.goto(`${url}/?user=ada`);
  await buyer.getByRole("button", { name: /Sam Rivera/ }).click();
  await seller.hears("Read by Ada Okafor");
  await write(buyer, "No need, I know the model. I could pick it up on Saturday.");
  await seller.hears("Saturday");
  await buyer.getByLabel("Price").fill("240");
  await buyer.getByRole("button", { name: "Make an offer" }).click();
  await page.bringToFront();
  await page.getByRole("button", { name: "Accept" }).waitFor();
  return buyer;
}

/** Saves a picture of the seller's page. */
export async function photographMarketplace(path: string, timezone: string): Promise<void> {
  const market = new Example("marketplace");
  let seller: Person | undefined;
  try {
    seller = await Person.arrive("sam", (await market.start()).url, { timezone });
    await seller.page.setViewportSize({ width: 1040, height: 760 });
    await makeOffer(seller);
    await seller.page.getByRole("heading").click();
    await seller.page.screenshot({ path, animations: "disabled" });
  } finally {
    await Promise.all([seller?.leave(), market.stop()]);
  }
}
