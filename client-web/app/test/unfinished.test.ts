/** The Markdown of messages that are still being written. */
import { expect, test } from "vitest";
import { parseMarkup } from "../src/lib/markup/markup.js";
import { parseUnfinished, plainPreview } from "../src/lib/markup/unfinished.js";

/** All values of a field in a tree. */
function valuesOf(field: string, tree: unknown): string[] {
  return Object.entries(tree && typeof tree === "object" ? tree : {}).flatMap(([name, value]) =>
    name === field ? [value as string] : valuesOf(field, value),
  );
}

test.each([
  ["It is **very", "It is **very**"],
  ["It is **very*", "It is **very**"],
  ["It is **", "It is"],
  ["**one _two ", "**one _two_**"],
  ["**Run `a[0", "**Run `a[0`**"],
  ["See [the man](", "See the man"],
  ["See [it](https://example.org/a_(b)", "See it"],
  ["Code:\n```py", "Code:"],
  ["```py\nx = 2 ** y\n``", "```py\nx = 2 ** y\n```"],
  ["````md\n```js\nx", "````md\n```js\nx\n````"],
  ["- Run\n  ```sh\n  ls", "- Run\n  ```sh\n  ls\n  ```"],
  ["> ```\n> ls", "> ```\n> ls\n> ```"],
  ["| a | b |\n|--", "| a | b |\n|-|-|"],
  ["- one\n-", "- one"],
])("%j looks like %j", (text, complete) => {
  expect(parseUnfinished(text)).toEqual(parseMarkup(complete));
});

test.each([
  "The range [0, 1) is half open. Next",
  "See [1]",
  "So [a](b",
  "2 * 3",
  "snake_case",
  "items[0",
  "**open\nnext",
  "42",
  "Sorry :(",
  "https://example.org/ is",
  "[org](https://example.org)",
])("%j stays as it is", (text) => {
  expect(parseUnfinished(text)).toEqual(parseMarkup(text));
});

test.each(["In [0, 1) it", "2 *", "C:\\", "class_", "cd ~", "Well\n:-|", "Use *args", "`src/`", "**Note** (", "a\n["])(
  "the stopped text %j loses nothing",
  (text) => {
    expect(parseUnfinished(text, true)).toEqual(parseMarkup(text));
  },
);

test.each([
  ["**very*", "**very**"],
  ["**one (", "**one** ("],
  ["```sh\necho `date`", "```sh\necho `date` \n```"],
  ["| a | b |\n|--", "| a | b |\n|-|-|"],
])("the stopped text %j looks like %j", (text, complete) => {
  expect(parseUnfinished(text, true)).toEqual(parseMarkup(complete));
});

test("a preview that the server has cut shows no markup", () => {
  expect(plainPreview(`${"See [the report](http://example.org/".padEnd(200, "a")}…`)).toBe("See the report…");
  expect(plainPreview(`**a${"語".repeat(65)}…`)).toBe(`a${"語".repeat(65)}…`);
  expect(plainPreview("Use **kwargs…")).toBe("Use **kwargs…");
});

test("while an answer grows letter by letter, no sign of markup and no half link appears, and no letter disappears", () => {
  const answer = [
    "## Your order",
    "It is **on its way (by *air*)**, not ~~lost~~. See [the **map**](https://example.com/map) or https://example.com/a/b today.",
    "- Run `track 17`\n- **مرحبا** 你好",
    "```js\nconst a = 1;\n\nlog(a);\n```",
    "```\nmore\n```",
    "| item | price |\n|:--|--:|\n| **tea** | 3 |",
    "---",
    "> Thanks!",
  ].join("\n\n");
  let before = "";
  for (let length = 0; length <= answer.length; length++) {
    const blocks = parseUnfinished(answer.slice(0, length));
    // Brackets are text until `](` shows that they belong to a link.
    const shown = valuesOf("text", blocks)
      .join("")
      .replace(/\s/g, "")
      .replace(answer.slice(0, length).includes("](") ? "" : /[[\]]/g, "");
    expect(shown).not.toMatch(/[*~`#|[\]>-]/);
    expect(shown.slice(0, before.length)).toBe(before);
    for (const href of valuesOf("href", blocks)) expect(["https://example.com/map", "https://example.com/a/b"]).toContain(href);
    before = shown;
  }
  expect(parseUnfinished(answer)).toEqual(parseMarkup(answer));
});
