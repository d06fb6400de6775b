import { expect, test } from "vitest";
import { anotherName, suggestName } from "../src/lib/people/username.js";

test.each([
  ["Ada Lovelace", "ada.lovelace"],
  ["  Ada  King of Lovelace ", "ada.lovelace"],
  ["Jürgen Groß", "juergen.gross"],
  ["Ju\u0308rgen", "juergen"],
  ["Zoë O’Brien-Núñez", "zoe.obrien-nunez"],
  ["Łukasz Søndergård", "lukasz.sondergard"],
  ["İpek Yılmaz", "ipek.yilmaz"],
  ["Nguyễn Đức", "nguyen.duc"],
  ["Ольга Чайка", "olga.chayka"],
  ["Νίκος Παππούς", "nikos.pappous"],
  ["Mei 山田 🌸", "mei"],
  ["山田 太郎", "user123"],
  ["ليلى", "user123"],
  ["- .", "user123"],
  ["Li", "li123"],
  [`${"a".repeat(31)} b`, "a".repeat(31)],
  [" ", ""],
])("the user name for %j is %j", (realName, name) => {
  expect(suggestName(realName, 123)).toBe(name);
});

test("a name that is taken gets a new number, within the limit of 32 characters", () => {
  expect(anotherName("Ada", 123)).toBe("ada123");
  expect(anotherName("ada123", 456)).toBe("ada456");
  expect(anotherName("ada123", 123)).toBe("ada124");
  expect(anotherName("a".repeat(32), 123)).toBe(`${"a".repeat(29)}123`);
});
