/** Another product on its own origin, which has `<rookery-chat>` (without `?room=`, `<rookery-inbox>`) in a page with a strict policy, and a backend for it. */
import { createHmac } from "node:crypto";
import { once } from "node:events";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import type { Server } from "../server.js";

/** With rules that are common, and must not reach the element's text. */
const STYLES = `
  html { font-size: 62.5%; }
  body { margin: 0; background: #faf6ef; color: #2b2620; font: 1.6rem/2 Georgia, serif; letter-spacing: 1px; text-align: center; --rookery-accent: #b4451f; }
  body.dark { background: oklch(20% 0.02 260); color: #e8eaf0; --rookery-accent: #7c9cff; }
  p, button, textarea { color: red; }
  rookery-chat { max-width: 420px; margin: 16px auto; }`;
const PICTURE = '<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 8 8"><path d="M0 0h8v8H0z" fill="#d9a679"/></svg>';

const encoded = (value: object): string => Buffer.from(JSON.stringify(value)).toString("base64url");

export class HostPage {
  url = "";
  /** Who is signed in to the product. */
  user: string | null = "ada";
  key = "";
  #server!: Server;
  readonly #http = createServer((request, response) => this.#respond(request, response));

  async listen(): Promise<this> {
    await once(this.#http.listen(0, "127.0.0.1"), "listening");
    this.url = `http://localhost:${(this.#http.address() as AddressInfo).port}`;
    return this;
  }

  use(server: Server): void {
    this.#server = server;
    this.key = server.admin(["create-key", "shop", "--display-name", "The Shop"])[0]!["key"] as string;
  }

  token(user: string, key = this.key): string {
    const claims = { iss: "shop", aud: "rookery", sub: user, exp: Math.floor(Date.now() / 1000) + 600 };
    const signed = `${encoded({ alg: "HS256", typ: "JWT" })}.${encoded(claims)}`;
    return `${signed}.${createHmac("sha256", key).update(signed).digest("base64url")}`;
  }

  /** Calls the backend's API. */
  async call<T = { seq: number }>(method: string, path: string, body?: object): Promise<T> {
    const headers = { authorization: `Bearer ${this.key}`, "content-type": "application/json" };
    const response = await fetch(`${this.#server.url}/v1/backend/${path}`, {
      method,
      headers,
      ...(body && { body: JSON.stringify(body) }),
    });
    if (!response.ok) throw new Error(`${method} ${path}: ${await response.text()}`);
    return (response.status === 204 ? undefined : await response.json()) as T;
  }

  /** Without `from` in `more`, it is a system message. */
  async say(room: string, text: string, more: object = {}): Promise<number> {
    return (await this.call("PUT", `rooms/${room}/messages/${crypto.randomUUID()}`, { text, ...more })).seq;
  }

  close(): void {
    this.#http.close();
    this.#http.closeAllConnections();
  }

  #respond({ url = "" }: IncomingMessage, response: ServerResponse): void {
    const { pathname, searchParams } = new URL(url, this.url);
    const send = (type: string, body: string) => void response.setHeader("content-type", type).end(body);
    const user = searchParams.get("user") ?? this.user;
    if (pathname === "/token")
      return user ? send("application/json", JSON.stringify({ token: this.token(user) })) : void response.writeHead(401).end();
    if (pathname === "/styles.css") return send("text/css", STYLES);
    if (pathname === "/picture.svg") return send("image/svg+xml", PICTURE);
    const chat = this.#server.page;
    const room = searchParams.get("room");
    const element = room
      ? `<rookery-chat room="${room}" token-url="/token"></rookery-chat>`
      : '<rookery-inbox token-url="/token"></rookery-inbox>';
    const policy = [
      "default-src 'none'",
      `script-src ${chat}`,
      "style-src 'self'",
      `connect-src 'self' ${chat} ${chat.replace("http", "ws")}`,
      `img-src 'self' ${chat} blob: data:`,
      `media-src ${chat}`,
      "require-trusted-types-for 'script'",
      "trusted-types 'none'",
    ];
    response.setHeader("content-security-policy", policy.join("; "));
    send(
      "text/html",
      `<!doctype html><html lang="en"><title>Shop</title><meta name="viewport" content="width=device-width"><link rel="icon" href="/picture.svg">
      <link rel="stylesheet" href="/styles.css"><script type="module" src="${chat}/embed/chat.js"></script>
      <main><h1>Your order</h1><input aria-label="Search">${element}<div id="aside"></div></main>`,
    );
  }
}
