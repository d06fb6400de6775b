/** What Chromium and Firefox do in different ways. Tests use it through `Person`. */
import type { BrowserContext, Locator, Page } from "playwright-core";

/** How a browser is set up. */
export interface Options {
  /** A small screen, and fingers instead of a mouse. */
  phone?: boolean;
  dark?: boolean;
  /** Such as `de-DE`. */
  locale?: string;
  /** Such as `Europe/Berlin`. */
  timezone?: string;
  forcedColors?: boolean;
  reducedMotion?: boolean;
  /** The browser's own setting that blocks cookies and all other site data. */
  blockSiteData?: boolean;
  /** For notifications, Web Push and passkeys: the whole Chromium instead of its headless shell. */
  fullBrowser?: boolean;
}

export interface Point {
  x: number;
  y: number;
}

/** A file that the browser has saved. */
export interface SavedFile {
  name: string;
  url: string;
  bytes: Buffer;
}

export interface Driver {
  readonly context: BrowserContext;
  offline(isOffline: boolean): Promise<void>;
  colorScheme(scheme: "dark" | "light"): Promise<void>;
  back(page: Page): Promise<void>;
  allowClipboard(): Promise<void>;
  doubleClick(target: Locator, delay: number, options: { position?: Point }): Promise<void>;
  download(page: Page, start: () => Promise<unknown>): Promise<SavedFile>;
  /** Puts fingers down, moves those that are down, or lifts them if there are no points. */
  touch(page: Page, points: Point[]): Promise<void>;
  tap(target: Locator): Promise<void>;
  /** The value of an expression in the service worker, as far as JSON holds it. */
  inWorker(expression: string): Promise<unknown>;
  /** Hands the service worker of the page a message, as a push service does. */
  push(page: Page, data: string): Promise<void>;
  close(): Promise<void>;
}

/** The options that Playwright has for both browsers. */
export const common = ({ phone, locale, timezone }: Options) => ({
  viewport: phone ? { width: 390, height: 780 } : { width: 1280, height: 800 },
  ...(locale && { locale }),
  ...(timezone && { timezoneId: timezone }),
});
