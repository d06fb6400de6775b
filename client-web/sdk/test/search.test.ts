import { afterEach, expect, test, vi } from "vitest";
import { Rest } from "../src/rest/rest.js";

afterEach(() => vi.unstubAllEnvs());

/** What a search in a time zone says of its days. */
async function offsets(zone: string, query: string): Promise<string | null> {
  vi.stubEnv("TZ", zone);
  let asked = "";
  await new Rest(async <T>(_: string, path: string) => ((asked = path), {} as T)).searchMessages(query);
  return new URL(asked, "http://localhost").searchParams.get("day_offsets");
}

test("each day of a search begins and ends by the clocks of that day", async () => {
  expect(await offsets("Europe/Berlin", "after:2026-1-31 before:2026-07-01")).toBe(
    "2026-01-31:60,2026-02-01:60,2026-07-01:120,2026-07-02:120",
  );
  expect(await offsets("Europe/Berlin", "on:2026-03-29")).toBe("2026-03-29:60,2026-03-30:120");
  // There the clocks skip midnight.
  expect(await offsets("America/Santiago", "on:2026-09-06")).toBe("2026-09-06:-240,2026-09-07:-180");
  expect(await offsets("Europe/Berlin", "plan 9999-99-99")).toBeNull();
});
