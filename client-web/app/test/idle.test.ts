import { expect, test } from "vitest";
import { AWAY_AFTER_MS, Idle } from "../src/lib/people/idle.js";

test("a user without input is away, and back with the next one", () => {
  const idle = new Idle(0);
  expect(idle.next("online", AWAY_AFTER_MS - 1)).toBeNull();
  expect(idle.next("online", AWAY_AFTER_MS)).toBe("away");
  expect(idle.next("away", AWAY_AFTER_MS + 1)).toBeNull();
  idle.input(AWAY_AFTER_MS + 2);
  expect(idle.next("away", AWAY_AFTER_MS + 2)).toBe("online");
  expect(idle.next("online", AWAY_AFTER_MS + 3)).toBeNull();
});

test("a chosen status stays, whether the user comes or goes", () => {
  for (const status of ["away", "dnd", "invisible"] as const) {
    const idle = new Idle(0);
    expect(idle.next(status, AWAY_AFTER_MS)).toBeNull();
    idle.input(AWAY_AFTER_MS + 1);
    expect(idle.next(status, AWAY_AFTER_MS + 1)).toBeNull();
  }
  const idle = new Idle(0);
  idle.next("online", AWAY_AFTER_MS);
  idle.chosen(AWAY_AFTER_MS + 1);
  expect(idle.next("away", AWAY_AFTER_MS + 1)).toBeNull();
});

test("a status that was chosen on another device meanwhile stays, and the user is back when it ends", () => {
  const idle = new Idle(0);
  idle.next("online", AWAY_AFTER_MS);
  idle.input(AWAY_AFTER_MS + 1);
  expect(idle.next("dnd", AWAY_AFTER_MS + 1)).toBeNull();
  expect(idle.next("online", AWAY_AFTER_MS + 2)).toBe("online");
});
