/** The size of the built application. */
import { readFileSync } from "node:fs";
import { gzipSync } from "node:zlib";
import { expect, test } from "vitest";

/** Most bytes of the first page, compressed: the HTML, and the scripts and styles that the sign-in form needs. */
const BUDGET_BYTES = 100_000;

const built = (path: string) => readFileSync(new URL(`../../dist/${path}`, import.meta.url));

test("the first page is within its size budget", () => {
  const assets =
    built("index.html")
      .toString()
      .match(/assets\/[^"]+/g) ?? [];
  expect(assets.length).toBeGreaterThan(1);
  expect(["index.html", ...assets].reduce((sum, path) => sum + gzipSync(built(path)).length, 0)).toBeLessThan(BUDGET_BYTES);
});
