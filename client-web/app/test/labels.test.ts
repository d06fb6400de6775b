import { expect, test } from "vitest";
import { withLabels, withoutLabels } from "../src/lib/composer/labels.js";

const people = ["李明", "Sam", "Sam", "Иван Петров", "Иван Петров", "everyone"].map((display_name, at) => ({
  name: `zz-abc000${at}`,
  display_name,
  external: true as const,
}));

test("generated names are readable in the field, and are stored as they were", () => {
  const stored = "@zz-abc0000, @zz-abc0002 and @zz-abc0004. @zz-abc0005 `@zz-abc0000`";
  const shown = "@李明, @Sam.0002 and @Иван.Петров.0004. @everyone.0005 `@zz-abc0000`";
  expect([withLabels(stored, people), withoutLabels(shown, people)]).toEqual([shown, stored]);
});

test("code, addresses and ambiguous names stay as they are", () => {
  const text = "`@李明` me@李明 @李明华 @Иван.Петров @Sam @everyone";
  expect(withoutLabels(text, people)).toBe(text);
});
