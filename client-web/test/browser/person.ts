/** Somebody in front of a browser of their own. */
import { deepStrictEqual } from "node:assert";
import { mkdirSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { createRequire } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import type Axe from "axe-core";
import type { BrowserContext, Locator, Page } from "playwright-core";
import { until } from "../server.js";
import { PASSWORD } from "../users.js";
import { Chromium } from "./chromium.js";
import type { Driver, Options, Point, SavedFile } from "./driver.js";
import { Firefox } from "./firefox.js";

/** Debian's Firefox, driven over WebDriver BiDi, instead of Chromium. */
export const isFirefox = process.env["BROWSER"] === "firefox";
const results = fileURLToPath(new URL("../../test-results/", import.meta.url));
mkdirSync(results, { recursive: true });

/** What a browser says by itself when a server goes away; no fault of the page's. */
const NETWORK =
  /establish a connection|was interrupted|NetworkError|ERR_CONNECTION|ERR_INTERNET_DISCONNECTED|ERR_FAILED|ERR_SOCKET|ERR_EMPTY_RESPONSE|ERR_NETWORK|WebSocket connection to/;

/** What a browser says by itself when a server without files answers the question what may be uploaded. */
const WITHOUT_FILES = /status of 404.*\/v1\/rooms\/\w+\/uploads/;

/** What Firefox says about a style that Playwright adds for a screenshot, and the page's policy refuses. */
const SCREENSHOT = /blocked an inline style.*sha256-YjaKGiklmzC6wjXA513HAMmzus8VE61XCOT/;

/** What Firefox says by itself when it blocks site data. */
const BLOCKED = /Storage access is restricted in this context/;

export class Person {
  readonly complaints: string[] = [];
  /** Set where the test takes the network away. */
  networkMayFail = false;
  readonly context: BrowserContext;

  private constructor(
    readonly name: string,
    readonly url: string,
    private readonly driver: Driver,
    readonly page: Page,
    private readonly folder: string,
  ) {
    this.context = driver.context;
    this.context.on("page", (page) => this.#listen(page));
    this.#listen(page);
  }

  static async arrive(name: string, url: string, options: Options = {}): Promise<Person> {
    const folder = mkdtempSync(join(tmpdir(), "rookery-browser-"));
    const driver = await (isFirefox ? Firefox : Chromium).open(folder, options);
    const { context } = driver;
    context.setDefaultTimeout(30_000);
    // A warning alone does not say which component it is about.
    await context.addInitScript(() => {
      const { warn } = console;
      console.warn = (...words) => warn(...words, new Error().stack);
    });
    const page = context.pages()[0] ?? (await context.newPage());
    return new Person(name, url, driver, page, folder);
  }

  #listen(page: Page): void {
    page.on("pageerror", (error) => this.#complain(`${error.name}: ${error.message}`));
    page.on("console", (message) => {
      if (["error", "warning"].includes(message.type())) this.#complain(`${message.type()}: ${message.text()} ${message.location().url}`);
    });
    // Chromium reports refused requests by itself.
    if (isFirefox)
      page.on("response", (answer) => answer.status() >= 400 && this.#complain(`error: status of ${answer.status()} ${answer.url()}`));
  }

  #complain(text: string): void {
    if ((!this.networkMayFail || !NETWORK.test(text)) && ![WITHOUT_FILES, SCREENSHOT, BLOCKED].some((known) => known.test(text)))
      this.complaints.push(text);
  }

  /** Creates an account, and dismisses the welcome. */
  async register(page = this.page, url = this.url): Promise<this> {
    await page.goto(url);
    await page.getByRole("button", { name: "Create account" }).first().click();
    await page.getByLabel("User name", { exact: true }).fill(this.name);
    await this.createAccount(this.name, page);
    await this.ready(page);
    // The page of an invitation has no welcome. Not by its role: a phone hides it behind the list of rooms.
    if (!url.includes("#/invite/")) await page.locator('[aria-label="Dismiss the welcome"]').dispatchEvent("click");
    return this;
  }

  /** Completes the form for a new account, and submits it. */
  async createAccount(realName: string, page = this.page): Promise<void> {
    await page.getByLabel("Your name").fill(realName);
    await page.getByLabel("Password", { exact: true }).fill(PASSWORD);
    await page.locator("form").getByRole("button", { name: "Create account" }).click();
  }

  /** Waits until the page is connected. */
  async ready(page = this.page): Promise<void> {
    await page.locator('[data-connection="ready"]').first().waitFor({ state: "attached" });
  }

  async createRoom(name: string, visibility: "Public" | "Private" = "Public", page = this.page): Promise<string> {
    await page.getByRole("button", { name: "Create a room" }).first().click();
    const dialog = page.getByRole("dialog");
    await dialog.getByLabel("Name").fill(name);
    await dialog.getByText(visibility, { exact: true }).click();
    await dialog.getByRole("button", { name: "Create" }).click();
    await page.getByRole("heading", { name, level: 1 }).waitFor();
    return new URL(page.url()).hash.split("/").at(-1)!;
  }

  async joinRoom(name: string): Promise<void> {
    await this.page.keyboard.press("Control+k");
    await this.page.getByRole("searchbox").fill(name);
    await this.page.getByRole("option", { name: `Join ${name}` }).click();
    await this.page.getByRole("heading", { name, level: 1 }).waitFor();
  }

  async writeTo(name: string): Promise<void> {
    await this.choosePeople(name);
    // By name: the field of the room before is there until the new one is.
    await this.page.getByRole("textbox", { name: `Message to ${name}` }).waitFor();
  }

  /** Opens the conversation with these people. */
  async choosePeople(...names: string[]): Promise<void> {
    await this.page.getByRole("button", { name: "New message", exact: true }).first().click();
    const dialog = this.page.getByRole("dialog", { name: "New message" });
    for (const name of names) {
      await dialog.getByRole("searchbox").fill(name);
      // Among the results. The list before them has the person, too, but a click may miss when it is replaced.
      await dialog
        .locator("ul[aria-live=polite]")
        .getByRole("button", { name: new RegExp(`^Choose ${name}`) })
        .click();
    }
    await dialog.getByRole("button", { name: "Write a message" }).click();
  }

  /** Opens a section of the settings through the menu behind the person's name. */
  async openSettings(
    section: "Profile" | "Appearance" | "Notifications" | "Account" | "Bots" = "Profile",
    page = this.page,
  ): Promise<void> {
    await page.getByRole("button", { name: /profile and settings/ }).click();
    await page.getByRole("menuitem", { name: "Settings" }).click();
    await page.getByRole("tab", { name: section }).click();
  }

  async say(text: string, page = this.page): Promise<void> {
    const box = page.getByRole("textbox", { name: /^Message to/ });
    await box.fill(text);
    await box.press("Enter");
  }

  /** The messages of the log that hold `text`; those still on their way are others. */
  stored(text: string | RegExp, page = this.page): Locator {
    return page.locator("article[data-seq]").filter({ hasText: text });
  }

  async hears(text: string | RegExp, page = this.page): Promise<void> {
    await this.stored(text, page).first().waitFor();
  }

  /** Whether a message is wholly inside the visible part of its list. */
  isInSight(message: Locator): Promise<boolean> {
    return message.evaluateAll((all) =>
      all.some((one) => {
        const [own, list] = [one.getBoundingClientRect(), one.closest("[role=log]")!.getBoundingClientRect()];
        return own.top >= list.top - 1 && own.bottom <= Math.min(list.bottom, innerHeight) + 1;
      }),
    );
  }

  /** Waits until the copy with which a page opens offline has this text. */
  async hasCopied(text: string, page = this.page, database = "rookery.cache"): Promise<void> {
    const has = async ([text, database]: readonly [string, string]): Promise<boolean> => {
      // Opening it before it exists would make an empty one.
      if (!(await indexedDB.databases()).some(({ name }) => name === database)) return false;
      return new Promise((resolve) => {
        const opening = indexedDB.open(database);
        opening.onsuccess = () => {
          const { result } = opening;
          if (!result.objectStoreNames.contains("copies")) {
            result.close();
            return resolve(false);
          }
          const reading = result.transaction("copies").objectStore("copies").get("last");
          reading.onsuccess = () => {
            result.close();
            resolve(JSON.stringify(reading.result ?? "").includes(text));
          };
        };
      });
    };
    await until(() => page.evaluate(has, [text, database] as const), "the copy");
  }

  /** Takes the network away from all tabs, or gives it back. An open WebSocket stalls in Chromium and ends in Firefox. */
  async offline(isOffline: boolean): Promise<void> {
    if (isOffline) this.networkMayFail = true;
    await this.driver.offline(isOffline);
  }

  async colorScheme(scheme: "dark" | "light"): Promise<void> {
    await this.driver.colorScheme(scheme);
  }

  /** The browser's Back button. */
  async back(): Promise<void> {
    await this.driver.back(this.page);
  }

  /** As slow as a human's, so that the page changes between the two clicks. */
  async doubleClick(target: Locator, options: { position?: Point } = {}): Promise<void> {
    await this.driver.doubleClick(target, 100, options);
  }

  /** The file that the browser saves because of `start`. */
  download(start: () => Promise<unknown>, page = this.page): Promise<SavedFile> {
    return this.driver.download(page, start);
  }

  /** The text in the clipboard. */
  async clipboard(): Promise<string> {
    await this.driver.allowClipboard();
    return this.page.evaluate(() => navigator.clipboard.readText());
  }

  /** Puts fingers on the screen, or moves those that are there. Without points, lifts them. */
  async touch(...points: Point[]): Promise<void> {
    await this.driver.touch(this.page, points);
  }

  async tap(target: Locator): Promise<void> {
    await this.driver.tap(target);
  }

  /** Runs a function in the service worker, like `evaluate` in a page. Argument and result must fit into JSON. */
  async inWorker<T, A = undefined>(run: (argument: A) => T | Promise<T>, argument?: A): Promise<T> {
    await this.page.evaluate(async () => void (await navigator.serviceWorker.ready));
    return (await this.driver.inWorker(`(${String(run)})(${JSON.stringify(argument) ?? ""})`)) as T;
  }

  /** Hands the service worker a message, as a push service does. */
  async push(data: string): Promise<void> {
    await this.driver.push(this.page, data);
  }

  async shot(name: string, page = this.page): Promise<void> {
    await page.screenshot({ path: join(results, `${name}.png`) });
  }

  /** Checks what the page shows now with axe. */
  async isAccessible(what: string): Promise<void> {
    const axe = readFileSync(createRequire(import.meta.url).resolve("axe-core/axe.min.js"), "utf8");
    // Evaluated by the debugger, which the page's policy does not bind.
    if (!(await this.page.evaluate(() => "axe" in window))) await this.page.evaluate(axe);
    // What still fades has other colours. The promise of its end is not always kept.
    await this.page.evaluate(() => document.getAnimations().forEach((animation) => animation.finish()));
    const found = await this.page.evaluate(async () => {
      // All rules run, but axe does not describe each element that passes them.
      const { violations } = await (window as unknown as { axe: typeof Axe }).axe.run({ resultTypes: ["violations"] });
      return violations.map(
        ({ id, nodes }) => `${id}: ${nodes.map((node) => `${node.html.slice(0, 160)} ${node.failureSummary ?? ""}`).join(" | ")}`,
      );
    });
    // Measurements use this file, too, without the test runner.
    deepStrictEqual(found, [], `${what} is not accessible: ${found.join("\n")}`);
  }

  async leave(): Promise<void> {
    await this.driver.close();
    rmSync(this.folder, { recursive: true, force: true });
  }
}
