import { expect, test } from "vitest";
import { safePlace } from "../src/encryption/eviction.js";

const MAC = "Mozilla/5.0 (Macintosh; Intel Mac OS X 10_15_7) AppleWebKit/605.1.15";
const IPHONE = "Mozilla/5.0 (iPhone; CPU iPhone OS 18_0 like Mac OS X) AppleWebKit/605.1.15 CriOS/130.0 Mobile/15E148 Safari/604.1";

test.each([
  [IPHONE, 5, false, "homeScreen"],
  [IPHONE, 5, true, null],
  [`${MAC} Version/18.0 Safari/605.1.15`, 5, false, "homeScreen"],
  [`${MAC} Version/18.0 Safari/605.1.15`, 0, false, "dock"],
  [`${MAC} Chrome/130.0 Safari/537.36`, 0, false, null],
])("%s with %i touch points, installed: %s, is advised: %s", (userAgent, maxTouchPoints, standalone, place) => {
  expect(safePlace({ userAgent, maxTouchPoints, standalone })).toBe(place);
});
