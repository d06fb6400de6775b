import { Refusal, Rest } from "@rookery/sdk";
import { afterEach, expect, test, vi } from "vitest";
import { base64url, subscribe, unsubscribe } from "../src/lib/notifications/push.js";

const KEY = Uint8Array.of(4, 251, 255, 1);
const ENDPOINT = "https://push.invalid/1";

/** A browser whose subscription, if it has one, is for `key`. */
function browser(key: Uint8Array | null) {
  const make = (bytes: ArrayBuffer) => ({
    endpoint: ENDPOINT,
    options: { applicationServerKey: bytes },
    toJSON: () => ({ endpoint: ENDPOINT }),
    unsubscribe: () => Promise.resolve((subscription = null)),
  });
  let subscription = key && make(key.slice().buffer as ArrayBuffer);
  const pushManager = {
    getSubscription: () => Promise.resolve(subscription),
    subscribe: vi.fn(() => Promise.resolve((subscription = make(KEY.slice().buffer)))),
  };
  vi.stubGlobal("navigator", { serviceWorker: { getRegistration: () => Promise.resolve({}), ready: Promise.resolve({ pushManager }) } });
  return pushManager;
}

/** A server, and what it was asked for. */
function server(public_key: string | null) {
  const asked: string[] = [];
  const ask = (method: string, path: string) => {
    asked.push(`${method} ${path}`);
    return Promise.resolve({
      public_key,
      items: [
        { id: "1", endpoint: ENDPOINT },
        { id: "2", endpoint: "https://push.invalid/2" },
      ],
    });
  };
  return { asked, rest: new Rest(ask as ConstructorParameters<typeof Rest>[0]) };
}

afterEach(() => vi.unstubAllGlobals());

test("a subscription is kept, and made anew if the server has another key", async () => {
  expect(base64url(KEY.buffer)).toBe("BPv_AQ");
  const kept = browser(KEY);
  const { asked, rest } = server("BPv_AQ");
  await subscribe(rest);
  expect(kept.subscribe).not.toHaveBeenCalled();
  expect(asked).toEqual(["GET /v1/me/push", "PUT /v1/me/push"]);
  const changed = browser(Uint8Array.of(4, 1));
  await subscribe(rest);
  expect(changed.subscribe).toHaveBeenCalledWith({ userVisibleOnly: true, applicationServerKey: "BPv_AQ" });
});

test("nothing is subscribed without a push service at the server or in the browser", async () => {
  const manager = browser(null);
  await subscribe(server(null).rest);
  await expect(subscribe(new Rest(() => Promise.reject(new Refusal("not_found", "", 404))))).rejects.toThrow(Refusal);
  expect(manager.subscribe).not.toHaveBeenCalled();
  const { asked, rest } = server("BPv_AQ");
  await unsubscribe(rest);
  vi.stubGlobal("navigator", {});
  await subscribe(rest);
  expect(asked).toEqual([]);
});

test("the end of a subscription is told to the server", async () => {
  const manager = browser(KEY);
  const { asked, rest } = server("BPv_AQ");
  await unsubscribe(rest);
  expect(await manager.getSubscription()).toBeNull();
  expect(asked).toEqual(["GET /v1/me/push", "DELETE /v1/me/push/1"]);
});
