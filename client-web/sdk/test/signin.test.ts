/** The entry `@rookery/sdk/signin`, against responses that the test decides. */
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { Rookery } from "@rookery/sdk";
import { SignInFlows, type DeviceCode } from "@rookery/sdk/signin";
import { World } from "./fake.js";

const CODE: DeviceCode = {
  device_code: "secret",
  user_code: "BCDF-GHJK",
  verification_uri: "",
  verification_uri_complete: "",
  expires_at: 0,
  interval_ms: 1_000,
};
const SESSION = { user: { id: "a".repeat(32), name: "ann" }, device: "d".repeat(32), access_token: "token", expires_at: 8e12 };

let bodies: unknown[];
let rookery: Rookery;

const status = (status: number, body?: object) => () => new Response(body ? JSON.stringify(body) : null, { status });
const offline = () => Promise.reject(new TypeError("no network"));
const hanging = () => new Promise<Response>(() => {});

/** The last response repeats. */
function client(...responses: (() => Response | Promise<Response>)[]): SignInFlows {
  const fetch = async (_: unknown, init?: RequestInit) => {
    bodies.push(JSON.parse(String(init?.body)));
    return (responses[bodies.length - 1] ?? responses.at(-1)!)();
  };
  rookery = new Rookery({
    server: "http://test",
    client: "sdk",
    deviceLabel: "Kiosk",
    deviceProof: "proof",
    platform: new World().platform({ fetch }),
  });
  return new SignInFlows(rookery);
}

beforeEach(() => {
  bodies = [];
  vi.useFakeTimers();
});
afterEach(() => {
  rookery.close();
  vi.useRealTimers();
});

test("a refusal names the second factors, and a code completes the sign-in", async () => {
  const signIn = client(status(403, { code: "forbidden", second_factor: { factors: ["totp"] } }), status(201, SESSION));
  await expect(rookery.signIn("ann", "password")).rejects.toMatchObject({ code: "forbidden", secondFactor: { factors: ["totp"] } });
  await signIn.withCode("ann", "password", "123456");
  expect(bodies[1]).toEqual({
    name: "ann",
    password: "password",
    code: "123456",
    device_proof: "proof",
    client: "sdk",
    device_label: "Kiosk",
  });
  expect(rookery.me).toBe(SESSION.user.id);
});

test("the wait for a device code outlasts temporary failures, and obeys a rate limit", async () => {
  const waiting = client(
    status(202),
    offline,
    status(502),
    status(429, { code: "rate_limited", retry_after_ms: 5_000 }),
    status(200, SESSION),
  ).withDeviceCode(CODE);
  await vi.advanceTimersByTimeAsync(7_999);
  expect(bodies).toHaveLength(4);
  await vi.advanceTimersByTimeAsync(1);
  expect((await waiting).user.name).toBe("ann");
  expect(rookery.me).toBe(SESSION.user.id);
});

test.each([
  ["denied", status(404, { code: "not_found" }), "not_found"],
  ["out of reach for good", offline, "unreachable"],
])("the wait ends if the code is %s", async (_, response, code) => {
  const ended = expect(client(status(202), response).withDeviceCode(CODE)).rejects.toMatchObject({ code });
  await vi.runAllTimersAsync();
  await ended;
});

test.each([
  ["between", status(202)],
  ["during", hanging],
])("the wait can be aborted %s requests", async (_, response) => {
  const control = new AbortController();
  const waiting = client(response).withDeviceCode(CODE, control.signal);
  await vi.advanceTimersByTimeAsync(10);
  control.abort("enough");
  await expect(waiting).rejects.toBe("enough");
  expect([bodies.length, vi.getTimerCount()]).toEqual([1, 0]);
});
