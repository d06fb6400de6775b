import { expect, test } from "vitest";
import { wordToComplete } from "../src/lib/composer/completion.js";
import { keyOf, linkedRooms, splitAtTags, tagOf } from "../src/lib/markup/roomtags.js";

const ID = "a".repeat(32);
const links = (text: string, name: string) =>
  splitAtTags(text, (key) => (key === keyOf(name) ? ID : undefined)).flatMap((piece) => (piece.room ? piece.text : []));

test.each(["design", "Old Mill", "Café & Küche", "v2.0", "a_b", "🎉 party", "تصميم"])("the tag of %s leads to it in a sentence", (name) => {
  expect(links(`See (${tagOf(name)}), or ${tagOf(name).toUpperCase()}.`, name)).toHaveLength(2);
});

test("other uses of the sign stay text, and nothing is lost", () => {
  const text = "C#design a/#design ##design #designs #design-2 # design #";
  expect(links(text, "design")).toEqual([]);
  expect(
    splitAtTags(text, () => undefined)
      .map((piece) => piece.text)
      .join(""),
  ).toBe(text);
});

test("the keys that messages store keep their form", () => {
  expect(["Café & Küche", "Søren's Straße"].map(keyOf)).toEqual(["cafe-kuche", "søren-s-straße"]);
});

test("only ids are taken from a body", () => {
  expect([...linkedRooms({ rooms: { good: ID, path: "../admin", number: 1 } })]).toEqual([["good", ID]]);
  expect([null, "text", 3].map((rooms) => linkedRooms({ rooms }).size)).toEqual([0, 0, 0]);
});

test("a tag is completed, but not a heading, a fragment or code", () => {
  expect(["see #des", "#", "##", "# a", "C#", "a.org/#top", "`#des"].map(wordToComplete)).toEqual(["#des", "#", "", "", "", "", ""]);
});
