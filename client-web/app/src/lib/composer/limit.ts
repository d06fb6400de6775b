/** How large a message may be. */
import type { ListedRoom } from "@rookery/sdk";
import { chat } from "../chat.svelte.js";

/** What the server adds to the name and size of a file. */
const FILE_BYTES = 250;
/** The key and the hashes of an encrypted file. */
const FILE_KEY_BYTES = 250;
/** What fits into a message once it is encrypted. */
const SEALED_BYTES = 11_000;

/** The bytes by which a message is too large for a room; not positive if it fits. `areUploaded`: the files have their keys already. */
export function excessBytes(room: ListedRoom, text: string, files: readonly object[] = [], areUploaded = false): number {
  const bytes =
    new TextEncoder().encode(JSON.stringify({ text, files })).length +
    files.length * (FILE_BYTES + (room.encrypted && !areUploaded ? FILE_KEY_BYTES : 0));
  return bytes - (room.encrypted ? SEALED_BYTES : (chat.rookery.connection.welcome?.limits.body_bytes ?? 16_384));
}
