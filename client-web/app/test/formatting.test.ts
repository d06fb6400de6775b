/** In these texts, `|` is the cursor, and `‹…›` the selection. */
import { expect, test } from "vitest";
import { breakLine } from "../src/lib/formatting/blocks.js";
import { formatOf, formatsAt, toggle, type Format } from "../src/lib/formatting/formats.js";
import { linkAt, urlOf, withLink, withPastedLink } from "../src/lib/formatting/link.js";
import type { Selected } from "../src/lib/formatting/selection.js";
import { withStylesClosed } from "../src/lib/formatting/styles.js";

function field(marked: string): Selected {
  const text = marked.replace("|", "‹›");
  return { text: text.replace(/[‹›]/g, ""), start: text.indexOf("‹"), end: text.indexOf("›") - 1 };
}
const marked = (one: Selected | null): string | null =>
  one && `${one.text.slice(0, one.start)}‹${one.text.slice(one.start, one.end)}›${one.text.slice(one.end)}`.replace("‹›", "|");

type Case = [format: Exclude<Format, "link">, before: string, after: string];

test.each<Case>([
  ["bold", "a ‹word› b", "a **‹word›** b"],
  ["bold", "|", "**|**"],
  ["bold", "a wo|rd", "a **wo|rd**"],
  ["italic", "**|**", "***|***"],
  ["italic", "**‹word›**", "***‹word›***"],
  ["bold", "*‹word›*", "***‹word›***"],
  ["struck", "‹שלום 🎉›", "~~‹שלום 🎉›~~"],
  ["code", "‹*a*›", "`‹*a*›`"],
  ["bold", "- ‹one\n\n> two›", "- **‹one**\n\n> **two›**"],
  ["italic", "2*3 ‹and› 4*5", "2*3 *‹and›* 4*5"],
  ["bold", "你‹好›吗", "你**‹好›**吗"],
  ["bold", "@b|ob.", "**@b|ob**."],
  ["bold", "@|bob", "**@|bob**"],
  ["italic", ":ta|da:", "*:ta|da:*"],
  ["bold", "#Old-|Mill", "**#Old-|Mill**"],
  ["bold", "https://exa|mple.org/a_(b), c", "**https://exa|mple.org/a_(b)**, c"],
  ["bullets", "|", "- |"],
  ["numbers", "‹a\n\nb›", "1. ‹a\n\n2. b›"],
  ["numbers", "1. a\nb|", "1. a\n2. b|"],
  ["quote", "- ‹a\n\nb›", "> - ‹a\n> \n> b›"],
  ["bullets", "> a|", "> - a|"],
  ["codeBlock", "|", "```\n|\n```\n"],
  ["codeBlock", "a\n‹b\n  c›\nd", "a\n```\n‹b\n  c›\n```\nd"],
])("%s turns %j into %j, and back", (format, before, after) => {
  expect(marked(toggle(field(before), format))).toBe(after);
  expect(marked(toggle(field(after), format))).toBe(before);
  expect([before, after].map((text) => formatsAt(field(text)).includes(format))).toEqual([false, true]);
});

test.each<Case>([
  ["bold", "‹word ›b", "**‹word›** b"],
  ["bold", "‹- a\n›b", "- **‹a›**\nb"],
  ["italic", "un‹believ›able", "*‹unbelievable›*"],
  ["code", "a‹b›c", "`‹abc›`"],
  ["bold", "‹**word**›", "‹word›"],
  ["italic", "_‹word›_", "‹word›"],
  ["bold", "**one ‹two› three**", "**one** ‹two› **three**"],
  ["bold", "‹one **two› three**", "**‹one two three›**"],
  ["bold", "`a ‹b› c`", "**‹`a b c`›**"],
  ["bold", "**~~‹a›~~**", "~~‹a›~~"],
  ["bold", "**word|**", "**word**|"],
  ["bold", "**word |**", "**word** |"],
  ["bold", "***word|***", "***word**|*"],
  ["italic", "***word**|*", "***word***|"],
  ["bold", "@‹bob›", "**‹@bob›**"],
  ["code", "`a|`", "`a`|"],
  ["code", "‹a`b›", "`` ‹a`b› ``"],
  ["numbers", "‹- a\n- b›", "1. ‹a\n2. b›"],
  ["codeBlock", "see ‹a› here", "see \n```\n‹a›\n```\nhere"],
  ["codeBlock", "```\na\n```\n```js\nb|", "```\na\n```\nb|"],
])("%s turns %j into %j", (format, before, after) => expect(marked(toggle(field(before), format))).toBe(after));

test.each([
  ["- a|", "- a\n- |"],
  ["> 9. a|b", "> 9. a\n> 10. |b"],
  ["- a\n- |", "- a\n|"],
  ["> a\n> |", "> a\n|"],
  ["- ***a|***", "- ***a***\n- |"],
  ["**a|**", "**a**\n|"],
  ["a|", null],
  ["|- a", null],
  ["```\n- a|", null],
])("a new line turns %j into %j", (before, after) => expect(marked(breakLine(field(before)))).toBe(after));

test.each([
  ["**hi |**", "**hi** "],
  ["a\n***@bob |***", "a\n***@bob*** "],
  ["**|**", ""],
  ["** |**", ""],
  ["a **~~|~~**", "a "],
  ["**a*|*", "**a**"],
  ["**a** |*b*", "**a** *b*"],
  ["* |* * * *", "* * * * *"],
  ["****|", "****"],
  ["```\n**|**", "```\n****"],
])("%j is sent as %j", (before, after) => expect(withStylesClosed(field(before))).toBe(after));

test("a link is added, changed and removed", () => {
  const url = "https://example.org";
  expect(marked(withLink(field("‹this ›one"), { label: "a] [1]", url }))).toBe(`[a) [1]](${url})| one`);
  expect(marked(withLink(field("see |"), { label: "", url }))).toBe(`see ${url}|`);
  expect(linkAt(field(`a [b|c](${url}/(d)) e`))).toMatchObject({ label: "bc", url: `${url}/(d)` });
  expect(marked(withLink(field(`a [b|c](${url}) d`), { label: "bc", url: "" }))).toBe("a bc| d");
  expect(["example.org/a (b", "ada@example.org", "http://wiki", "javascript:alert(1)", "two words", ""].map(urlOf)).toEqual([
    `${url}/a%20%28b`,
    "mailto:ada@example.org",
    "http://wiki",
    null,
    null,
    null,
  ]);
});

test("a pasted URL links selected words, and nothing else", () => {
  const url = "https://example.org";
  expect(marked(withPastedLink(field("‹this›"), url))).toBe(`[this](${url})|`);
  for (const text of ["a|", "‹https://old.example›", "`‹a›`", "```\n‹a›", "‹a\nb›", "[a](‹https://old.example›)"])
    expect(withPastedLink(field(text), url)).toBeNull();
  expect(withPastedLink(field("‹this›"), `${url}/ and more`)).toBeNull();
});

test("keys work on other layouts, and leave letters and the application's keys alone", () => {
  const press = (key: string, code: string, text: string, shiftKey = false, altKey = false) =>
    formatOf({ key, code, ctrlKey: true, shiftKey, altKey } as KeyboardEvent, field(text));
  expect([
    press("и", "KeyB", "|"),
    press("(", "Digit8", "|", true),
    press("/", "Digit7", "a|", true),
    press("k", "KeyK", "‹a›"),
    press("C", "KeyC", "|", true, true),
  ]).toEqual(["bold", "bullets", "numbers", "link", "codeBlock"]);
  expect(
    [press("/", "Digit7", "|", true), press("k", "KeyK", "a|"), press("Ć", "KeyC", "|", true, true), press("x", "KeyX", "‹a›")].filter(
      Boolean,
    ),
  ).toEqual([]);
});
