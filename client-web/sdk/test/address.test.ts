/** Addresses of servers that have a host for themselves, or are under a path. */
import { expect, test } from "vitest";
import { namespace, serverUrl, socketUrl } from "../src/connection/address.js";
import { advisedUrl } from "../src/connection/advice.js";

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

test.each([
  ["", ""],
  ["/chat/", "/chat"],
  [" https://Chat.example/team// ", "https://Chat.example/team"],
  ["ws://127.0.0.1:8080", "http://127.0.0.1:8080"],
  ["WSS://chat.example/v1/socket", "https://chat.example"],
  ["chat.example/team", "https://chat.example/team"],
  ["//chat.example:8443", "https://chat.example:8443"],
  ["localhost.example", "https://localhost.example"],
  ["localhost:8080", "http://localhost:8080"],
  ["127.0.0.1:8080/", "http://127.0.0.1:8080"],
  ["[::1]:8080", "http://[::1]:8080"],
])("the server %j is at %j", (server, url) => {
  expect(serverUrl(server)).toBe(url);
});

test.each([
  ["ftp://chat.example", "must begin with https://, http://, wss:// or ws://, not ftp://"],
  ["https://chat.example/#/rooms", "must not have a query, a fragment"],
  ["https://ada:secret@chat.example", "or a user name"],
  ["https:/chat.example", '"https:/chat.example" is not a server\'s URL'],
  ["https://", "is not a server's URL"],
  ["chat.example:port", "is not a server's URL"],
])("the server %j is refused with a reason", (server, reason) => {
  expect(() => serverUrl(server)).toThrow(reason);
});
