import { expect, test } from "vitest";
import { fold } from "../src/lib/search/fold.js";

test("case, accents and encoding make no difference", () => {
  for (const [one, other] of [
    ["Été", "ete"],
    ["КАНАЛ", "канал"],
    ["cafe\u0301", "Café"],
    ["Việt Nam", "viet nam"],
    ["Søren", "soren"],
    ["ŁÓDŹ", "lodz"],
    ["Groß", "gross"],
  ] as const) {
    expect(fold(one)).toBe(fold(other));
  }
  expect(fold("あ")).not.toBe(fold("い"));
});
