import { readFileSync } from "node:fs";
import { describe, expect, test } from "vitest";
import { isBlank, isEmojiOnly, isInOpenCode, parseMarkup, plain } from "../src/lib/markup/markup.js";
import { meaningOf, type Meaning } from "./meaning.js";

/** The Rust parser passes the same examples. */
const fixture = JSON.parse(readFileSync(new URL("../../../protocol/fixtures/markup.json", import.meta.url), "utf8")) as {
  literal: string[];
  blank: string[];
  examples: ({ text: string } & Partial<Meaning>)[];
  hostile: [string, string][];
};

describe("markup", () => {
  test.each(fixture.literal)("%j is shown as it was typed", (text) => {
    expect(parseMarkup(text)).toEqual([{ type: "text", children: [{ type: "text", text }] }]);
    expect(isBlank(text)).toBe(false);
  });

  test.each(fixture.blank)("%j is blank", (text) => expect([isBlank(text), plain(text)]).toEqual([true, ""]));

  test.each(fixture.examples)("$text means $blocks", ({ text, ...meaning }) =>
    expect(meaningOf(text)).toEqual({ links: [], mentions: [], ...meaning }),
  );

  test.each(fixture.hostile)("%j and %j up to the size of a message is read in well under a second", (start, repeated) => {
    const text = start + repeated.repeat(16_000 / repeated.length);
    // The processor's time: other programs on the machine don't count.
    const begun = process.cpuUsage();
    plain(text);
    isEmojiOnly(text);
    expect(process.cpuUsage(begun).user / 1000).toBeLessThan(500);
  });

  test("a few emoji alone are recognised", () => {
    expect(["👍", "👩‍👩‍👧 🇩🇪", "1", "ok 👍", "❤️"].map(isEmojiOnly)).toEqual([true, true, false, false, true]);
  });

  test("a block of code is open from its first fence to its second", () => {
    const open = ["```", "```js", "look: ```", "```js\nlet a", "```\na\n```\n```\n", "````\n```\n", "> ```\n> a"];
    const closed = ["", "`a", "```a```", "```\na\n```", "```\na```", "type ``` to begin", "> ```\nout"];
    expect([...open, ...closed].filter(isInOpenCode)).toEqual(open);
  });
});
