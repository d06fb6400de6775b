/** WebKitGTK, driven over WebDriver. It has no headless mode, and needs a display. WebDriver waits for nothing, so `find` does. */
import { spawn, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { freePort, until } from "../server.js";

export const [ENTER, ESCAPE] = ["\uE007", "\uE00C"];
/** In scripts: the element's content, or else the page. */
const ROOT = `(document.querySelector("rookery-chat")?.shadowRoot ?? document)`;

export class WebKit {
  #driver: ChildProcess | undefined;
  #url = "";

  /** `home`: a folder for the browser's own files. */
  async start(home: string): Promise<void> {
    const port = await freePort();
    const { PATH, DISPLAY, XAUTHORITY } = process.env;
    const env = { PATH, DISPLAY, XAUTHORITY, HOME: home, LANG: "C.UTF-8", NO_AT_BRIDGE: "1", WEBKIT_DISABLE_COMPOSITING_MODE: "1" };
    // In a process group of its own, which includes the browser.
    this.#driver = spawn("WebKitWebDriver", [`--port=${port}`], { env, stdio: "ignore", detached: true });
    await once(this.#driver, "spawn");
    this.#url = `http://127.0.0.1:${port}`;
    await until(() => this.#command("/status").catch(() => null), "the driver");
    const { sessionId } = await this.#command<{ sessionId: string }>("/session", { capabilities: {} });
    this.#url += `/session/${sessionId}`;
  }

  stop(): void {
    if (this.#driver?.pid) process.kill(-this.#driver.pid, "SIGKILL");
  }

  /** Loads a page, or without a URL the same one again, and collects its errors from then on. */
  async load(url?: string): Promise<void> {
    await this.#command(url ? "/url" : "/refresh", { url });
    await this.run(`window.errors = [];
      for (const type of ["error", "unhandledrejection", "securitypolicyviolation"]) {
        addEventListener(type, (event) => errors.push(String(event.reason ?? event.message ?? event.violatedDirective)));
      }`);
  }

  takeErrors(): Promise<string[]> {
    return this.run("return errors.splice(0)");
  }

  /** Runs the body of a function in the page. */
  run<T>(script: string, ...args: unknown[]): Promise<T> {
    return this.#command("/execute/sync", { script, args });
  }

  /** Waits for an enabled element whose label or text matches, and returns the id of the last one. */
  find(selector: string, pattern = /(?:)/): Promise<string> {
    const script = `return [...${ROOT}.querySelectorAll(arguments[0])]
      .findLast((one) => !one.disabled && [one.ariaLabel ?? "", one.textContent.trim()].some((text) => RegExp(arguments[1]).test(text))) ?? {}`;
    return until(
      async () => Object.values(await this.run<Record<string, string>>(script, selector, pattern.source))[0],
      `${selector} with ${pattern}`,
    );
  }

  async lacks(selector: string): Promise<void> {
    await until(() => this.run(`return !${ROOT}.querySelector(arguments[0])`, selector), `the end of ${selector}`);
  }

  async click(selector: string, pattern: RegExp): Promise<void> {
    await this.#command(`/element/${await this.find(selector, pattern)}/click`, {});
  }

  async type(selector: string, text: string): Promise<void> {
    await this.#command(`/element/${await this.find(selector)}/value`, { text });
  }

  async text(selector: string): Promise<string> {
    return this.#command(`/element/${await this.find(selector)}/text`);
  }

  async #command<T>(path: string, body?: object): Promise<T> {
    const response = await fetch(
      this.#url + path,
      body && { method: "POST", headers: { "content-type": "application/json" }, body: JSON.stringify(body) },
    );
    if (!response.ok) throw new Error(`${path}: ${await response.text()}`);
    return ((await response.json()) as { value: T }).value;
  }
}
