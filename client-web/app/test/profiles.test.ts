import { expect, test } from "vitest";
import { absenceOf, handleOf, isActive, isSystemIn, kindOf } from "../src/lib/people/profiles.js";

test("generated user names are not shown, but a chosen name that looks like one is", () => {
  expect([{ external: true }, { system: true }, {}].map((kind) => handleOf({ name: "zz-top", ...(kind as object) }))).toEqual([
    "",
    "",
    "@zz-top",
  ]);
});

test("a backend is not called a bot, and its users are not called guests", () => {
  expect([
    kindOf({ bot: true, system: true }),
    kindOf({ bot: true }),
    kindOf({ guest: true }),
    kindOf({ guest: true, external: true }),
  ]).toEqual(["system", "bot", "guest", null]);
});

test("only the creator of a backend's room writes system messages", () => {
  const room = { created_by: "shop", external_id: "order-17" };
  expect([isSystemIn(room, "shop"), isSystemIn(room, "ada"), isSystemIn({ created_by: "ada" }, "ada")]).toEqual([true, false, false]);
});

test("suspended and disabled users are marked, and are not active", () => {
  const profiles = [{}, { suspended: true }, { disabled: true }];
  expect(profiles.map(absenceOf)).toEqual([null, "suspended", "disabled"]);
  expect(profiles.filter(isActive)).toEqual([{}]);
});
