import { expect, test } from "vitest";
import { isLocal, teamLink } from "../src/lib/people/teamlink.js";

test("the link for the team has the address of the page, unless only the server's can be reached from elsewhere", () => {
  expect(teamLink("http://127.0.0.1:8080/#/invite/0/s", "https://example.org/chat/#/setup")).toBe("https://example.org/chat/#/invite/0/s");
  expect(teamLink("https://example.org/#/invite/0/s", "http://localhost:9000/#/setup")).toBe("https://example.org/#/invite/0/s");
  expect(teamLink("http://0.0.0.0:8080/#/invite/0/s", "http://[::1]:9000/")).toBe("http://[::1]:9000/#/invite/0/s");
  expect(isLocal("https://localhost.example.org/")).toBe(false);
});
