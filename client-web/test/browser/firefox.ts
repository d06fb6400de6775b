/** Debian's Firefox, driven over WebDriver BiDi. */
import { readFileSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { firefox, type BrowserContext, type Locator, type Page } from "playwright-core";
import { LoopbackProxy } from "../loopback.js";
import { until } from "../server.js";
import { common, type Driver, type Options, type Point, type SavedFile } from "./driver.js";

/** Everything goes through the proxy, and Firefox looks up no name itself: it finds this machine alone. */
const behind = ({ port }: LoopbackProxy) => ({
  "network.proxy.type": 1,
  "network.proxy.socks": "127.0.0.1",
  "network.proxy.socks_port": port,
  "network.proxy.socks5_remote_dns": true,
  "network.proxy.allow_hijacking_localhost": true,
  "network.proxy.testing_localhost_is_secure_when_hijacked": true,
  "network.proxy.allow_bypass": false,
  "network.proxy.failover_direct": false,
  "network.dns.disabled": true,
  "network.trr.mode": 5,
  "dom.push.connection.enabled": false,
});

/** Bits of what a pointer can do. */
const [COARSE, FINE, HOVER] = [1, 2, 4];

const COLOR_SCHEME = "layout.css.prefers-color-scheme.content-override";
const [DARK, LIGHT] = [0, 1];

const preferences = ({ phone, dark, locale, forcedColors, reducedMotion, blockSiteData }: Options) => ({
  "ui.primaryPointerCapabilities": phone ? COARSE : FINE | HOVER,
  "ui.allPointerCapabilities": phone ? COARSE : FINE | HOVER,
  ...(phone && { "ui.useOverlayScrollbars": 1 }),
  "dom.w3c_touch_events.enabled": phone ? 1 : 0,
  [COLOR_SCHEME]: dark ? DARK : LIGHT,
  "ui.prefersReducedMotion": reducedMotion ? 1 : 0,
  // No processes and pages in reserve: each test starts a browser.
  "dom.ipc.processPrelaunch.enabled": false,
  "browser.newtab.preload": false,
  // The list of downloads would take the focus.
  "browser.download.alwaysOpenPanel": false,
  // A PDF is saved, not opened.
  "pdfjs.disabled": true,
  // Without a device, Firefox refuses to play sound.
  "media.cubeb.backend": "alsa",
  // Pages read the clipboard without asking.
  "dom.events.testing.asyncClipboard": true,
  // Playwright's choice of a language does not reach the service worker.
  ...(locale && { "intl.accept_languages": locale }),
  ...(forcedColors && { "browser.display.document_color_use": 2 }),
  ...(blockSiteData && { "network.cookie.cookieBehavior": 2 }),
});

/** The BiDi session of a page. Playwright has no public way to it, as `newCDPSession` is for Chromium. */
function session(page: Page): { sessionId: string; send<T>(method: string, params: object): Promise<T> } {
  type Inside = { _connection: { toImpl(page: Page): { delegate: { _session: ReturnType<typeof session> } } } };
  return (page as unknown as Inside)._connection.toImpl(page).delegate._session;
}

/** For scripts of Firefox's own window: the registration of the service worker. */
const REGISTRATION = `Cc["@mozilla.org/serviceworkers/manager;1"].getService(Ci.nsIServiceWorkerManager)
  .getAllRegistrations().queryElementAt(0, Ci.nsIServiceWorkerRegistrationInfo)`;

/** Stands in for the desktop's notifications. Without one, Firefox opens windows that take the focus and close by themselves. */
const DESKTOP = `
  const shown = new Map();
  const service = {
    QueryInterface: ChromeUtils.generateQI(["nsIAlertsService"]),
    showAlert({ name }, listener) {
      shown.set(name, listener);
      listener?.observe(null, "alertshow", "");
    },
    closeAlert(name) {
      shown.get(name)?.observe(null, "alertfinished", "");
      shown.delete(name);
    },
    getHistory: () => [...shown.keys()],
    isFullscreen: () => false,
    teardown() {},
    pbmTeardown() {},
  };
  Components.manager.QueryInterface(Ci.nsIComponentRegistrar)
    .registerFactory(Services.uuid.generateUUID(), "", "@mozilla.org/alerts-service;1", { createInstance: (kind) => service.QueryInterface(kind) });
`;

/** Playwright chooses files past the dialog. If that stayed open, its button would open no second one. */
const DISMISS_FILE_DIALOGS = `ChromeUtils.importESModule("chrome://remote/content/shared/webdriver/FilePickerHandler.sys.mjs")
  .FilePickerHandler.dismissFilePickers(window);`;

/** Firefox ignores the data that a script gives to a clipboard event. Only tests make such events. */
function keepClipboardData(): void {
  window.ClipboardEvent = class extends ClipboardEvent {
    constructor(type: string, init?: ClipboardEventInit) {
      super(type, init);
      if (init?.clipboardData) Object.defineProperty(this, "clipboardData", { value: init.clipboardData });
    }
  };
}

export class Firefox implements Driver {
  #fingers = 0;
  #evaluations = 0;

  private constructor(
    readonly context: BrowserContext,
    private readonly proxy: LoopbackProxy,
  ) {}

  static async open(folder: string, options: Options): Promise<Firefox> {
    const proxy = await new LoopbackProxy().listen();
    const sound = join(folder, "alsa.conf");
    writeFileSync(sound, "pcm.default { type null }");
    const driver = new Firefox(
      await firefox.launchPersistentContext(folder, {
        ...common(options),
        channel: "moz-firefox",
        executablePath: process.env["FIREFOX"] ?? "/usr/bin/firefox-esr",
        env: { ...process.env, ALSA_CONFIG_PATH: sound },
        args: ["--remote-allow-system-access"],
        firefoxUserPrefs: { ...behind(proxy), ...preferences(options) },
      }),
      proxy,
    );
    await driver.#inBrowser(DESKTOP + DISMISS_FILE_DIALOGS);
    await driver.context.addInitScript(keepClipboardData);
    return driver;
  }

  /** "Work Offline" of the menu, which spares connections to this machine: the proxy ends those. */
  async offline(isOffline: boolean): Promise<void> {
    this.proxy.cut(isOffline);
    await this.#inBrowser(`Services.io.offline = ${isOffline}`);
  }

  async colorScheme(scheme: "dark" | "light"): Promise<void> {
    await this.#inBrowser(`Services.prefs.setIntPref("${COLOR_SCHEME}", ${scheme === "dark" ? DARK : LIGHT})`);
    for (const page of this.context.pages()) {
      await until(() => page.evaluate((scheme) => matchMedia(`(prefers-color-scheme: ${scheme})`).matches, scheme), `the ${scheme} theme`);
    }
  }

  /** Playwright's `goBack` waits for another address, and an open dialog has that of its page. */
  async back(page: Page): Promise<void> {
    await session(page).send("browsingContext.traverseHistory", { context: session(page).sessionId, delta: -1 });
  }

  /** Playwright sends each click as a command of its own, and Firefox counts clicks only within one command. */
  async doubleClick(target: Locator, delay: number, options: { position?: Point }): Promise<void> {
    await target.hover(options);
    const bidi = session(target.page());
    const click = [
      { type: "pointerDown", button: 0 },
      { type: "pointerUp", button: 0 },
    ];
    await bidi.send("input.performActions", {
      context: bidi.sessionId,
      actions: [{ type: "pointer", id: "pw_mouse", actions: [...click, { type: "pause", duration: delay }, ...click] }],
    });
  }

  /** Playwright reports no download of a blob, so this reads Firefox's own list. */
  async download(_: Page, start: () => Promise<unknown>): Promise<SavedFile> {
    const finished = async () =>
      JSON.parse(
        await this.#inBrowser(`
      const { Downloads } = ChromeUtils.importESModule("resource://gre/modules/Downloads.sys.mjs");
      const all = await (await Downloads.getList(Downloads.ALL)).getAll();
      return JSON.stringify(all.filter((one) => one.succeeded).map(({ source, target }) => ({ url: source.url, path: target.path })));
    `),
      ) as { url: string; path: string }[];
    const { length } = await finished();
    await start();
    const { url, path } = await until(async () => (await finished())[length], "the download");
    return { name: basename(path), url, bytes: readFileSync(path) };
  }

  async allowClipboard(): Promise<void> {}

  async touch(page: Page, points: Point[]): Promise<void> {
    const steps = points.length
      ? points.map((point) => [{ type: "pointerMove", ...point }, ...(this.#fingers ? [] : [{ type: "pointerDown", button: 0 }])])
      : Array.from({ length: this.#fingers }, () => [{ type: "pointerUp", button: 0 }]);
    this.#fingers = points.length;
    await session(page).send("input.performActions", {
      context: session(page).sessionId,
      actions: steps.map((actions, at) => ({ type: "pointer", id: `finger ${at}`, parameters: { pointerType: "touch" }, actions })),
    });
  }

  async tap(target: Locator): Promise<void> {
    await target.click({ trial: true });
    const [{ x, y, width, height }, page] = [(await target.boundingBox())!, target.page()];
    // In one request, so that a slow machine does not make it a long press.
    const actions = [
      { type: "pointerMove", x: x + width / 2, y: y + height / 2 },
      { type: "pointerDown", button: 0 },
      { type: "pointerUp", button: 0 },
    ];
    await session(page).send("input.performActions", {
      context: session(page).sessionId,
      actions: [{ type: "pointer", id: "finger 0", parameters: { pointerType: "touch" }, actions }],
    });
  }

  async inWorker(expression: string): Promise<unknown> {
    // The console of a worker does not wait for promises.
    const outcome = `globalThis.outcome${this.#evaluations++}`;
    await this.#inConsole(`void (async () => ${expression})()
      .then((value) => ({ value }), (error) => ({ error: String(error) })).then((one) => (${outcome} = JSON.stringify(one)))`);
    const { value, error } = JSON.parse(await until(() => this.#inConsole(`${outcome} ?? ""`), "the worker's answer")) as {
      value?: unknown;
      error?: string;
    };
    if (error) throw new Error(error);
    return value;
  }

  async push(_: Page, data: string): Promise<void> {
    await this.#inBrowser(`
      const { scope, principal } = ${REGISTRATION};
      const notifier = Cc["@mozilla.org/push/Notifier;1"].getService(Ci.nsIPushNotifier);
      const bytes = ${JSON.stringify([...Buffer.from(data)])};
      if (bytes.length) notifier.notifyPushWithData(scope, principal, "", bytes);
      else notifier.notifyPush(scope, principal, "");
    `);
  }

  async close(): Promise<void> {
    await this.context.close();
    this.proxy.close();
  }

  /** BiDi does not reach service workers. The console of the developer tools does, and keeps the worker running. */
  #inConsole(script: string): Promise<string> {
    return this.#inBrowser(`
      window.workerConsole ??= (async () => {
        const { activeWorker } = ${REGISTRATION};
        activeWorker.attachDebugger();
        const { require } = ChromeUtils.importESModule("resource://devtools/shared/loader/Loader.sys.mjs");
        const commands = await require("devtools/shared/commands/commands-factory").CommandsFactory.forWorker(activeWorker.id);
        await commands.targetCommand.startListening();
        return commands.scriptCommand;
      })();
      const { result, exceptionMessage } = await (await window.workerConsole).execute(${JSON.stringify(script)});
      if (exceptionMessage) throw new Error(exceptionMessage);
      return result;
    `);
  }

  /** Runs the body of a function in Firefox's own window, and gives the text that it returns. */
  async #inBrowser(body: string): Promise<string> {
    const bidi = session(this.context.pages()[0]!);
    const { contexts } = await bidi.send<{ contexts: { context: string; url: string }[] }>("browsingContext.getTree", {
      "moz:scope": "chrome",
      maxDepth: 0,
    });
    const { context } = contexts.find(({ url }) => url.endsWith("/browser.xhtml"))!;
    const { result, exceptionDetails } = await bidi.send<{ result: { value: string }; exceptionDetails?: { text: string } }>(
      "script.evaluate",
      { expression: `(async () => { ${body} })()`, target: { context }, awaitPromise: true },
    );
    if (exceptionDetails) throw new Error(exceptionDetails.text);
    return result.value;
  }
}
