import { expect, test } from "vitest";
import { abridged } from "../src/lib/messages/abridged.js";

test.each([
  [3, "1, 2, 3"],
  [2, "1, 2 and 1 more"],
])("a list that is cut at %i counts what it leaves out", (most, text) => {
  expect(abridged([1, 2, 3], most, String, (count) => `and ${count} more`)).toBe(text);
});
