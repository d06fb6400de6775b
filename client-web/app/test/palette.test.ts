import { expect, test } from "vitest";
import { flatten, paletteOf } from "../src/embed/palette.js";
import { contrast } from "../src/lib/people/colour.js";

test.each([
  ["#222222", "#ffffff", "#ffdd00"],
  ["#999999", "#faf6ef", "#0000ff"],
  ["#e6e8ea", "#101418", "#111144"],
  ["#ffffff", "#003366", "#003366"],
])("text is readable in a page with %s on %s and the accent %s", (text, background, accent) => {
  const { colours } = paletteOf(text, background, accent);
  expect(colours["page"]).toBe(background);
  const pairs = ["ink", "soft", "accent"].flatMap((ink) => ["page", "side", "press", "raised"].map((surface) => [ink, surface]));
  const all = [...pairs, ["own-ink", "own"], ["accent-ink", "accent"], ["ink", "accent-wash"]];
  expect(all.filter(([ink, surface]) => contrast(colours[ink!]!, colours[surface!]!) < 4.5)).toEqual([]);
});

test("white text on a picture, under which the page is white, gets a dark background", () => {
  expect(paletteOf("#ffffff", "#ffffff")).toMatchObject({ theme: "dark", colours: { ink: "#ffffff", page: "#191b1e" } });
});

test("translucent backgrounds are mixed with those below", () => {
  expect(
    flatten("#ffffff", [
      [0, 0, 0, 1],
      [1, 0, 0, 0.5],
      [0, 1, 0, 0],
    ]),
  ).toBe("#800000");
});
