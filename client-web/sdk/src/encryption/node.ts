/** The entry `@rookery/sdk/encryption` in Node. */
import { readFile } from "node:fs/promises";
import { Refusal } from "../protocol/refusal.js";
import type { EncryptionModule } from "../rookery.js";
import { FolderKeys } from "./folder.js";
import { EncryptionHooks } from "./hooks.js";

export { decryptFile } from "../files/download.js";

/** Shared by all clients of this process. */
let compiled: Promise<WebAssembly.Module> | undefined;

/** Called by the client. */
export const attach: EncryptionModule["attach"] = (client, { keys, server = "", refreshToken }, platform, conversations) => {
  if (!keys) throw new Refusal("no_storage", "encrypted rooms need the option `keys`: a folder", 0);
  const storage = typeof keys === "string" ? new FolderKeys(keys) : keys;
  return new EncryptionHooks({
    client,
    platform,
    conversations,
    server,
    refreshToken,
    storage,
    isOfOneServer: false,
    library: () => (compiled ??= loadLibrary()),
  });
};

async function loadLibrary(): Promise<WebAssembly.Module> {
  const bytes = await readFile(new URL("../../encryption.wasm", import.meta.url)).catch(() => {
    throw new Refusal("unsupported", "this package lacks encryption.wasm: run `make web` in a checkout, and install it from there", 0);
  });
  return WebAssembly.compile(new Uint8Array(bytes));
}
