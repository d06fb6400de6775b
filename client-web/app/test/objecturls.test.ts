import { resolveObjectURL } from "node:buffer";
import { expect, test, vi } from "vitest";
import { ObjectUrls } from "../src/lib/files/objecturls.js";

const bytes = (count: number) => async () => new Blob(["x".repeat(count)]);
const exists = (url: string): boolean => !!resolveObjectURL(url);

/** Uses a blob for a moment. */
async function use(urls: ObjectUrls, key: string, load: () => Promise<Blob>): Promise<string> {
  const { loaded, release } = urls.lease(key, load);
  const { url } = await loaded;
  release();
  await Promise.resolve();
  return url;
}

test("what nobody uses stays up to a limit, and the oldest is revoked first", async () => {
  const urls = new ObjectUrls(10);
  const used = await urls.lease("used", bytes(50)).loaded;
  const [a, b] = [await use(urls, "a", bytes(4)), await use(urls, "b", bytes(4))];
  expect(await use(urls, "a", bytes(4))).toBe(a);
  const [c, huge] = [await use(urls, "c", bytes(4)), await use(urls, "huge", bytes(11))];
  expect([used.url, a, b, c, huge].map(exists)).toEqual([true, true, false, true, false]);
});

test("loading is shared, and is aborted when its last user has left", async () => {
  const urls = new ObjectUrls(10);
  const load = vi.fn((_: AbortSignal) => new Promise<Blob>(() => {}));
  urls.lease("a", load).release();
  const second = urls.lease("a", load);
  await Promise.resolve();
  expect(load.mock.calls.map(([signal]) => signal.aborted)).toEqual([false]);
  second.release();
  await Promise.resolve();
  expect(load.mock.calls.map(([signal]) => signal.aborted)).toEqual([true]);
});

test("a failure is not kept", async () => {
  const urls = new ObjectUrls(10);
  await expect(urls.lease("a", () => Promise.reject(new Error("offline"))).loaded).rejects.toThrow("offline");
  expect(exists(await use(urls, "a", bytes(1)))).toBe(true);
});

test("dropping revokes also what is in use", async () => {
  const urls = new ObjectUrls(10);
  const all = await Promise.all(["room 1 a", "room 12 a"].map((key) => urls.lease(key, bytes(1)).loaded));
  urls.drop("room 1 ");
  expect(all.map(({ url }) => exists(url))).toEqual([false, true]);
});
