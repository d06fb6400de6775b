/**
 * `<rookery-chat>` and `<rookery-inbox>`, which are built as `embed/chat.js`: one or all of a user's rooms in another product's page.
 *
 * In reading order: this file (attributes and life cycle) · `clients` (loads a copy of the rest for each element) · `client` (its entry) ·
 * `session` (signs in) · `Chat`, `Conversation` and `Room` (what is shown) · `Inbox`, `listing` and `parties` (the list of conversations) ·
 * `page` and `palette` (the page's language and colours) · `pagetexts` and `rendering` (its own texts and messages) · `events` and `details` ·
 * `calls` and `writing` (the page sends and prefills) · `../blocks/`, `mutes` and `RoomMenu` (what the user wants to be spared).
 */
import type { TokenSource } from "@rookery/sdk";
import { Calls } from "./calls.js";
import { returnClient, takeClient } from "./clients.js";
import type { ChatEvents, Client, MessageRenderer, PageTexts, Problem, Sent } from "./contract.js";
import { fetchToken } from "./token.js";

/** Frameworks set properties a moment after they have added the element. */
const INCOMPLETE_AFTER_MS = 1_000;
const PROPERTIES = ["room", "tokenUrl", "server", "token", "texts", "renderMessage"] as const;
/** What an update may have to do. Each includes those before it. */
const UPDATES = ["apply", "show", "restart"] as const;
type Update = (typeof UPDATES)[number];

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
  :host(rookery-inbox)::before { grid-template-columns: minmax(0, 880px); }
  :host([hidden]) { display: none; }
  :host > p { margin: 0; padding: 2em; text-align: center; }`;

class RookeryChat extends HTMLElement {
  static readonly observedAttributes = ["room", "token-url", "server"];

  readonly #root = this.attachShadow({ mode: "open" });
  readonly #calls = new Calls();
  #token: TokenSource | undefined;
  #texts: PageTexts | undefined;
  #renderMessage: MessageRenderer | undefined;
  readonly #isInbox = this.localName === "rookery-inbox";
  /** The room that the user has opened last in the inbox. */
  #chosen: string | undefined;
  #unread = 0;
  /** Without `client` while that is loading, or has failed to. */
  #running: { query: string; client?: Client } | null = null;
  /** What the next update has to do. */
  #wanted: Update | null = null;
  #timer: ReturnType<typeof setTimeout> | undefined;

  constructor() {
    super();
    // Unlike a `style` element, this needs nothing from the page's content security policy.
    const frame = new CSSStyleSheet();
    frame.replaceSync(FRAME);
    this.#root.adoptedStyleSheets = [frame];
  }

  get room(): string {
    return this.getAttribute("room") ?? "";
  }
  set room(room: string | null | undefined) {
    this.#reflect("room", room);
  }
  get tokenUrl(): string {
    return this.getAttribute("token-url") ?? "";
  }
  set tokenUrl(url: string | null | undefined) {
    this.#reflect("token-url", url);
  }
  get server(): string {
    return this.getAttribute("server") || import.meta.url.replace(/\/embed\/[^/]*$/, "");
  }
  set server(url: string | null | undefined) {
    this.#reflect("server", url);
  }
  get unread(): number {
    return this.#unread;
  }
  get token(): TokenSource | undefined {
    return this.#token;
  }

  /** Another function does not sign in again: frameworks pass a new one with each render. */
  set token(token: TokenSource | undefined) {
    if (!token !== !this.#token) this.restart();
    this.#token = token;
  }

  get texts(): PageTexts | undefined {
    return this.#texts;
  }
  set texts(texts: PageTexts | null | undefined) {
    this.#texts = texts ?? undefined;
    this.#schedule("apply");
  }

  get renderMessage(): MessageRenderer | undefined {
    return this.#renderMessage;
  }
  set renderMessage(render: MessageRenderer | null | undefined) {
    this.#renderMessage = render ?? undefined;
    this.#schedule("apply");
  }

  /** Signs in again with a new token. */
  restart(): void {
    this.#schedule("restart");
  }

  /** Sends a message as the user. Resolves when the server has stored it. */
  async send(text: string, { room = this.room, data }: { room?: string; data?: unknown } = {}): Promise<Sent> {
    return this.#calls.run((client) => client.send(room || this.room, text, data));
  }

  /** Puts a text into the message field, unless the user has written something there. Resolves with whether it has. */
  async prefill(text: string, { room = this.room }: { room?: string } = {}): Promise<boolean> {
    return this.#calls.run((client) => client.prefill(room || this.room, text));
  }

  override focus(options?: FocusOptions): void {
    (this.#root.querySelector("textarea") ?? this.#root.querySelector<HTMLElement>('[part="list"] [tabindex="0"]'))?.focus(options);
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
    if (before !== now) this.#schedule(name !== "room" ? "restart" : this.#isInbox ? "apply" : "show");
  }

  #reflect(name: string, value: string | null | undefined): void {
    if (value === null || value === undefined) this.removeAttribute(name);
    else this.setAttribute(name, value);
  }

  /** Changes that belong together, such as the two halves of a move, cause one update. */
  #schedule(wanted: Update): void {
    // At once: a call that follows `restart` is meant for the next user.
    if (wanted === "restart") this.#calls.reset();
    if (!this.#wanted) queueMicrotask(() => this.#update());
    if (!this.#wanted || UPDATES.indexOf(wanted) > UPDATES.indexOf(this.#wanted)) this.#wanted = wanted;
  }

  #update(): void {
    const missing =
      !this.room && !this.#isInbox
        ? "the attribute room"
        : !this.tokenUrl && !this.#token
          ? "the attribute token-url, or the property token"
          : "";
    if (this.#wanted === "restart" || !this.isConnected || missing) this.#stop();
    const anew = this.#wanted !== "apply";
    this.#wanted = null;
    if (anew) this.#unread = 0;
    clearTimeout(this.#timer);
    if (!this.isConnected) return;
    if (missing)
      this.#timer = setTimeout(
        () => this.#fail({ code: "incomplete", message: `<${this.localName}> needs ${missing}.` }),
        INCOMPLETE_AFTER_MS,
      );
    else if (this.#running) this.#show(anew);
    else void this.#start();
  }

  async #start(): Promise<void> {
    const query = String(new URLSearchParams({ server: this.server.replace(/\/$/, ""), tag: this.localName }));
    const running: { query: string; client?: Client } = { query };
    this.#running = running;
    this.#root.replaceChildren();
    try {
      const client = await takeClient(query);
      if (this.#running !== running) return returnClient(query, client);
      running.client = client;
      client.open({
        root: this.#root,
        token: () => (this.#token ? this.#token() : fetchToken(this.tokenUrl)),
        emit: (type, detail) => this.#emit(type, detail),
        choose: (room) => this.#choose(room),
        restart: () => this.restart(),
        signedIn: () => this.#wanted !== "restart" && this.#calls.signedIn(client),
      });
      this.#show(true);
    } catch (error) {
      if (this.#running === running) this.#fail({ code: "unreachable", message: `The chat could not be loaded. ${String(error)}` });
    }
  }

  #show(anew: boolean): void {
    this.#running?.client?.show({ room: this.room, texts: this.#texts, renderMessage: this.#renderMessage }, anew);
  }

  #choose(room: string): void {
    if (room === this.room) return;
    this.room = (this.#chosen = room) || null;
    this.#show(false);
    this.#emit("rookery-open", { room });
  }

  #stop(): void {
    const { query = "", client } = this.#running ?? {};
    this.#running = null;
    this.#calls.reset();
    client?.close(() => returnClient(query, client));
    this.#root.replaceChildren();
    // The next user may be another one.
    if (this.#chosen === this.room) this.#choose("");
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
    if ("code" in detail) this.#calls.failed(detail);
    this.dispatchEvent(new CustomEvent(type, { detail: structuredClone(detail), bubbles: true, composed: true }));
  }
}

if (!customElements.get("rookery-chat")) customElements.define("rookery-chat", RookeryChat);
// Each tag needs a class of its own.
if (!customElements.get("rookery-inbox")) customElements.define("rookery-inbox", class extends RookeryChat {});
