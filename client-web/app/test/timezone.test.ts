import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { reportZone } from "../src/lib/people/timezone.svelte.js";

const { stored, rest, changeSilence } = vi.hoisted(() => ({
  stored: new Map<string, unknown>(),
  changeSilence: vi.fn(),
  rest: {
    preferences: vi.fn(async () => ({ values: {} })),
    changeMe: vi.fn(async (change: object) => change),
    notifications: async () => ({ quiet_days: { days: ["sun"], time_zone: "Europe/Berlin" } }),
  },
}));
vi.mock("../src/lib/chat.svelte.js", () => ({ chat: { rookery: { rest } } }));
vi.mock("../src/lib/notifications/notifications.svelte.js", () => ({ notifications: { changeSilence } }));
vi.mock("../src/lib/settings/preferences.svelte.js", () => ({ preferences: {} }));
vi.mock("../src/lib/time/clock.svelte.js", () => ({ clock: {} }));
vi.mock("../src/lib/storage/account.js", () => ({ account: stored }));

beforeEach(() => {
  stored.clear();
  vi.clearAllMocks();
});
afterEach(() => void vi.unstubAllEnvs());

async function connectIn(...zones: string[]): Promise<void> {
  for (const zone of zones) {
    vi.stubEnv("TZ", zone);
    await reportZone();
  }
}

test("a browser reports each new zone once, and only a journey moves the quiet days", async () => {
  await connectIn("UTC", "Europe/Paris", "Europe/Paris", "Asia/Tokyo");
  expect(rest.changeMe.mock.calls).toEqual([[{ time_zone: "Europe/Paris" }], [{ time_zone: "Asia/Tokyo" }]]);
  expect(changeSilence.mock.calls).toEqual([[{ quiet_days: { days: ["sun"], time_zone: "Asia/Tokyo" } }]]);
});

test("a new browser does not reveal the zone of a user who hides it", async () => {
  rest.preferences.mockResolvedValueOnce({ values: { "hide-local-time": true } });
  await connectIn("Europe/Paris", "Europe/Paris");
  expect(rest.changeMe).not.toHaveBeenCalled();
});
