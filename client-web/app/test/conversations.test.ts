import type { Profile } from "@rookery/sdk";
import { expect, test } from "vitest";
import { chosenName, iconOf, isConversation } from "../src/lib/rooms/conversations.js";

const person = (display_name: string): Profile => ({ id: display_name, name: display_name, display_name, colour: "#336699" });
const people = [person("Bob"), person("Lovelace, Ada")];

test("a group conversation is named after its people until somebody names it", () => {
  expect(chosenName({ name: "Bob, Eve, Lovelace, Ada", people }, "Eve")).toBe("");
  expect(chosenName({ name: "Bob, Dan, Eve", people }, "Eve"), "Dan has left").toBe("");
  expect(chosenName({ name: "Holidays", people }, "Eve")).toBe("Holidays");
  expect(chosenName({ name: "Bob and friends", people }, "Eve")).toBe("Bob and friends");
});

test("direct rooms and group conversations are conversations, private rooms are not", () => {
  const places = [
    { visibility: "direct" },
    { visibility: "private", people },
    { visibility: "private" },
    { visibility: "public" },
  ] as const;
  expect(places.map(isConversation)).toEqual([true, true, false, false]);
  expect(places.map(iconOf)).toEqual(["message", "people", "door", "hash"]);
});
