import { expect, test } from "vitest";
import { directionOf, isRightToLeft } from "../src/lib/markup/direction.js";
import { parseMarkup } from "../src/lib/markup/markup.js";

test.each(["@ada مرحبا", "#design مرحبا", "`make` مرحبا", "https://example.org שלום", "- مرحبا", "> @ada **مرحبا**", "1. > مرحبا"])(
  "%s begins at the right",
  (text) => {
    expect([isRightToLeft(text), directionOf(parseMarkup(text))]).toEqual([true, "rtl"]);
  },
);

test.each(["@ada hello مرحبا", "> hello", "@ada", "`مرحبا` hello"])("%s does not begin at the right", (text) => {
  expect([isRightToLeft(text), directionOf(parseMarkup(text))]).toEqual([false, "auto"]);
});
