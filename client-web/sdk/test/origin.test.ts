/** Where a page keeps its sign-in: in a cookie of the server, or in the page. */
import { expect, onTestFinished, test, vi } from "vitest";
import { Rookery } from "@rookery/sdk";
import { sharesCookies, type Page } from "../src/connection/origin.js";
import { absoluteUrl } from "../src/files/links.js";
import { World } from "./fake.js";

/** A page at this address, in a browser that takes no cookies for public suffixes. */
function page(address: string): Page {
  const suffixes = ["com", "co.uk", "github.io"];
  const { protocol, hostname } = new URL(address);
  let jar = "";
  const document = {
    get cookie() {
      return jar;
    },
    set cookie(line: string) {
      const domain = /Domain=([^;]+)/.exec(line)![1]!;
      if (suffixes.includes(domain)) return;
      jar = line.includes("Max-Age=0") ? "" : line.split(";")[0]!;
    },
  };
  return { location: { protocol, hostname }, document };
}

test.each<[page: string, server: string, shares: boolean]>([
  ["https://chat.example.com", "", true],
  ["https://example.com", "/chat", true],
  ["http://localhost:5173", "http://localhost:8080", true],
  ["https://www.example.com", "https://chat.example.com", true],
  ["https://example.com", "https://chat.eu.example.com", true],
  ["https://shop.co.uk", "https://chat.co.uk", false],
  ["https://me.github.io", "https://you.github.io", false],
  ["https://example.com", "https://chat.com", false],
  ["https://example.com", "https://chat.example.org", false],
  ["http://chat.example.com", "https://chat.example.com", false],
  ["http://localhost:5173", "http://127.0.0.1:8080", false],
  ["http://10.0.0.1", "http://11.0.0.1", false],
  ["http://localhost", "no address", false],
])("a page of %s shares cookies with “%s”: %s", (address, server, shares) => {
  const here = page(address);
  expect(sharesCookies(server, here)).toBe(shares);
  expect(here.document.cookie).toBe("");
});

test.each<[shares: boolean, client: string, credentials: string, token: string | undefined]>([
  [true, "web", "include", undefined],
  [false, "page", "same-origin", "rtoken-1"],
])("a page that shares cookies: %s, refreshes as “%s”", async (shares, client, credentials, token) => {
  const world = new World();
  const asked: { credentials: string | undefined; body: Record<string, unknown> }[] = [];
  const platform = world.platform({
    sharesCookies: () => shares,
    fetch: async (url, init) => {
      asked.push({ credentials: init.credentials, body: JSON.parse(String(init.body)) as Record<string, unknown> });
      const answer = (await (await world.server.fetch(url, init)).json()) as Record<string, unknown>;
      // The server keeps the token of `web` in the cookie.
      if (asked.at(-1)!.body["client"] === "web") delete answer["refresh_token"];
      return new Response(JSON.stringify(answer));
    },
  });
  const rookery = new Rookery({ server: "http://test", client: "web", platform });
  await rookery.signIn("alice", "password");
  let refreshed = false;
  void rookery.auth.refresh().then(() => (refreshed = true));
  await world.clock.until(() => refreshed, "the new token");
  expect(asked.map((request) => request.credentials)).toEqual([credentials, credentials]);
  expect(asked[1]!.body).toEqual({ client, ...(token && { refresh_token: token }) });
});

test("a server that is given as a path has its socket and its files on the page's origin", async () => {
  vi.stubGlobal("location", new URL("http://test/orders/17"));
  onTestFinished(() => void vi.unstubAllGlobals());
  const world = new World();
  const platform = world.platform({ fetch: (url, init) => world.server.fetch(url.replace("/chat", "http://test"), init) });
  const socket = vi.fn(platform.socket);
  const rookery = new Rookery({ server: "/chat", platform: { ...platform, socket } });
  await rookery.signIn("alice", "password");
  await rookery.start();
  await world.clock.until(() => socket.mock.calls.length > 0);
  rookery.close();
  expect(socket.mock.calls[0]![0]).toBe("ws://test/chat/v1/socket");
  expect(absoluteUrl("/chat", "/chat/v1/files/a")).toBe("http://test/chat/v1/files/a");
});
