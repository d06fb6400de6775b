/** A product that embeds the chat, in the world of `fake.ts`: its customers, its tokens, and the server's routes for them. */
import { Rookery, type Platform, type TokenSource } from "@rookery/sdk";
import { id, World, type FakeRoom } from "./fake.js";

export const problem = (status: number, code: string, detail = code): Response =>
  new Response(JSON.stringify({ code, detail }), { status });

export class Shop extends World {
  /** Who is signed in to the shop in this browser. */
  customer: string | null = "alice";
  tokens = 0;
  /** Replaces the result of the token function. */
  instead: TokenSource | null = null;
  /** Replaces or delays a response of the server. */
  intercept: (path: string) => Promise<Response | void> | Response | void = () => {};
  requests: { path: string; init: RequestInit }[] = [];
  faults: unknown[] = [];
  #members = new Map<string, string[]>();
  #wakes = new Set<() => void>();

  token: TokenSource = async () => {
    this.tokens++;
    return this.instead ? this.instead() : this.customer && `header.${this.customer}.signature`;
  };

  order(name: string, ...members: string[]): FakeRoom {
    const room = this.server.room(name);
    room.fields = { ...room.fields, external_id: name, created_by: id("system") };
    this.#members.set(room.id, members.map(id));
    return room;
  }

  /** The environment of a page. */
  browser(): Partial<Platform> {
    const onWake: Platform["onWake"] = (wake) => {
      this.#wakes.add(wake);
      return () => void this.#wakes.delete(wake);
    };
    return this.platform({ fetch: this.#fetch, onWake });
  }

  /** A client that is not started. */
  client(token = this.token): Rookery {
    const rookery = new Rookery({ server: "http://test", client: "web", token, platform: this.browser() });
    rookery.on("fault", ({ detail }) => this.faults.push(detail));
    return rookery;
  }

  async page(token = this.token): Promise<Rookery> {
    const rookery = this.client(token);
    await rookery.start();
    await this.ready(rookery);
    return rookery;
  }

  ready(rookery: Rookery, user?: string): Promise<void> {
    return this.clock.until(() => rookery.connection.state === "ready" && (!user || rookery.me === id(user)), "the connection");
  }

  /** All pages become visible. */
  wake(): void {
    for (const wake of [...this.#wakes]) wake();
  }

  #fetch = async (url: string, init: RequestInit): Promise<Response> => {
    const path = url.replace("http://test", "");
    this.requests.push({ path, init });
    if (path === "/v1/sessions/external") this.server.user = id(String(init.body).split(".")[1]!);
    const { user } = this.server;
    const isMember = (room: string) => !!this.#members.get(room)?.includes(user);
    this.server.isMember = isMember;
    const external = /^\/v1\/external-rooms\/(.*)/.exec(path)?.[1];
    const room = external && id(decodeURIComponent(external));
    const response = await this.server.fetch(room ? `/v1/rooms/${room}` : url, init);
    const replaced = await this.intercept(path);
    if (replaced) return replaced;
    if (room && !isMember(room)) return problem(404, "not_found");
    if (!path.startsWith("/v1/rooms?")) return response;
    const { items } = (await response.json()) as { items: { id: string }[] };
    return new Response(JSON.stringify({ items: items.filter((one) => isMember(one.id)) }));
  };
}
