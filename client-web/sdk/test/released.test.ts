/** The SDK reads what release 0.2.0 has stored on a device. */
import { afterEach, expect, test, vi } from "vitest";
import stored from "../../test/fixtures/storage-0.2.0.json";
import type { Context } from "../src/encryption/context.js";
import { IndexedDbKeys } from "../src/encryption/indexeddb.js";
import type { Keys } from "../src/encryption/keys.js";
import { ownerOf } from "../src/encryption/revocation.js";
import { encryptedPayload } from "../src/encryption/upload.js";
import type { Upload } from "../src/files/fileinfo.js";

afterEach(() => void vi.unstubAllGlobals());

test("a browser finds the devices of its server, the newest first", async () => {
  const values: Record<string, string> = stored.keys;
  vi.stubGlobal("localStorage", { getItem: (name: string) => values[name] ?? null });
  expect(await new IndexedDbKeys("rookery.keys", "ws://localhost:1/v1/socket").devices()).toEqual(["d3", "d1"]);
});

test("a device's keys belong to one user of one server", async () => {
  const records: Record<string, string> = stored.keyRecords;
  const storage = { load: async (_: string, name: string) => new TextEncoder().encode(records[name]) };
  const ownerAt = (server: string) => ownerOf({ storage, server } as Context, "d1");
  expect([await ownerAt("http://localhost:1"), await ownerAt("http://localhost:2")]).toEqual(["u1", undefined]);
});

test("an encrypted upload resumes with its key", async () => {
  const upload = stored.upload as Upload;
  const file = new Blob([Uint8Array.from({ length: upload.size }, (_, at) => at % 251)]);
  const payload = await encryptedPayload({} as Keys, file, upload, new AbortController().signal);
  expect([payload.serverId, payload.created("s1")]).toEqual(["s1", { encrypted: upload.encrypted }]);
});
