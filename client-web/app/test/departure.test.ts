import { expect, test } from "vitest";
import { beginHref, beginningOf, needsReauthentication, otherReturnPage } from "../src/signin/departure.js";

test.each([
  ["a new browser", { isKnown: false, device: null }, "", false],
  ["an expired session", {}, "expired", false],
  ["a sign-out", { device: null }, "", true],
  ["a revoked session", {}, "revoked", true],
  ["a server that does not respond", {}, "", true],
  ["a blocked or full storage", { isWritable: false, isKnown: false, device: null }, "", true],
])("whether the provider has to ask again follows from %s", async (_, earlier, state, expected) => {
  const stateOf = async () => state || Promise.reject(new Error("unreachable"));
  expect(await needsReauthentication({ isWritable: true, isKnown: true, device: "laptop", ...earlier }, stateOf)).toBe(expected);
});

test("a sign-in moves to the page to which providers return", () => {
  expect(otherReturnPage("https://example.com/chat", "https://alias.example.com/chat/")).toBe("https://example.com/chat/");
  expect(otherReturnPage("https://Example.com:443/chat", "https://example.com/chat/index.html?a#/b")).toBeUndefined();
  expect(otherReturnPage(undefined, "https://example.com/")).toBeUndefined();
});

test("only a page of the application moves with it", () => {
  const moved = (next: string) => beginningOf(beginHref("acme", next).split("?")[1]!);
  expect(["#/invite/1/a-b", "", "/v1/me", "#/sso/acme?begin="].map(moved)).toEqual(["#/invite/1/a-b", "#/", "#/", "#/"]);
  expect(beginningOf("code=1&state=2")).toBeNull();
});
