/**
 * The entry `@rookery/sdk/encryption`. The cryptography and all decisions about keys are in `encryption.wasm`, which is built from the
 * Rust crate `crates/encryption/`, and loaded when a key is first needed. Only files are encrypted here, with WebCrypto.
 *
 * In reading order: `encryption` (what applications call) · `hooks` (what the client calls) · `keys` (the library and the storage of one
 * sign-in) · `revocation` (when keys are deleted) · `decrypter` and `sealer` (incoming and outgoing entries) · `scheduler` (when to look for
 * new keys) · `upload`, `ciphertext` and `fileformat` (encrypt files) · `movie`, `thumbnail` and `thumbhash` (prepare them) · `storage`,
 * `indexeddb` and `folder` · `device` and `wasi` (call the library) · `node` (the entry in Node).
 */
import { namespace, socketUrl } from "../connection/address.js";
import { Refusal } from "../protocol/refusal.js";
import type { EncryptionModule } from "../rookery.js";
import { EncryptionHooks } from "./hooks.js";
import { IndexedDbKeys } from "./indexeddb.js";
import { MemoryKeys } from "./storage.js";

export { decryptFile, type DownloadOptions } from "../files/download.js";
export type { Encryption, EncryptionEvents } from "./encryption.js";
export type { AccountStatus, Draft, MessageVersion, PersonStatus, RoomStatus, SignOutProgress } from "./status.js";
export type { KeyStorage } from "./storage.js";

/** Longest wait for the library on a slow network. */
const LOAD_MS = 120_000;

/** Called by the client. */
export const attach: EncryptionModule["attach"] = (
  client,
  { server = "", keys, token, refreshToken, client: name = "web" },
  platform,
  conversations,
) => {
  const own = typeof keys === "object" ? keys : undefined;
  const hasCookie = name === "web" && platform.sharesCookies?.(server) !== false;
  // The storage for files exists where tabs share IndexedDB and locks.
  const shared = platform.files && !token ? new IndexedDbKeys(`${namespace(server)}rookery.keys`, socketUrl(server)) : undefined;
  // Keys in memory are of no use to a sign-in that outlasts the page.
  const library = own || shared || !(hasCookie || token) ? loadLibrary : refuse;
  return new EncryptionHooks({
    client,
    platform,
    conversations,
    library,
    server,
    refreshToken,
    storage: own ?? shared ?? new MemoryKeys(),
    isOfOneServer: !own,
  });
};

async function loadLibrary(): Promise<WebAssembly.Module> {
  const url = new URL("../../encryption.wasm", import.meta.url);
  const response = await fetch(url, { signal: AbortSignal.timeout(LOAD_MS) });
  // Bundlers rename the file if it exists. A renamed one is only missing because the server has a newer build.
  if (response.status === 404 && url.pathname.endsWith("/encryption.wasm"))
    throw new Refusal("no_library", "this page was built without encryption.wasm", 0);
  if (!response.ok) throw new Error(`encryption.wasm can't be loaded: HTTP ${response.status}`);
  return response.headers.get("content-type") === "application/wasm"
    ? WebAssembly.compileStreaming(response)
    : WebAssembly.compile(await response.arrayBuffer());
}

const refuse = () => Promise.reject(new Refusal("no_storage", "the keys can't be stored: use HTTPS, or give the option `keys`", 0));
