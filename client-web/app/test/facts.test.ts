import { expect, test } from "vitest";
import { factsOf } from "../src/staff/facts.js";

const rows = (value: unknown) => factsOf(value).map(({ label, value }) => [label, value]);

test("keys become labels, and only empty values are left out", () => {
  expect(rows({ last_order: 0, isPaid: false, VAT: "DE1", a: null, b: "", c: [], d: {} })).toEqual([
    ["Last order", "0"],
    ["Is paid", false],
    ["VAT", "DE1"],
  ]);
  expect(rows(undefined)).toEqual([]);
});

test("nested values have their path as the label, down to a limit", () => {
  expect(rows({ tags: ["new", 2], items: [{ name: "Tent", size: { cm: 210 } }] })).toEqual([
    ["Tags", "new, 2"],
    ["Items › 1 › Name", "Tent"],
    ["Items › 1 › Size", '{"cm":210}'],
  ]);
});
