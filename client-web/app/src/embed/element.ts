/**
 * `<rookery-chat>`, which is built as `embed/chat.js`: one room of the web client in another product's page.
 *
 * In reading order: this file (attributes and life cycle) · `clients` (loads a copy of the rest for each element) · `client` (its entry) ·
 * `session` (signs in) · `Chat` and `Room` (what is shown) · `page` and `palette` (the page's language and colours).
 */
import type { TokenSource } from "@rookery/sdk";
import { returnClient, takeClient } from "./clients.js";
import type { ChatEvents, Client, Problem } from "./contract.js";
import { fetchToken } from "./token.js";

/** Frameworks set properties a moment after they have added the element. */
const INCOMPLETE_AFTER_MS = 1_000;
const PROPERTIES = ["room", "tokenUrl", "server", "token"] as const;

/**
 * Here, so that the element has its size before the client has loaded. The page's own rules take precedence. The empty grid gives it a
 * preferred width, but no minimum, where its content decides the width.
 */
const FRAME = `
  :host {
    display: block; position: relative; box-sizing: border-box; height: 520px; max-height: 100dvh; overflow: hidden;
    border: 1px solid color-mix(in srgb, currentColor 16%, transparent); border-radius: var(--rookery-radius, 16px);
  }
  :host::before { content: ""; display: grid; grid-template-columns: minmax(0, 400px); }
  :host([hidden]) { display: none; }
  :host > p { margin: 0; padding: 2em; text-align: center; }`;

class RookeryChat extends HTMLElement {
  static readonly observedAttributes = ["room", "token-url", "server"];

  readonly #root = this.attachShadow({ mode: "open" });
  #token: TokenSource | undefined;
  #unread = 0;
  /** Without `client` while that is loading, or has failed to. */
  #running: { server: string; client?: Client } | null = null;
  /** What the next update has to do. */
  #wanted: "show" | "restart" | null = null;
  #timer: ReturnType<typeof setTimeout> | undefined;

  constructor() {
    super();
    // Unlike a `style` element, this needs nothing from the page's content security policy.
    const frame = new CSSStyleSheet();
    frame.replaceSync(FRAME);
    this.#root.adoptedStyleSheets = [frame];
  }

  get room(): string { return this.getAttribute("room") ?? ""; }
  set room(room: string | null | undefined) { this.#reflect("room", room); }
  get tokenUrl(): string { return this.getAttribute("token-url") ?? ""; }
  set tokenUrl(url: string | null | undefined) { this.#reflect("token-url", url); }
  get server(): string { return this.getAttribute("server") || import.meta.url.replace(/\/embed\/[^/]*$/, ""); }
  set server(url: string | null | undefined) { this.#reflect("server", url); }
  get unread(): number { return this.#unread; }
  get token(): TokenSource | undefined { return this.#token; }

  /** Another function does not sign in again: frameworks pass a new one with each render. */
  set token(token: TokenSource | undefined) {
    if (!token !== !this.#token) this.restart();
    this.#token = token;
  }

  /** Signs in again with a new token. */
  restart(): void {
    this.#schedule("restart");
  }

  override focus(options?: FocusOptions): void {
    this.#root.querySelector("textarea")?.focus(options);
  }

  connectedCallback(): void {
    // Properties that were set before this class was defined hide its accessors.
    for (const name of PROPERTIES.filter((one) => Object.hasOwn(this, one))) {
      const value = this[name];
      Reflect.deleteProperty(this, name);
      Reflect.set(this, name, value);
    }
    // Also after a move, which resets the scroll position, and may change the colours.
    this.#schedule("show");
  }

  disconnectedCallback(): void {
    this.#schedule("show");
  }

  attributeChangedCallback(name: string, before: string | null, now: string | null): void {
    if (before !== now) this.#schedule(name === "room" ? "show" : "restart");
  }

  #reflect(name: string, value: string | null | undefined): void {
    if (value === null || value === undefined) this.removeAttribute(name);
    else this.setAttribute(name, value);
  }

  /** Changes that belong together, such as the two halves of a move, cause one update. */
  #schedule(wanted: "show" | "restart"): void {
    if (!this.#wanted) queueMicrotask(() => this.#update());
    if (this.#wanted !== "restart") this.#wanted = wanted;
  }

  #update(): void {
    const missing = !this.room ? "the attribute room" : !this.tokenUrl && !this.#token ? "the attribute token-url, or the property token" : "";
    if (this.#wanted === "restart" || !this.isConnected || missing) this.#stop();
    [this.#wanted, this.#unread] = [null, 0];
    clearTimeout(this.#timer);
    if (!this.isConnected) return;
    if (missing) this.#timer = setTimeout(() => this.#fail({ code: "incomplete", message: `<rookery-chat> needs ${missing}.` }), INCOMPLETE_AFTER_MS);
    else if (this.#running) this.#running.client?.show(this.room);
    else void this.#start();
  }

  async #start(): Promise<void> {
    const server = this.server.replace(/\/$/, "");
    const running: { server: string; client?: Client } = { server };
    this.#running = running;
    this.#root.replaceChildren();
    try {
      const client = await takeClient(server);
      if (this.#running !== running) return returnClient(server, client);
      running.client = client;
      client.open({
        root: this.#root, token: () => (this.#token ? this.#token() : fetchToken(this.tokenUrl)),
        emit: (type, detail) => this.#emit(type, detail), restart: () => this.restart(),
      });
      client.show(this.room);
    } catch (error) {
      if (this.#running === running) this.#fail({ code: "unreachable", message: `The chat could not be loaded. ${String(error)}` });
    }
  }

  #stop(): void {
    const { server = "", client } = this.#running ?? {};
    this.#running = null;
    client?.close(() => returnClient(server, client));
    this.#root.replaceChildren();
  }

  /** For problems without a client, which has the texts for all others. */
  #fail(problem: Problem): void {
    const note = Object.assign(document.createElement("p"), { textContent: problem.message, lang: "en", dir: "ltr" });
    note.setAttribute("role", "alert");
    this.#root.replaceChildren(note);
    this.#emit("rookery-error", problem);
  }

  #emit<K extends keyof ChatEvents>(type: K, detail: ChatEvents[K]): void {
    if ("count" in detail) this.#unread = detail.count;
    this.dispatchEvent(new CustomEvent(type, { detail, bubbles: true, composed: true }));
  }
}

if (!customElements.get("rookery-chat")) customElements.define("rookery-chat", RookeryChat);
