import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { accentOf } from "../src/lib/settings/accent.js";
import { contrast } from "../src/lib/people/colour.js";

const styles = readFileSync(new URL("../src/app.css", import.meta.url), "utf8");
const LEVELS = ["00", "33", "66", "99", "cc", "ff"];
const COLOURS = LEVELS.flatMap((red) => LEVELS.flatMap((green) => LEVELS.map((blue) => `#${red}${green}${blue}`)));

test.each(["light", "dark"] as const)("text is readable with any colour in the %s theme", (theme) => {
  const named = (name: string) => new RegExp(`--${name}: light-dark\\((#\\w+), (#\\w+)\\)`).exec(styles)![theme === "light" ? 1 : 2]!;
  const unreadable = COLOURS.filter((colour) => {
    const { accent, wash } = accentOf(colour, theme);
    const withAccent = [wash, ...["side", "page", "raised", "hover", "press", "accent-ink"].map(named)];
    return withAccent.some((other) => contrast(accent, other) < 4.5) || ["ink", "soft"].some((text) => contrast(named(text), wash) < 4.5);
  });
  expect(unreadable).toEqual([]);
});

test("a readable colour stays as it is, and another one keeps its hue", () => {
  expect(accentOf("#1d5fc4", "light").accent).toBe("#1d5fc4");
  expect(accentOf("#ffff00", "light").accent).toMatch(/^#(..)\1(?:00)$/);
  expect(accentOf("#000080", "dark").accent).toMatch(/^#(..)\1ff$/);
});
