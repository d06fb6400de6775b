/** Debian's Chromium, driven over the DevTools protocol. */
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { chromium, type BrowserContext, type CDPSession, type Locator, type Page } from "playwright-core";
import { common, type Driver, type Options, type Point, type SavedFile } from "./driver.js";

const FLAGS = [
  "--headless",
  "--no-sandbox",
  "--disable-gpu",
  "--disable-quic",
  "--no-first-run",
  "--disable-background-networking",
  "--disable-component-update",
  "--disable-sync",
  // The pages of the address bar take half of the CPU time of a start. This replaces Playwright's list, whose relevant part follows.
  `--disable-features=${[
    "WebUIOmniboxPopup",
    "WebUIOmniboxAimPopup",
    "AimEnabled",
    "AvoidUnnecessaryBeforeUnloadCheckSync",
    "DestroyProfileOnBrowserClose",
    "GlobalMediaControls",
    "HttpsUpgrades",
    "LensOverlay",
    "MediaRouter",
    "NetworkTimeServiceQuerying",
    "OptimizationHints",
    "PaintHolding",
    "SpareRendererForSitePerProcess",
    "Translate",
  ].join()}`,
  // It finds this machine alone: no test asks a push service.
  "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE localhost, EXCLUDE 127.0.0.1",
];
/** The value of a content setting that forbids. */
const BLOCK = 2;

/** `vitest.config.ts` names the headless shell, so measurements and screenshots use the whole browser. The shell has no content settings. */
function executable({ fullBrowser, blockSiteData }: Options): string {
  const full = process.env["CHROMIUM"] ?? "/usr/bin/chromium";
  return fullBrowser || blockSiteData ? full : process.env["CHROMIUM_SHELL"] || full;
}

export class Chromium implements Driver {
  readonly #sessions = new Map<Page, Promise<CDPSession>>();
  #registration: Promise<string> | undefined;
  #fingers = 0;

  private constructor(readonly context: BrowserContext) {}

  static async open(folder: string, options: Options): Promise<Chromium> {
    if (options.blockSiteData) {
      mkdirSync(join(folder, "Default"));
      writeFileSync(
        join(folder, "Default", "Preferences"),
        JSON.stringify({ profile: { default_content_setting_values: { cookies: BLOCK } } }),
      );
    }
    return new Chromium(
      await chromium.launchPersistentContext(folder, {
        ...common(options),
        executablePath: executable(options),
        args: FLAGS,
        hasTouch: options.phone ?? false,
        isMobile: options.phone ?? false,
        colorScheme: options.dark ? "dark" : "light",
        forcedColors: options.forcedColors ? "active" : "none",
        reducedMotion: options.reducedMotion ? "reduce" : "no-preference",
      }),
    );
  }

  offline(isOffline: boolean): Promise<void> {
    return this.context.setOffline(isOffline);
  }

  async colorScheme(colorScheme: "dark" | "light"): Promise<void> {
    for (const page of this.context.pages()) await page.emulateMedia({ colorScheme });
  }

  async back(page: Page): Promise<void> {
    await page.goBack();
  }

  doubleClick(target: Locator, delay: number, options: { position?: Point }): Promise<void> {
    return target.dblclick({ ...options, delay });
  }

  async download(page: Page, start: () => Promise<unknown>): Promise<SavedFile> {
    const [download] = await Promise.all([page.waitForEvent("download"), start()]);
    return { name: download.suggestedFilename(), url: download.url(), bytes: readFileSync(await download.path()) };
  }

  allowClipboard(): Promise<void> {
    return this.context.grantPermissions(["clipboard-read", "clipboard-write"]);
  }

  async touch(page: Page, points: Point[]): Promise<void> {
    const type = !points.length ? "touchEnd" : this.#fingers ? "touchMove" : "touchStart";
    this.#fingers = points.length;
    await (
      await this.#session(page)
    ).send("Input.dispatchTouchEvent", { type, touchPoints: points.map((point, id) => ({ ...point, id })) });
  }

  async tap(target: Locator): Promise<void> {
    await target.tap();
  }

  async inWorker(expression: string): Promise<unknown> {
    return (this.context.serviceWorkers()[0] ?? (await this.context.waitForEvent("serviceworker"))).evaluate(expression);
  }

  async push(page: Page, data: string): Promise<void> {
    const session = await this.#session(page);
    this.#registration ??= new Promise((resolve, reject) => {
      session.on("ServiceWorker.workerRegistrationUpdated", ({ registrations: [first] }) => first && resolve(first.registrationId));
      session.send("ServiceWorker.enable").catch(reject);
    });
    await session.send("ServiceWorker.deliverPushMessage", {
      origin: new URL(page.url()).origin,
      registrationId: await this.#registration,
      data,
    });
  }

  close(): Promise<void> {
    return this.context.close();
  }

  #session(page: Page): Promise<CDPSession> {
    if (!this.#sessions.has(page)) this.#sessions.set(page, this.context.newCDPSession(page));
    return this.#sessions.get(page)!;
  }
}
