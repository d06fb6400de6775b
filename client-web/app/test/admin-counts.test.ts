import { expect, test } from "vitest";
import { countOf, loadCounts } from "../src/admin/people/counts.js";
import type { AccountCount } from "../src/admin/resources.js";

test("the counts of all pages are added up, without the users of backends unless they are chosen", async () => {
  const pages: AccountCount[][] = [
    [
      { kind: "member", state: "active", count: 5 },
      { kind: "backend_user", state: "active", count: 100 },
    ],
    [],
    [
      { kind: "member", state: "active", count: 2 },
      { kind: "guest", state: "suspended", count: 1 },
    ],
  ];
  const counts = await loadCounts(async () => ({ items: pages.shift()!, next: pages.length ? "more" : null }));
  expect(countOf(counts, { kind: "", state: "" })).toBe(8);
  expect(countOf(counts, { kind: "", state: "active" })).toBe(7);
  expect(countOf(counts, { kind: "backend_user", state: "" })).toBe(100);
});
