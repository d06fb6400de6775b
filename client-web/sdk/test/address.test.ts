/** Addresses of servers that have a host for themselves, or are under a path. */
import { expect, test } from "vitest";
import { namespace, socketUrl } from "../src/address.js";
import { advisedUrl } from "../src/advice.js";

test.each([
  ["https://chat.example", "wss://chat.example/v1/socket", "/v1/socket"],
  ["https://example.com/chat", "wss://example.com/chat/v1/socket", "/chat/v1/socket"],
])("the socket of %s is %s, also by its own advice", (server, url, advice) => {
  expect(socketUrl(server)).toBe(url);
  expect(advisedUrl(socketUrl(server), advice)).toBe(url);
});

test("only servers under a path have names of their own in the browser", () => {
  expect(["", "https://chat.example", "https://chat.example/"].map(namespace)).toEqual(["", "", ""]);
  expect(namespace("https://example.com/chat")).toBe("/chat/ ");
  expect(namespace("https://example.com/chat")).toBe(namespace("https://example.com/chat/"));
});
