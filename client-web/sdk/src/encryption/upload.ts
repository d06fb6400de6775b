/** Prepares a file for an encrypted room. The client does what the server does in other rooms: it removes metadata, and makes thumbnails. */
import type { FileEncryption, FileInfo, Upload } from "../files/fileinfo.js";
import type { Payload } from "../files/payload.js";
import { pictureHeader, pictureType } from "../files/pictureheader.js";
import { isEqual } from "../runtime/snapshots.js";
import { encrypt, newKey, type Ciphertext, type Plaintext } from "./ciphertext.js";
import type { Keys } from "./keys.js";
import { cleanMovie } from "./movie.js";
import { drawCopies } from "./thumbnail.js";
import { drawStill } from "./videostill.js";

type Prepared = Plaintext &
  Partial<Pick<FileInfo, "type" | "width" | "height" | "preview" | "duration_ms"> & Pick<FileEncryption, "animated">>;

/** One picture after the other: each takes much memory. */
let turn: Promise<unknown> = Promise.resolve();

export async function encryptedPayload(keys: Keys, file: Blob, upload: Upload, signal: AbortSignal): Promise<Payload> {
  const { content, thumbnail, animated, ...details } = await prepare(keys, file, upload.type);
  const {
    ciphertext: { size, encryption, read },
    serverId,
  } = await resume({ content, thumbnail }, upload, signal);
  const { name, type } = upload;
  return {
    isEncrypted: true,
    size,
    metadata: "encrypted",
    serverId,
    read,
    created: (serverId) => ({ encrypted: { serverId, encryption } }),
    describe: ({ id }) => ({ id, name, type, size: content.size, ...details, encrypted: { ...encryption, ...(animated && { animated }) } }),
  };
}

/** An earlier upload goes on only with exactly the same bytes. Otherwise, as when a thumbnail comes out differently, the file gets a new key. */
async function resume(
  plaintext: Plaintext,
  { encrypted: earlier }: Upload,
  signal: AbortSignal,
): Promise<{ ciphertext: Ciphertext; serverId?: string }> {
  const again = earlier && (await encrypt(plaintext, earlier.encryption.key, signal));
  if (again && isEqual(again.encryption, earlier.encryption)) return { ciphertext: again, serverId: earlier.serverId };
  return { ciphertext: await encrypt(plaintext, newKey(), signal) };
}

/** The bytes decide which metadata is removed, not the name or type. */
async function prepare(keys: Keys, file: Blob, type: string): Promise<Prepared> {
  if (!(await pictureType(file)))
    return { content: file, ...(await cleanMovie(file)), ...(type.startsWith("video/") && (await drawStill(file))) };
  const prepared = turn.then(() => preparePicture(keys, file));
  turn = prepared.then(
    () => {},
    () => {},
  );
  return prepared;
}

/** A broken picture has no size, so clients show it as an ordinary file. */
async function preparePicture(keys: Keys, file: Blob): Promise<Prepared> {
  const bytes = new Uint8Array(await file.arrayBuffer());
  const cleaned = await keys.call((device) => device.cleanPicture(bytes));
  if (!cleaned) return { content: file };
  const { picture: content, animated } = cleaned;
  const header = await pictureHeader(content);
  const shown =
    header &&
    (await drawCopies(content, animated).then(
      (copies) => ({ ...header, ...copies, animated }),
      () => null,
    ));
  return { content, ...shown };
}
